"""`scripts/bench page [NAME...]`: runs the benchmarks of docs/internals/benchmarks.md, and rewrites their tables.

A table stands between `<!-- scripts/bench NAME OPTIONS -->` and `<!-- end -->`. It has every row that the benchmark
prints, whether it meets its target or not. A benchmark that does not run to its end keeps its former table.
"""
import dataclasses
import datetime
import json
import math
import os
import pathlib
import re
import shlex
import subprocess
import sys
import time
from collections.abc import Callable
from typing import Any

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PAGE = pathlib.Path(ROOT, "docs/internals/benchmarks.md")
BLOCK = re.compile(r"^(<!-- scripts/bench (.+) -->\n)(?:(?!<!--).*\n)*?(<!-- end -->)$", re.M)
DIGITS = 3

Row = dict[str, Any]  # a line of `scripts/bench -o json`


@dataclasses.dataclass
class Outcome:
    page: str
    measured: list[str]
    failed: list[str]


def number(value: float | None) -> str:
    if not value:
        return "" if value is None else "0"
    decimals = max(0, DIGITS - 1 - math.floor(math.log10(abs(value))))
    text = f"{value:,.{decimals}f}"
    return text.rstrip("0").rstrip(".") if decimals else text


def amount(value: float | None, unit: str) -> str:
    return "" if value is None else f"{number(value)} {'' if unit == 'n' else unit}".strip()


def target(row: Row) -> str:
    if row["ok"] is None or row["must"] is None:
        return "**missed**" if row["ok"] is False else ""
    limit = number(row["must"]) if row["peer"] and not row["must_own"] else amount(row["must"], row["unit"])
    return f"at most {limit}" + ("" if row["ok"] else ": **missed**")


def table(rows: list[Row]) -> str:
    """Columns without any value are left out."""
    peers = {row["peer"] for row in rows if row["peer"]}
    columns = {
        "case": [row["case"] for row in rows],
        "measurement": [row["metric"] for row in rows],
        "Kith": [amount(row["kith"], row["unit"]) for row in rows],
        "compared with": [row["peer"] or "" for row in rows] if len(peers) > 1 else [],
        min(peers) if len(peers) == 1 else "its result": [amount(row["peer_value"], row["unit"]) for row in rows],
        "ratio": [number(row["ratio"]) for row in rows],
        "n": [str(row["n"]) for row in rows],
        "target": [target(row) for row in rows],
    }
    shown = [[title, "---", *cells] for title, cells in columns.items() if any(cells)]
    return "".join("| " + " | ".join(cell.replace("|", "\\|") for cell in line) + " |\n" for line in zip(*shown))


def benchmarks_of(page: str) -> list[str]:
    return list(dict.fromkeys(found[2].split()[0] for found in BLOCK.finditer(page)))


def rewrite(page: str, names: list[str], measure: Callable[[str], list[Row]], origin: str) -> Outcome:
    """`measure` takes a benchmark's arguments, and returns no rows if it failed. No names mean all benchmarks."""
    measured: list[str] = []
    failed: list[str] = []

    def block(found: re.Match[str]) -> str:
        begin, arguments, end = found.groups()
        if names and arguments.split()[0] not in names:
            return found[0]
        rows = measure(arguments)
        (measured if rows else failed).append(arguments)
        return f"{begin}`scripts/bench {arguments}`\n\n{table(rows)}\n{origin}\n{end}" if rows else found[0]

    return Outcome(BLOCK.sub(block, page), measured, failed)


def run_benchmark(arguments: str) -> list[Row]:
    """It exits with 1 for a missed target too, but prints its rows only when it has ended."""
    print("==> scripts/bench " + arguments, file=sys.stderr, flush=True)
    begin = time.monotonic()
    done = subprocess.run([os.path.join(ROOT, "scripts/bench"), *shlex.split(arguments), "-o", "json"],
                          stdout=subprocess.PIPE, text=True, check=False)
    print(f"==> scripts/bench {arguments} took {time.monotonic() - begin:.0f} s", file=sys.stderr, flush=True)
    return [json.loads(line) for line in done.stdout.splitlines() if line.startswith("{")]


def origin_of_results() -> str:
    with open("/proc/cpuinfo", encoding="utf-8") as file:
        model = re.search(r"^model name\s*: (.+)$", file.read(), re.M)
    return f"Measured on {datetime.date.today()} with {len(os.sched_getaffinity(0))} cores" + (f" ({model[1]})." if model else ".")


def main(names: list[str]) -> int:
    known = benchmarks_of(PAGE.read_text(encoding="utf-8"))
    for name in names:
        if name not in known:
            print(f"scripts/bench page: the page has no generated table for {name}. It has: {', '.join(known)}", file=sys.stderr)
            return 2
    measured: list[str] = []
    failed: list[str] = []
    for name in names or known:  # The whole takes hours, so an interruption keeps what has been measured.
        outcome = rewrite(PAGE.read_text(encoding="utf-8"), [name], run_benchmark, origin_of_results())
        PAGE.write_text(outcome.page, encoding="utf-8")
        measured += outcome.measured
        failed += outcome.failed
    for arguments in failed:
        print(f"scripts/bench page: `{arguments}` did not run to its end, and keeps its former table", file=sys.stderr)
    print(f"{len(measured)} tables rewritten, {len(failed)} not")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
