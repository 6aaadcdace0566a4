"""Decides whether a failed test may be repeated: only if it did nothing worse than run out of time.

Tests share the CPUs, so a timeout may be a neighbour's fault. A crash or a wrong value never is.
"""
import re

from cluster import CRASH_MARK, CRASH_REPORT, WRONG_VALUE_MARK
from scheduler import Result

# Of story(), the scheduler, an uncaught exception, unittest and cmocka.
FAILURE = re.compile(r"^(FAILED: |FAIL: |SUMMARY: |killed after|[\w.]+(Error|Failed|Exception|Expired|WrongValue)(: |$)"
                     r"|\[ +(ERROR|LINE) +\])")
# Only at the start of the message: a check of safety may quote a timeout among its facts.
TIMEOUT = re.compile(r"killed after|(subprocess\.TimeoutExpired|TimeoutError|selenium[\w.]+TimeoutException): "
                     r"|(FAILED: \S+|cluster\.Failed): (waited \S+ s in vain|kith .*: no end after|\w+ still runs after)")


def failure_lines(output: str) -> list[str]:
    return [line for line in output.splitlines() if FAILURE.search(line) or line.startswith(CRASH_MARK)]


def only_timed_out(result: Result) -> bool:
    """A batch job depends on no clock, so its timeout is an endless loop."""
    if not result.job.real_time or CRASH_REPORT.search(result.output) or WRONG_VALUE_MARK in result.output:
        return False
    lines = failure_lines(result.output)
    return bool(lines) and all(TIMEOUT.match(line) for line in lines)
