"""Runs the tests that scripts/test selects, and adds up their results. testplan.py lists them, and scheduler.py runs them.

A test reports in one of three ways, looked for in this order:
- cmocka's summary lines (unit tests): each case counts;
- a last line `N passed, N failed, N skipped`;
- its exit status: 0 passed, 77 skipped, anything else failed.
"""
import collections
import dataclasses
import os
import re
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import changed_areas
import coverage as line_coverage
import evidence
import journal
import repeats
import scheduler
import skips
import testplan
from cluster import CRASH_MARK
from layers import ROOT, SKIPPED
from testplan import SUITES, TIERS, suite_of

OPTIONS = ["--coverage", "--list", "--record"]
SANITIZED = {"unit", "sim", "cluster"}  # these need build-test; lint and fuzz make what they need
CI = "ci"  # selects like a tier
CI_ALWAYS = ["unit", "lint", "sim", "debian13", "cluster/long_installation.py"]  # of the long tier
REPEATS_MAX = 5  # more timeouts than this are no accident
SLOW_S = 30  # a test that takes longer is reported with its duration
TALLY = re.compile(r"^(\d+) passed, (\d+) failed, (\d+) skipped$")
CMOCKA = re.compile(r"^\[  (PASSED|FAILED|SKIPPED) +\] (\d+) test", re.M)
SUMMARY_LINES = 5
SUMMARY_WIDTH = 600


class Tally:
    """How many cases passed, failed and were skipped."""

    def __init__(self, passed=0, failed=0, skipped=0):
        self.passed, self.failed, self.skipped = passed, failed, skipped

    def add(self, other):
        self.passed += other.passed
        self.failed += other.failed
        self.skipped += other.skipped

    def __str__(self):
        return f"{self.passed} passed, {self.failed} failed, {self.skipped} skipped"


def tally_of(output, status):
    """The tally of one test program: see the top of this file."""
    cases = {"PASSED": 0, "FAILED": 0, "SKIPPED": 0}
    found = CMOCKA.findall(output)
    for word, count in found:
        cases[word] += int(count)
    if found:
        tally = Tally(cases["PASSED"], cases["FAILED"], cases["SKIPPED"])
    else:
        lines = output.strip().splitlines()
        match = TALLY.match(lines[-1].strip()) if lines else None
        if match:
            tally = Tally(*map(int, match.groups()))
        elif status == 0:
            return Tally(passed=1)
        elif status == SKIPPED:
            return Tally(skipped=1)
        else:
            return Tally(failed=1)
    if status != 0 and tally.failed == 0:
        tally.failed = 1  # a leak at the end, for instance: every case passed, the program did not
    return tally


class UsageError(Exception):
    """A word of the command line names nothing."""


def say(text):
    print(text, flush=True)


def report(result, tally):
    """Shows what failed in full, and the reason of what was skipped."""
    name = result.job.name
    if tally.failed:
        say(f"--- {name} FAILED\n{result.output.rstrip()}\n--- to repeat it: scripts/test {name}")
        return
    if result.seconds >= SLOW_S:
        say(f"    {name}: {result.seconds:.0f} s")
    if tally.skipped:
        for line in result.output.splitlines():
            if "skip" in line.lower() and "[" not in line and not TALLY.match(line):
                say(f"    {name}: {line.strip()}")


def summarize_failure(result, verdict="failed"):
    """The lines that name what failed, or else the last ones."""
    named = repeats.failure_lines(result.output) or result.output.strip().splitlines()
    return "\n".join([f"{verdict}: {result.job.name}", *(f"    {line[:SUMMARY_WIDTH]}" for line in named[-SUMMARY_LINES:])])


def fail_unlisted_skips(result, tally):
    """Otherwise a machine without root or btrfs would pass CI without running the tests that need them."""
    lines = skips.missing_lines(result.job.name, result.output, tally.skipped)
    if lines:
        tally.failed += len(lines)
        tally.skipped = max(0, tally.skipped - len(lines))
        result.output += f"\nA skip fails in CI. Provide what is missing, or add to {skips.ALLOWED}:\n" + "\n".join(lines)


def keep_failures(failures):
    """CI systems shorten a long log, and delete the checkout. So its end lists the failures, and a file has their output."""
    if not failures:
        return
    with tempfile.NamedTemporaryFile("w", encoding="utf-8", prefix="kith-failures-", suffix=".log", delete=False) as file:
        for result in failures:
            file.write(f"--- {result.job.name} FAILED\n{result.output}\n")
            say(summarize_failure(result))
    say(f"their output is also in {file.name}")


def judge(result):
    """Reports the result, and returns its tally."""
    is_build = result.job.name in testplan.BUILDS
    tally = Tally() if is_build and result.status == 0 else tally_of(result.output, result.status)
    if re.search("^" + CRASH_MARK, result.output, re.M):
        tally.failed = tally.failed or 1
    if os.environ.get("CI") == "true":
        fail_unlisted_skips(result, tally)
    report(result, tally)
    return tally


def final_results(jobs):
    """Yields each job's result and tally. One that has only timed out is repeated once, after all others."""
    timed_out, recovered = [], []
    for result in scheduler.run(jobs, len(os.sched_getaffinity(0))):
        tally = judge(result)
        if tally.failed and repeats.only_timed_out(result) and len(timed_out) < REPEATS_MAX:
            timed_out.append(result)
        else:
            yield result, tally
    for first in timed_out:
        say(f"--- {first.job.name} has timed out, and is repeated alone")
        [second] = scheduler.run([dataclasses.replace(first.job, after=())], 1)
        tally = judge(second)
        if not tally.failed:
            recovered.append(summarize_failure(first, f"timed out after {first.seconds:.0f} s, and passed alone in {second.seconds:.0f} s"))
        yield second, tally
    for summary in recovered:
        say(summary)


