"""Compares a module's public API, read from its symbol graphs, with the list of its released API.

    api.py list GRAPH...         prints the current API as a list
    api.py add LIST GRAPH...     adds the new API to LIST
    api.py check LIST GRAPH...   prints the changes that break a program written against LIST, and fails if any exist
"""

import json
import re
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

Symbol = dict[str, Any]

# An enum's documentation uses this phrase to announce that cases may be added.
ANNOUNCEMENT = "New cases may come"
# Some compiler versions add these conformances implicitly.
IMPLICIT_PROTOCOLS = {"Swift.Copyable", "Swift.Escapable", "Swift.SendableMetatype"}


def declaration(symbol: Symbol) -> str:
    """Returns the declaration without internal parameter names and @discardableResult, which no caller needs."""
    fragments = symbol["declarationFragments"]
    text = "".join(part["spelling"] for part in fragments if part["kind"] != "internalParam")
    text = " ".join(text.replace("@discardableResult", "").split()).replace(" :", ":")
    return text + "".join(
        f" [{rule['lhs']} {rule['kind']} {rule['rhs']}]"
        for rule in symbol.get("swiftExtension", {}).get("constraints", [])
    )


def signature(symbol: Symbol) -> str:
    """Returns the declaration without default values, which a protocol requirement cannot have."""
    return re.sub(r" = (\([^()]*\)|[^,()])*", "", declaration(symbol))


def facts_of(symbol: Symbol) -> Iterator[str]:
    text = declaration(symbol)
    kind = symbol["kind"]["identifier"]
    if kind in ("swift.property", "swift.type.property", "swift.var"):
        # A caller cannot tell a stored property from a computed one.
        yield re.sub(r"\blet\b", "var", re.sub(r" \{ get( set)? \}", "", text), count=1)
        if not re.search(r"\blet\b|\{ get(?! set)", text):
            yield "can be set"
    else:
        yield text
    if kind == "swift.enum":
        comment = " ".join(line["text"] for line in symbol.get("docComment", {}).get("lines", []))
        if ANNOUNCEMENT in comment:
            yield "may get new cases"


def api(files: list[str]) -> set[str]:
    """Returns one line for each fact, in the form `Type.member: fact`."""
    graphs = [json.loads(Path(file).read_text(encoding="utf-8")) for file in files]
    symbols = {
        symbol["identifier"]["precise"]: symbol
        for graph in graphs
        for symbol in graph["symbols"]
        # Members that a type inherits from a protocol are implied by its conformance.
        if "::SYNTHESIZED::" not in symbol["identifier"]["precise"]
    }
    names = {identifier: ".".join(symbol["pathComponents"]) for identifier, symbol in symbols.items()}
    lines = {f"{names[identifier]}: {fact}" for identifier, symbol in symbols.items() for fact in facts_of(symbol)}
    for relation in (relation for graph in graphs for relation in graph["relationships"]):
        source, target = relation["source"], relation["target"]
        if relation["kind"] == "conformsTo" and source in names:
            protocol = names.get(target) or relation["targetFallback"]
            if protocol not in IMPLICIT_PROTOCOLS:
                lines.add(f"{names[source]}: conforms to {protocol}")
        elif relation["kind"] == "requirementOf":
            lines.add(f"{names[source]}: requirement {declaration(symbols[source])}")
        elif relation["kind"] == "defaultImplementationOf" and source in names and target in names:
            # The compiler matches by name only, so it also reports other overloads and constrained extensions.
            if signature(symbols[source]) == signature(symbols[target]):
                lines.add(f"{names[target]}: default for {declaration(symbols[target])}")
    return lines


def promised(path: Path) -> set[str]:
    """Reads a module's list, and applies the moves between modules that `moved.txt` beside it records."""
    lines = set(path.read_text(encoding="utf-8").splitlines())
    moves = path.with_name("moved.txt")
    text = moves.read_text(encoding="utf-8") if moves.exists() else ""
    for source, target, symbol in re.findall(r"^(\w+) (\w+) (\S+)$", text, re.M):
        listed = path.with_stem(source).read_text(encoding="utf-8")
        moved = set(re.findall(rf"^{re.escape(symbol)}[.(:].*$", listed, re.M))
        if path.stem == source:
            lines -= moved
        elif path.stem == target:
            lines |= moved
    return lines


def breaks(released: set[str], current: set[str]) -> Iterator[str]:
    for line in sorted(released - current):
        yield f"Gone or changed: {line}"
    known = {line.partition(": ")[0] for line in released}
    for line in sorted(current - released):
        name, _, fact = line.partition(": ")
        owner = name.partition("(")[0].rpartition(".")[0]
        if owner not in known:
            continue
        if re.match(r"(@\S+ )*(indirect )?case ", fact) and f"{owner}: may get new cases" not in released:
            yield f"A new case in a closed enum: {line}"
        if fact.startswith("requirement ") and line.replace(": requirement ", ": default for ", 1) not in current:
            yield f"A new requirement without a default: {line}"


def additions(released: set[str], current: set[str]) -> set[str]:
    """Returns the new facts. An enum that was released closed stays closed, even if its documentation changes."""
    known = {line.partition(": ")[0] for line in released}
    return current - released - {f"{name}: may get new cases" for name in known}


def main(arguments: list[str]) -> int:
    match arguments:
        case ["list", *graphs] if graphs:
            print(*sorted(api(graphs)), sep="\n")
            return 0
        case ["add", released, *graphs] if graphs:
            lines = set(Path(released).read_text(encoding="utf-8").splitlines())
            lines |= additions(lines, api(graphs))
            Path(released).write_text("".join(f"{line}\n" for line in sorted(lines)), encoding="utf-8")
            return 0
        case ["check", released, *graphs] if graphs:
            found = list(breaks(promised(Path(released)), api(graphs)))
            for line in found:
                print(line)
            return 1 if found else 0
        case _:
            print(__doc__, file=sys.stderr)
            return 64


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
