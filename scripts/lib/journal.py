"""Lists the tests that a soak has finished, so that `scripts/soak --resume` can continue after an interruption or a fix.

A test that has passed is not repeated. One that has failed is repeated only on a later commit, because a flaky test is a bug.
"""
import time
from pathlib import Path
from typing import NamedTuple

VARIABLE = "KITH_JOURNAL"  # gives scripts/test the path


class Entry(NamedTuple):
    test: str
    passed: bool
    commit: str
    seconds: float  # since the previous entry, or since the start of that part of the run


class Journal:
    def __init__(self, path: Path) -> None:
        self.path = path
        self.written = time.monotonic()
        lines = path.read_text(encoding="utf-8").splitlines() if path.exists() else []
        rows = [row for row in map(str.split, lines) if len(row) == len(Entry._fields)]  # a power loss may leave half a line
        self.entries = [Entry(test, result == "passed", commit, float(seconds)) for test, result, commit, seconds in rows]

    def add(self, test: str, passed: bool, commit: str) -> None:
        now = time.monotonic()
        with self.path.open("a", encoding="utf-8") as file:
            file.write(f"{test} {'passed' if passed else 'failed'} {commit} {now - self.written:.1f}\n")
        self.written = now

    def results(self, commit: str) -> dict[str, bool]:
        """Whether each test that must not be repeated on this commit has passed."""
        return {entry.test: entry.passed for entry in self.entries if entry.passed or entry.commit == commit}
