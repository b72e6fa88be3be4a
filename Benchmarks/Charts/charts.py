"""Draws the output of `scripts/bench --json` as one SVG file per workload and figure. Run by scripts/bench-charts."""

import json
import re
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import matplotlib
from matplotlib.figure import Figure

Row = dict[str, Any]

# Each entry has a row's field, the suffix of the file name, and the title of the axis.
BARS = [
    ("ops_per_s", "throughput", "{unit}s per second"),
    ("p99_us", "latency", "99th percentile, µs"),
    ("least_share", "share", "share of the poorest process (1 is fair)"),
    ("longest_wait_ms", "wait", "longest wait, ms"),
]
# The outcomes of a flash sale. Each buyer has exactly one of them.
OUTCOMES = [("sold", "bought"), ("told_sold_out", "told that it is sold out"), ("turned_away", "turned away"), ("dropped", "dropped")]
LIBRARY, BASELINE = "#2a6fb0", "#9a9a9a"


def read(path: Path) -> list[Row]:
    rows = []
    for number, line in enumerate(path.read_text(errors="replace").splitlines(), 1):
        try:
            row = json.loads(line)
        except ValueError:
            row = None
        if not isinstance(row, dict) or not {"workload", "impl", "unit", "nodes"} <= row.keys():
            sys.exit(f"{path}, line {number}: not a row of a benchmark run; write the file with scripts/bench --json.")
        rows.append(row)
    return rows


def grouped(rows: list[Row], key: Callable[[Row], str]) -> dict[str, list[Row]]:
    groups: dict[str, list[Row]] = {}
    for row in rows:
        groups.setdefault(key(row), []).append(row)
    return groups


def distance(row: Row) -> str:
    if not row.get("added_round_trip_us"):
        return "no added delay"
    return f"{row['added_round_trip_us'] / 1000:g} ms added, round trip {row['round_trip_us'] / 1000:.2f} ms"


def panels(title: str, rows: list[Row], height: float) -> tuple[Figure, list[tuple[Any, list[Row]]]]:
    """Creates one panel per round trip. Each has its own scale, because the values differ by orders of magnitude."""
    groups = grouped(rows, distance)
    figure = Figure(figsize=(8, 0.4 + height * len(groups)), layout="constrained")
    figure.suptitle(title + (" (a quick run)" if rows[0].get("quick") else ""))
    axes = figure.subplots(len(groups), squeeze=False)[:, 0]
    for panel, name in zip(axes, groups, strict=True):
        panel.set_title(name, loc="left", fontsize="medium")
        panel.spines[["top", "right"]].set_visible(False)
    return figure, list(zip(axes, groups.values(), strict=True))


def bar_panels(title: str, rows: list[Row]) -> tuple[Figure, list[tuple[Any, list[Row]]]]:
    figure, parts = panels(title, rows, 0.9 + 0.25 * max(map(len, grouped(rows, distance).values())))
    has_nodes = len({row["nodes"] for row in rows}) > 1
    for panel, own in parts:
        labels = [row["impl"] + (f" ({row['nodes']} node{'s' * (row['nodes'] > 1)})" if has_nodes else "") for row in own]
        panel.set_yticks(range(len(own)), labels)
        panel.invert_yaxis()
    return figure, parts


def bars(title: str, rows: list[Row], field: str, axis: str) -> Figure:
    """Draws the median of the rounds, with whiskers from the minimum to the maximum."""
    figure, parts = bar_panels(title, rows)
    for panel, own in parts:
        values = [row[field] for row in own]
        whiskers = [[abs(row.get(f"{field}_{end}", row[field]) - row[field]) for row in own] for end in ("min", "max")]
        is_ours = [row["impl"].startswith("library") or (row["unit"] != "pair" and "oversell" in row) for row in own]
        drawn = panel.barh(range(len(own)), values, xerr=whiskers, color=[LIBRARY if ours else BASELINE for ours in is_ours])
        panel.bar_label(drawn, [f"{value:,.0f}" if value >= 100 else f"{value:.3g}" for value in values], padding=4)
        panel.margins(x=0.15)
        panel.set_xlabel(axis)
    return figure


def buyers(title: str, rows: list[Row]) -> Figure:
    figure, parts = bar_panels(title, rows)
    for panel, own in parts:
        left = [0] * len(own)
        for (field, label), color in zip(OUTCOMES, [LIBRARY, "#a9c9e8", "#e69f00", "#b03a2a"], strict=True):
            panel.barh(range(len(own)), [row[field] for row in own], left=left, label=label, color=color)
            left = [start + row[field] for start, row in zip(left, own, strict=True)]
        panel.set_xlabel("buyers")
    figure.legend(*parts[0][0].get_legend_handles_labels(), loc="outside lower center", ncols=len(OUTCOMES), frameon=False)
    return figure


def curve_unit(row: Row) -> str:
    if row["workload"] == "shop":
        return "confirmed cart"
    return "grant" if "longest_wait_ms" in row else str(row["unit"])


def curves(title: str, rows: list[Row]) -> Figure:
    figure, parts = panels(title, rows, 4)
    for panel, own in parts:
        for index, (name, points) in enumerate(grouped(own, lambda row: str(row["curve"])).items()):
            style = "o-" if index < 10 else "s--"  # There are ten colors.
            panel.plot([row["x"] for row in points], [row["ops_per_s"] for row in points], style, label=name)
        positions = sorted({row["x"] for row in own})
        if 0 < positions[0] * 100 <= positions[-1]:
            panel.set_xscale("log")
        panel.set_xticks(positions, [f"{x:,g}" for x in positions])
        panel.set(xlabel=own[0]["axis"], ylabel=f"{curve_unit(own[0])}s per second", ylim=(0, None))
        panel.legend(loc="upper left", bbox_to_anchor=(1, 1), frameon=False)
    return figure


def charts(workload: str, rows: list[Row]) -> Iterator[tuple[str, Figure]]:
    """Yields each chart of a workload, with the suffix of its file name."""
    for axis, own in grouped([row for row in rows if "curve" in row], lambda row: str(row["axis"])).items():
        yield f"by-{axis}", curves(workload, own)
    if sales := [row for row in rows if "buyers" in row]:
        yield "buyers", buyers(workload, sales)
    # A workload with curves gets no bar charts: its baselines are not on the curves, and mean nothing alone.
    if not workload.startswith("fairness") and any("curve" in row for row in rows):
        return
    for field, name, axis in BARS:
        if own := [row for row in rows if row.get(field) is not None and "buyers" not in row]:
            yield name, bars(workload, own, field, axis.format(unit="hold" if "longest_wait_ms" in own[0] else own[0]["unit"]))


def main(source: Path, folder: Path) -> None:
    rows = read(source)
    folder.mkdir(parents=True, exist_ok=True)
    # Keep text as text in the SVG, and make the output reproducible.
    matplotlib.rcParams.update({"svg.fonttype": "none", "svg.hashsalt": "charts"})
    for workload, own in grouped(rows, lambda row: str(row["workload"])).items():
        for name, figure in charts(workload, own):
            file = re.sub(r"[^a-z0-9']+", "-", f"{workload}-{name}".lower())
            figure.savefig(folder / f"{file}.svg", metadata={"Date": None})


if __name__ == "__main__":
    try:
        main(Path(sys.argv[1]), Path(sys.argv[2]))
    except OSError as error:
        sys.exit(f"{error.filename}: {error.strerror}")
