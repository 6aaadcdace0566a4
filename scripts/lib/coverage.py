"""Line coverage of src/ from the counters of the coverage build (test/support/coverage.c), for scripts/test --coverage."""
import collections
import itertools
import json
import re
import shutil
import subprocess
from pathlib import Path
from typing import Iterable

import layers

DEMANDED_PERCENT = 90  # of each pure directory
PROFILES = "profiles"  # in the build directory, as scripts/build says
MERGED = "merged.profdata"
UNCOVERED = "uncovered.txt"

Lines = dict[str, dict[int, bool]]  # by path and number: whether that line has run


def output_of(*command: str | Path) -> str:
    return subprocess.run(command, cwd=layers.ROOT, stdout=subprocess.PIPE, text=True, errors="replace", check=True).stdout


def prepare(build: Path, resume: bool) -> None:
    """A run that resumes adds to the earlier counters. LLVM ignores those of a function whose branches have changed since."""
    if not resume:
        shutil.rmtree(build / PROFILES, ignore_errors=True)
        (build / MERGED).unlink(missing_ok=True)
    (build / PROFILES).mkdir(exist_ok=True)
    (build / PROFILES).chmod(0o1777)  # services have users of their own
    if (build / MERGED).exists():
        (build / MERGED).rename(build / PROFILES / MERGED)


def parse_lcov(text: str, root: str) -> Lines:
    """A path may lead through the build directory, even through that of another checkout if ccache had the object."""
    lines: Lines = {}
    for record in text.split("SF:")[1:]:
        path = record.partition("\n")[0].rpartition("/../")[2].removeprefix(root + "/")
        if path.startswith("src/"):
            found = lines.setdefault(path, {})
            for number, count in re.findall(r"^DA:(\d+),(\d+)", record, re.M):
                found[int(number)] = found.get(int(number), False) or count != "0"
    return lines


def measure(build: Path) -> Lines:
    """Generated code is in the build directory, and is left out."""
    targets = json.loads(output_of("meson", "introspect", "--targets", build))
    programs = [path for target in targets if target["type"] == "executable" and "planted" not in target["name"]
                for path in target["filename"] if Path(path).exists()]
    merged = build / MERGED
    # A process that is killed as it starts leaves an incomplete file.
    output_of("llvm-profdata-22", "merge", "--sparse", "--failure-mode=all", "-o", merged, build / PROFILES)
    shutil.rmtree(build / PROFILES)  # they take gigabytes
    objects = [word for program in programs for word in ("--object", program)]
    return parse_lcov(output_of("llvm-cov-22", "export", "--format=lcov", "--skip-functions", f"--instr-profile={merged}", *objects[1:]),
                      layers.ROOT)


def select_added(lines: Lines, diff: str) -> Lines:
    """`diff` has no context lines."""
    added: Lines = {}
    for path, hunks in re.findall(r"^\+\+\+ b/(.*)\n((?:[-+@\\].*\n)*)", diff, re.M):
        numbers = {n for first, count in re.findall(r"^@@ \S+ \+(\d+)(?:,(\d+))?", hunks, re.M)
                   for n in range(int(first), int(first) + int(count or 1))}
        added[path] = {number: has_run for number, has_run in lines.get(path, {}).items() if number in numbers}
    return added


def group_by(lines: Lines, directory_of: dict[str, str]) -> dict[str, list[bool]]:
    groups: dict[str, list[bool]] = collections.defaultdict(list)
    for path, found in lines.items():
        groups[directory_of[path]] += found.values()
    return dict(sorted(groups.items()))


def percent(runs: list[bool]) -> float:
    return 100 * sum(runs) / len(runs) if runs else 100


def format_cell(runs: list[bool]) -> str:
    return f"{sum(runs):>8}/{len(runs):<8}{percent(runs):5.1f} %" if runs else " " * 24


def format_ranges(found: dict[int, bool]) -> str:
    ranges = ([number for number, _ in group] for has_run, group in itertools.groupby(sorted(found.items()), lambda line: line[1])
              if not has_run)
    return " ".join(f"{numbers[0]}-{numbers[-1]}" if numbers[1:] else str(numbers[0]) for numbers in ranges)


def print_table(lines: Lines, added: Lines, release: str, directories: Iterable[dict[str, str]]) -> None:
    print(f"{'':<32}{'all lines':>24}{'new since ' + release:>24}")
    for directory_of in directories:
        new = group_by({path: found for path, found in added.items() if found}, directory_of)
        for name, runs in group_by(lines, directory_of).items():
            print(f"{name:<32}{format_cell(runs)}{format_cell(new.get(name, []))}".rstrip())
        print()


def report(build: Path) -> tuple[int, int]:
    """Prints the table. Returns how many pure directories have enough coverage, and how many do not."""
    lines = measure(build)
    release = layers.read(layers.ROOT, "test/compat/released").splitlines()[-1].split()[0]
    added = select_added(lines, output_of("git", "diff", "--unified=0", "--find-renames", "-l0", "--no-color", release, "--", "src"))
    layer_of = {path: "src/" + layers.directory_of(path.removeprefix("src/")) for path in lines}
    group_of = {path: "/".join(path.split("/")[:2]) for path in lines}
    print_table(lines, added, release, [layer_of, group_of, dict.fromkeys(lines, "src")])
    (build / UNCOVERED).write_text("".join(f"{path}: {format_ranges(found)}\n" for path, found in sorted(lines.items())
                                           if not all(found.values())))
    print(f"the lines that have not run are in {build / UNCOVERED}")
    by_layer = group_by(lines, layer_of)
    low = sorted(name for name in layers.PURE if "src/" + name not in by_layer or percent(by_layer["src/" + name]) < DEMANDED_PERCENT)
    for name in low:
        print(f"FAILED: src/{name} is below {DEMANDED_PERCENT} %")
    return len(layers.PURE) - len(low), len(low)
