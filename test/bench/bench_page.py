"""`scripts/bench page [NAME...]`: runs the benchmarks of bench_page.toml, and publishes their results.

docs/internals/benchmarks.csv gets every row, whether it meets its target or not. docs/internals/benchmarks.md gets the rows
that bench_page.toml selects, between `<!-- results: TABLE -->` and `<!-- end -->`. A benchmark that does not run to its end
keeps its former results. `scripts/bench page --render` runs nothing, and writes the page from the stored results.
"""
import csv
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
import tomllib
from typing import Any

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PAGE = pathlib.Path(ROOT, "docs/internals/benchmarks.md")
DATA = PAGE.with_suffix(".csv")
CONFIG = tomllib.loads(pathlib.Path(__file__).with_suffix(".toml").read_text(encoding="utf-8"))
BLOCK = re.compile(r"^(<!-- results: (.+) -->\n)(?:(?!<!--).*\n)*?(<!-- end -->)$", re.M)
DIGITS = 3

Row = dict[str, Any]  # a line of `scripts/bench -o json`
Result = dict[str, str]  # a line of the data file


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
        return "missed" if row["ok"] is False else ""
    limit = number(row["must"]) if row["peer"] and not row["must_own"] else amount(row["must"], row["unit"])
    return f"at most {limit}" + ("" if row["ok"] else ": missed")


def to_result(command: str, row: Row, hardware: str) -> Result:
    return {"command": command, "case": row["case"], "measurement": row["metric"], "kith": amount(row["kith"], row["unit"]),
            "peer": row["peer"] or "", "peer_result": amount(row["peer_value"], row["unit"]), "ratio": number(row["ratio"]),
            "n": str(row["n"]), "target": target(row), "date": str(datetime.date.today()), "hardware": hardware}


def benchmark_name(command: str) -> str:
    return command.split()[0]


def read_results() -> list[Result]:
    with DATA.open(encoding="utf-8", newline="") as file:
        return list(csv.DictReader(file))


def store_results(command: str, new: list[Result]) -> None:
    """Replaces the results of one command, and drops those of commands that are no longer listed."""
    results = [result for result in read_results() if result["command"] != command] + new
    with DATA.open("w", encoding="utf-8", newline="") as file:
        writer = csv.DictWriter(file, list(new[0]), lineterminator="\n")
        writer.writeheader()
        writer.writerows(result for listed in CONFIG["commands"] for result in results if result["command"] == listed)


def render(page: str, results: list[Result]) -> str:
    """KeyError: a selected row has no result."""
    by_key = {(benchmark_name(result["command"]), result["case"], result["measurement"]): result for result in results}

    def render_table(found: re.Match[str]) -> str:
        lines = [["measurement", "Kith", "compared with", "n", "benchmark"], ["---"] * 5]
        for title, benchmark, case, measurement in CONFIG["tables"][found[2]]:
            result = by_key[benchmark, case, measurement]
            is_other_product = result["peer_result"] and not re.search(r"Kith \d", result["peer"])  # the page has only this release
            other = f"{result['peer']}: {result['peer_result']}" if is_other_product else ""
            lines.append([title, result["kith"], other, result["n"], f"`{benchmark}`"])
        return found[1] + "".join("| " + " | ".join(line) + " |\n" for line in lines) + found[3]

    return BLOCK.sub(render_table, page)


def run_benchmark(arguments: str) -> list[Row]:
    """It exits with 1 for a missed target too, but prints its rows only when it has ended."""
    print("==> scripts/bench " + arguments, file=sys.stderr, flush=True)
    begin = time.monotonic()
    done = subprocess.run([os.path.join(ROOT, "scripts/bench"), *shlex.split(arguments), "-o", "json"],
                          stdout=subprocess.PIPE, text=True, check=False)
    print(f"==> scripts/bench {arguments} took {time.monotonic() - begin:.0f} s", file=sys.stderr, flush=True)
    return [json.loads(line) for line in done.stdout.splitlines() if line.startswith("{")]


def describe_hardware() -> str:
    with open("/proc/cpuinfo", encoding="utf-8") as file:
        model = re.search(r"^model name\s*: (.+)$", file.read(), re.M)
    name = re.sub(r"\((R|TM)\)|( [A-Za-z]+)? @.*", "", model[1]) if model else ""
    return f"{len(os.sched_getaffinity(0))} cores" + (f" ({name})" if name else "")


def main(names: list[str]) -> int:
    known = dict.fromkeys(map(benchmark_name, CONFIG["commands"]))
    for name in names:
        if name not in known and name != "--render":
            print(f"scripts/bench page: there is no benchmark {name}. There are: {', '.join(known)}", file=sys.stderr)
            return 2
    problems = []
    for command in CONFIG["commands"]:  # The whole takes hours, so an interruption keeps what has been measured.
        if names and benchmark_name(command) not in names:
            continue
        if rows := run_benchmark(command):
            store_results(command, [to_result(command, row, describe_hardware()) for row in rows])
        else:
            problems.append(f"`{command}` did not run to its end, and keeps its former results")
    try:
        PAGE.write_text(render(PAGE.read_text(encoding="utf-8"), read_results()), encoding="utf-8")
    except KeyError as key:
        problems.append(f"the page is unchanged, because there is no result {key}. Correct test/bench/bench_page.toml")
    for problem in problems:
        print("scripts/bench page: " + problem, file=sys.stderr)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
