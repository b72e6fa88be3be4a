#!/usr/bin/env bash
# Tests Tests/Compatibility/api.py with each kind of change to a small module. Ends with "N passed, N failed".
# shellcheck source=../lib.sh
source "$(dirname -- "${BASH_SOURCE[0]}")/../lib.sh"
require_swift
require_packages python

work=$(mktemp -d "${TMPDIR:-/tmp}/redis-locks-api.XXXXXX")
trap 'uninterrupted rm -rf "$work"' EXIT
# shellcheck source=tally
source "$(dirname -- "${BASH_SOURCE[0]}")/tally"
explain() { cat "$work/out" >&2; }
api=(python3 "$ROOT/Tests/Compatibility/api.py")

cat >"$work/released" <<'SWIFT'
public struct Lease: Sendable {
    public var ttl = 1
    public let token = 1
    public func extend(by time: Int = 1) {}
    package func renew() {}
}
public enum Closed { case one }
/// New cases may come: always have a `default`.
public enum Open { case first }
public protocol Store { func read() }
extension Store { public func read() {} }
SWIFT

# compile EDIT: compiles the module after applying the sed script EDIT.
compile() {
    sed -e "$1" "$work/released" >"$work/M.swift"
    swiftc -emit-module -module-name M -package-name P -emit-symbol-graph -emit-symbol-graph-dir "$work" \
        -o "$work/M.swiftmodule" "$work/M.swift" 2>"$work/out"
}
accepts() { compile "$1" && "${api[@]}" check "$work/M.api" "$work/M.symbols.json" >"$work/out"; }
refuses() { ! accepts "$1" && grep -qF -- "$2" "$work/out"; }

compile ''
"${api[@]}" list "$work/M.symbols.json" >"$work/M.api"

check 'removing a public function is refused' refuses 's/public func extend/package func extend/' 'Gone or changed: Lease.extend(by:)'
check 'changing the type of a parameter is refused' refuses 's/time: Int/time: Int64/' 'Gone or changed: Lease.extend(by:)'
check 'removing a default value is refused' refuses 's/Int = 1/Int/' 'Gone or changed: Lease.extend(by:)'
check 'removing a setter is refused' refuses 's/public var/public private(set) var/' 'Lease.ttl: can be set'
check 'removing a conformance is refused' refuses 's/: Sendable//' 'conforms to Swift.Sendable'
check 'adding a case to a closed enum is refused' refuses 's/case one/case one, two(Int)/' 'A new case in a closed enum: Closed.two'
check 'adding a case to a closed enum is refused even if its comment now announces new cases' refuses 's|public enum Closed { case one|/** New cases may come. */ &, two|' Closed.two
check 'adding a requirement without a default is refused' refuses 's/{ func read()/&; func write()/' 'A new requirement without a default: Store.write()'
check 'adding an overload of a requirement is refused if only the original has a default' refuses 's/{ func read()/&; func read() -> Int/' 'without a default: Store.read()'
check 'restricting a default implementation to some types is refused' refuses 's/^extension Store/& where Self: Equatable/' 'Store.read(): default for'
check 'removing a default implementation is refused' refuses '/^extension/d' 'Store.read(): default for'
check 'adding a case to an enum that announced new cases is accepted' accepts 's/case first/case first, second/'
check 'adding a requirement with a default is accepted' accepts 's/{ func read()/&; func write()/; s/^extension Store {/& public func write() {};/'
check 'changes that no caller can see are accepted' accepts '/renew/d; s/by time/by duration/; s/let token = 1/var token: Int { 1 }/'
check 'additions and deprecations are accepted' accepts 's/public func extend/public enum New { case a }; @available(*, deprecated) &/'

compile 's|public enum Closed|/** New cases may come. */ &|; s/package func renew/public func renew/'
"${api[@]}" add "$work/M.api" "$work/M.symbols.json"
check 'removing a function that a later release added is refused' refuses '' 'Gone or changed: Lease.renew()'
check 'a later release cannot turn a closed enum into an open one' refuses 's|public enum Closed { case one|/** New cases may come. */ &, two|' Closed.two

compile ''
"${api[@]}" list "$work/M.symbols.json" >"$work/M.api"
echo 'Guest: struct Guest' >"$work/N.api"
echo 'M N Lease.extend' >"$work/moved.txt"
check 'removing a symbol that moved.txt assigns to another module is accepted' accepts '/func extend/d'
check 'removing a sibling of a moved symbol is refused' refuses '/let token/d' 'Gone or changed: Lease.token'
echo 'N M Guest' >"$work/moved.txt"
check 'a moved symbol that is missing from its new module is refused' refuses '' 'Gone or changed: Guest'

echo "$passed passed, $failed failed"
[[ $failed -eq 0 ]]
