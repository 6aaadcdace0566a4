#!/usr/bin/python3
"""A batch whose service does not come up names the cause."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
from cluster import Cluster, expect, expect_in, on, story  # noqa: E402


def failure_of(cluster, batch):
    path = os.path.join(cluster.folder, "batch.yaml")
    with open(path, "w", encoding="utf-8") as file:
        file.write(batch)
    done = cluster.peers[0].kith("batch", path, "--wait", timeout=90, check=False)
    expect("exit status", done.returncode, 1)
    return done.stdout + done.stderr


def a_missing_program_fails_at_once(cluster):
    """It does not wait for the deadline of an hour."""
    said = failure_of(cluster, "commands: [{apply: {service: typo, run: {exec: [/no/such/program]}}}]")
    expect(said, "/no/such/program" in said and "deadline" not in said, True)


def a_passed_deadline_has_its_reason(cluster):
    """A program that exits may do better at its next start, so the batch waits."""
    said = failure_of(cluster, "commands: [{apply: {service: crash, run: {exec: [sh, -c, exit 3]}, restart: {backoff: [1m]}}, "
                               "deadline: 6s}]")
    expect_in(said, "by its deadline: crash: ", said)


def a_crash_is_named_while_the_next_process_runs(cluster):
    """The program exits at its first start, and runs for less than `min_up` by the deadline."""
    said = failure_of(cluster, "commands: [{apply: {service: again, run: {exec: [sh, -c, 'mkdir once && exit 3; exec sleep 600']}, "
                               "min_up: 5m, restart: {backoff: [100ms]}}, deadline: 8s}]")
    expect_in(said, "by its deadline: again: it has exited 1 time", said)


def main():
    with Cluster(1) as cluster:
        cluster.start().wait_alive(60)
        return story(*on(cluster, a_missing_program_fails_at_once, a_passed_deadline_has_its_reason,
                         a_crash_is_named_while_the_next_process_runs))


if __name__ == "__main__":
    sys.exit(main())
