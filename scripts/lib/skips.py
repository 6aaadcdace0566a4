"""Finds what a test has skipped, and checks it against test/allowed-skips.txt. With CI=true, any other skip is a failure."""
import os
import re

import layers

ALLOWED = "test/allowed-skips.txt"
CMOCKA_CASE = re.compile(r"^\[  SKIPPED \] (?!\d+ test\(s\))(.+)$", re.M)
MESSAGE = re.compile(r"^skipped: (.+)$", re.M)  # of a whole program, or of a step
# Third-party files that are no part of the repository: test/support/data.h. A test that misses them names the variable.
REFERENCE_DATA = os.environ.get("KITH_DATA") or os.path.join(layers.ROOT, "../shared/data")
LACKS_REFERENCE_DATA = "(set KITH_DATA)"
UNITTEST_SUMMARY = re.compile(r"^OK \((skipped=\d+)", re.M)


def found_in(output: str, counted: int) -> list[str]:
    """A description of each skip. `counted` is their number according to the test's summary or exit status."""
    found = sorted(set(CMOCKA_CASE.findall(output))) or MESSAGE.findall(output) + UNITTEST_SUMMARY.findall(output)
    return found + ([f"{counted - len(found)} without a message"] if counted > len(found) else [])


def parse(text: str) -> list[tuple[str, str]]:
    """The test and the start of the description, for each line. ValueError if a line lacks a field."""
    entries = []
    for number, line in enumerate(text.splitlines(), 1):
        if line.strip() and not line.startswith("#"):
            fields = [field.strip() for field in line.split("|", 2)]
            if len(fields) != 3 or not all(fields) or fields[2] == "REASON":
                raise ValueError(f"{ALLOWED}:{number}: expected a test, a skip and a reason, separated by |")
            entries.append((fields[0], fields[1]))
    return entries


def is_allowed_anywhere(skip: str) -> bool:
    """For a soak, whose output does not name the programs that it runs."""
    return any(skip.startswith(start) for _, start in parse(layers.read(layers.ROOT, ALLOWED)))


def missing_lines(test: str, output: str, counted: int) -> list[str]:
    """The lines that the list would need to allow this test's skips."""
    if LACKS_REFERENCE_DATA in output and not os.path.isdir(REFERENCE_DATA):
        return []
    names = (test, re.sub("^debian13/", "cluster/", test))
    starts = tuple(start for name, start in parse(layers.read(layers.ROOT, ALLOWED)) if name in names)
    return [f"{test} | {skip.partition('|')[0].strip()} | REASON" for skip in found_in(output, counted) if not skip.startswith(starts)]