def resume(tests, finished, commit):
    """The tests that a soak still has to run, and the tally of the others."""
    known = finished.results(commit)
    earlier = {test.name: known[test.name] for test in tests if test.name in known}
    failed = [name for name, passed in earlier.items() if not passed]
    if earlier:
        say(f"resuming: {len(earlier) - len(failed)} of {len(tests)} tests have passed")
    for name in failed:
        say(f"failed: {name}, earlier on this commit. Commit a fix, or begin a new run")
    return [test for test in tests if test.name not in earlier], Tally(len(earlier) - len(failed), len(failed))


def run_tests(tests, finished=None):
    """Their total, and the result of each job. `finished` is the journal of a soak."""
    total, by_suite, results, failures = Tally(), collections.defaultdict(Tally), [], []
    if finished:
        commit = evidence.head()
        tests, total = resume(tests, finished, commit)
    for result, tally in final_results(testplan.ready_to_run(tests)):
        if finished and result.seconds:  # one whose build has failed has not run
            evidence.note_test(finished, result.job.name, not tally.failed, commit)
        total.add(tally)
        by_suite[suite_of(result.job.name)].add(tally)
        results.append(result)
        if tally.failed:
            failures.append(result)
    keep_failures(failures)
    for suite in SUITES:
        if suite in by_suite:
            cpu_seconds = sum(result.cpu_seconds for result in results if suite_of(result.job.name) == suite)
            say(f"{suite}: {by_suite[suite]} ({cpu_seconds:.0f} s of CPU time)")
    return total, results


def build_or_say(options):
    """True when scripts/build did its work; otherwise its words are shown."""
    start = time.monotonic()
    status = subprocess.run(["scripts/build", *options], cwd=ROOT, stdin=subprocess.DEVNULL, check=False).returncode
    if status == 0 and time.monotonic() - start >= 1:
        say(f"build: done ({time.monotonic() - start:.0f} s)")
    return status == 0


def suites_named(words, default):
    for word in words:
        if word not in [CI, *TIERS] and suite_of(word) not in SUITES:
            raise UsageError(f"no tier or suite {suite_of(word)}; there are: {' '.join([*TIERS, CI, *SUITES])}")
    return [suite for suite in SUITES if suite in map(suite_of, words)] or default


def is_named(test, name):
    """By its own name, or by that of its suite or area."""
    return test.name == name or test.name.startswith(name.rstrip("/") + "/")


def select_for_ci(tests):
    long = testplan.in_tiers(tests, ["long"])
    always = [test for test in long if any(is_named(test, name) for name in CI_ALWAYS)]
    affected = changed_areas.affected([test for test in long if test not in always], changed_areas.changed_files())
    closest = changed_areas.within_budget(affected)
    if len(closest) < len(affected):
        print(f"running the closest {len(closest)} of {len(affected)} cluster tests in the changed areas: `scripts/test long` runs all",
              file=sys.stderr)
    return testplan.in_tiers(tests, ["quick"]) + always + closest


def select(words, suites, build):
    """Without words, the quick tier. A suite, area or test that is named without a tier is taken from all."""
    tests = testplan.tests(suites, build)
    stale = testplan.stale_entries(suites, tests)
    if stale:
        raise UsageError(f"{' or '.join(testplan.TIER_LISTS)} lists tests that do not exist: {' '.join(stale)}")
    names = [word for word in words if word not in [CI, *TIERS]]
    for name in names:
        if name not in SUITES and not any(is_named(test, name) for test in tests):
            raise UsageError(f"no test {name}; `scripts/test --list {suite_of(name)}` shows the names")
    if tiers := [word for word in words if word not in names] or ([] if names else ["quick"]):
        selected = {test.name for test in testplan.in_tiers(tests, tiers) + (select_for_ci(tests) if CI in tiers else [])}
        tests = [test for test in tests if test.name in selected]
    return [test for test in tests if not names or any(is_named(test, name) for name in names)]


def main(arguments):
    coverage = "--coverage" in arguments
    path = os.environ.pop(journal.VARIABLE, None)  # tests must not inherit it
    finished = journal.Journal(Path(path)) if path else None
    words = [a for a in arguments if a not in OPTIONS]
    suites = suites_named(words, [suite for suite in SUITES if suite in SANITIZED or not coverage])
    build = "build-coverage" if coverage else "build-test"
    if (coverage or SANITIZED & set(suites)) and not build_or_say(["--coverage" if coverage else "--sanitize"]):
        print(Tally(failed=1))
        return 1
    tests = select(words, suites, build)
    if "--list" in arguments:
        print("\n".join(test.name for test in tests))
        return 0
    if len(testplan.in_tiers(tests, ["quick"])) < len(tests):
        subprocess.run(["scripts/setup", "long", "site"], cwd=ROOT, check=True)
    if coverage:
        line_coverage.prepare(Path(ROOT, build), resume=bool(finished and finished.entries))
    total, results = run_tests(tests, finished)
    if coverage:
        total.add(Tally(*line_coverage.report(Path(ROOT, build)), 0))
    if "--record" in arguments:
        testplan.record(results, complete=set(words) == set(TIERS))
    if total.passed + total.failed == 0:
        print("nothing was run")
        total.failed = 1
    print(total)
    return 1 if total.failed else 0


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except UsageError as e:
        print(f"scripts/test: {e}", file=sys.stderr)
        sys.exit(2)
    except KeyboardInterrupt:
        sys.exit(130)
