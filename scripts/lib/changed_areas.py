"""Selects the cluster tests that continuous integration runs for a change. test/areas.txt maps source paths to areas.

The change is everything since $KITH_BASE. The default is the commit at which `scripts/soak long` has last passed, or else the
last release. The closest tests come first, until the budget is spent.
"""
import collections
import os
import re
import zlib

import evidence
import testplan
from scheduler import Job

AREAS = "test/areas.txt"
BUDGET_CPU_S = 500
LONGEST_S = 900  # a longer test would outlast the rest of the run
GENERAL_AREA = "cluster"  # the tests outside the subdirectories


def changed_files() -> list[str]:
    """All files, if the history does not tell."""
    record = evidence.read().get("long")
    tested = record.commit if record and record.result == evidence.PASSED else None
    for base in filter(None, [os.environ.get("KITH_BASE"), tested, evidence.previous_release()]):
        if (listed := evidence.git("diff", "--name-only", "--merge-base", base)) is not None:
            return listed.splitlines()
        print(f"the history lacks {base}, so the changes since then are unknown", flush=True)
    return [row[0] for row in testplan.rows(AREAS)]


def areas_of(path: str, table: list[list[str]]) -> list[str]:
    if path.startswith("test/cluster/"):
        parts = path.split("/")
        return ["/".join(parts[1:3]) if len(parts) > 3 else GENERAL_AREA]
    return next((row[1:] for row in table if path.startswith(row[0])), [])


def words_of(path: str) -> set[str]:
    """Of the file's name, in the singular."""
    words = re.split(r"[-_]", os.path.splitext(os.path.basename(path))[0])
    return {re.sub(r"s$", "", re.sub(r"ies$", "y", word)) for word in words} - {"test", "long"}


def affected(tests: list[Job], files: list[str]) -> list[Job]:
    """First the changed tests, then those that are named like a changed file. The order of the others varies with the change."""
    table = testplan.rows(AREAS)
    words: dict[str, set[str]] = collections.defaultdict(set)
    for path in files:
        for area in areas_of(path, table):
            words[area] |= words_of(path)
    salt = zlib.crc32(" ".join(files).encode())

    def distance(test: Job) -> tuple[bool, bool, int]:
        return ("test/" + test.name not in files, words_of(test.name).isdisjoint(words[os.path.dirname(test.name)]),
                zlib.crc32(test.name.encode(), salt))

    return sorted((test for test in tests if os.path.dirname(test.name) in words), key=distance)


def within_budget(tests: list[Job]) -> list[Job]:
    measured, left, selected = testplan.durations(), float(BUDGET_CPU_S), []
    for test in tests:
        seconds, cpu_seconds = testplan.expected_duration(test.name, measured)
        if cpu_seconds <= left and seconds <= LONGEST_S:
            left -= cpu_seconds
            selected.append(test)
    return selected
