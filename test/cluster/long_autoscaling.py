#!/usr/bin/python3
"""What the autoscaler takes for load, with a real HAProxy. The cases run side by side, since they mostly wait."""
import concurrent.futures
import contextlib
import functools
import os
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support/labs"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../bench"))
from bench_scale_step import ALLOWED, NEEDED, count, counts_after_step, deploy, ingress_host, response  # noqa: E402
from cluster import expect, finish, story, wait  # noqa: E402

WATCHED_S = 35  # three measurements, and the decisions that follow them
BURNER = """
import os, sys, time
while not os.path.exists(sys.argv[1]):  # a tenth of a CPU
    began = time.process_time()
    while time.process_time() - began < 0.02:
        pass
    time.sleep(0.18)
time.sleep(999)
"""
SLOW_START = """
service: slow
run: {exec: [/usr/bin/python3, %(program)s, %(done)s]}
resources: {cpu: 0.02}
check: {exec: [test, -e, %(ready)s], every: 2s, timeout: 5s}
scale: {min: 1, max: 2, by: cpu}
"""


def a_step_does_not_overshoot(peer):
    """A step of load that needs 6 instances gets them, and no more than 8."""
    peak = 0
    with contextlib.closing(counts_after_step(peer)) as counts:
        for seconds, now in counts:
            peak = max(peak, now)
            if seconds > (WATCHED_S if peak >= NEEDED else 120):
                break
    expect("%d instances at most" % peak, NEEDED <= peak <= ALLOWED, True)


def open_streams_are_load(peer):
    """Responses that have begun and do not end count as load, also when a reload has left them to a previous worker."""
    deploy(peer, "stream", 2)
    with contextlib.ExitStack() as stack:
        streams = [stack.enter_context(response(peer, "stream", "/stream")) for _ in range(3)]
        expect("the streams", [stream.readline() for stream in streams], [b"data: tick\n"] * 3)
        deploy(peer, "reload", 1)
        wait("a second instance", lambda: count(peer, "stream") == 2, 90, poll_s=1)


def a_start_is_no_load(peer):
    """The CPU that an instance uses counts only once it is ready."""
    paths = {name: os.path.join(peer.cluster.folder, "slow." + name) for name in ("program", "done", "ready", "yaml")}
    for name, text in ("program", BURNER), ("yaml", SLOW_START % paths):
        with open(paths[name], "w", encoding="utf-8") as file:
            file.write(text)
    peer.kith("apply", paths["yaml"])
    end = time.monotonic() + WATCHED_S
    while time.monotonic() < end:
        expect("instances while the first one starts", count(peer, "slow"), 1)
        time.sleep(1)
    with open(paths["ready"], "w", encoding="utf-8"):
        wait("a second instance", lambda: count(peer, "slow") == 2, 90, poll_s=1)
    with open(paths["done"], "w", encoding="utf-8"):
        pass


def main():
    cases = a_step_does_not_overshoot, open_streams_are_load, a_start_is_no_load
    with ingress_host() as peer, concurrent.futures.ThreadPoolExecutor() as pool:
        running = [(case, pool.submit(case, peer)) for case in cases]
        return story(*(functools.wraps(case)(lambda future=future: future.result()) for case, future in running))


if __name__ == "__main__":
    finish(main)
