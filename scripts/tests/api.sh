#!/usr/bin/env bash
# Tests of Tests/Compatibility/api.py, on a small module that is changed in each way. Ends with "N passed, N failed".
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

# compile EDIT: the module, after an edit by sed.
compile() {
    sed -e "$1" "$work/released" >"$work/M.swift"
    swiftc -emit-module -module-name M -package-name P -emit-symbol-graph -emit-symbol-graph-dir "$work" \
        -o "$work/M.swiftmodule" "$work/M.swift" 2>"$work/out"
}
accepts() { compile "$1" && "${api[@]}" check "$work/M.api" "$work/M.symbols.json" >"$work/out"; }
refuses() { ! accepts "$1" && grep -qF -- "$2" "$work/out"; }

compile ''
"${api[@]}" list "$work/M.symbols.json" >"$work/M.api"

check 'a function that is gone' refuses 's/public func extend/package func extend/' 'Gone or changed: Lease.extend(by:)'
check 'another type' refuses 's/time: Int/time: Int64/' 'Gone or changed: Lease.extend(by:)'
check 'a default value that is gone' refuses 's/Int = 1/Int/' 'Gone or changed: Lease.extend(by:)'
check 'a setter that is gone' refuses 's/public var/public private(set) var/' 'Lease.ttl: can be set'
check 'a conformance that is gone' refuses 's/: Sendable//' 'conforms to Swift.Sendable'
check 'a case in a closed enum' refuses 's/case one/case one, two(Int)/' 'A new case in a closed enum: Closed.two'
check 'also if it is announced now' refuses 's|public enum Closed { case one|/** New cases may come. */ &, two|' Closed.two
check 'a requirement' refuses 's/{ func read()/&; func write()/' 'A new requirement without a default: Store.write()'
check 'an overload of one with a default' refuses 's/{ func read()/&; func read() -> Int/' 'without a default: Store.read()'
check 'a default for some types only' refuses 's/^extension Store/& where Self: Equatable/' 'Store.read(): default for'
check 'a default that is gone' refuses '/^extension/d' 'Store.read(): default for'
check 'a case that was announced' accepts 's/case first/case first, second/'
check 'a requirement with a default' accepts 's/{ func read()/&; func write()/; s/^extension Store {/& public func write() {};/'
check 'what no caller sees' accepts '/renew/d; s/by time/by duration/; s/let token = 1/var token: Int { 1 }/'
check 'additions and deprecations' accepts 's/public func extend/public enum New { case a }; @available(*, deprecated) &/'

compile 's|public enum Closed|/** New cases may come. */ &|; s/package func renew/public func renew/'
"${api[@]}" add "$work/M.api" "$work/M.symbols.json"
check 'what a later release has added is held, too' refuses '' 'Gone or changed: Lease.renew()'
check 'but it cannot open a closed enum' refuses 's|public enum Closed { case one|/** New cases may come. */ &, two|' Closed.two

compile ''
"${api[@]}" list "$work/M.symbols.json" >"$work/M.api"
echo 'Guest: struct Guest' >"$work/N.api"
echo 'M N Lease.extend' >"$work/moved.txt"
check 'a symbol that has moved away' accepts '/func extend/d'
check 'its siblings must stay' refuses '/let token/d' 'Gone or changed: Lease.token'
echo 'N M Guest' >"$work/moved.txt"
check 'a symbol must be where it has moved to' refuses '' 'Gone or changed: Guest'

echo "$passed passed, $failed failed"
[[ $failed -eq 0 ]]
