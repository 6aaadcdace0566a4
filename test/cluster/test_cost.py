#!/usr/bin/python3
"""Input past a limit is refused quickly with a message that names the limit. long_cost.py counts instructions below the limits."""
import os
import resource
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support/labs"))
from api_client import owner_token, request  # noqa: E402
from cluster import Cluster, expect, finish, on, story, wait  # noqa: E402
from cost_cases import BODY_CASES, ONE, PARSERS, SERVICE, each, fuzz_targets, items, routes  # noqa: E402

MEMORY_MIB, CPU_S = 1024, 10
MANY_VARIABLES = SERVICE + 'files: {f: "%s"}' % ("${$}" * 250000)
LAUGHS = "x-00000: &a00000 [a, a]\n" + each(60, "x-@: &a@ [*a^, *a^]\n") + ONE
PAST_LIMITS = [  # command, file, the limit in the message
    ("validate", MANY_VARIABLES, "32"),
    ("validate", SERVICE + "#" * (2 << 20), "1024 KiB"),
    ("validate", SERVICE + "env: {%s}" % items(1000, "K@: v"), "128"),
    ("validate", SERVICE + "env: {%s}" % items(50000, "K@: v"), "1024 items"),
    ("validate", SERVICE + "env: " + "[" * 500000, "16 levels"),
    ("validate", each(110, "k@: [%s]\n" % ("a," * 1000)), "100000 values"),
    ("validate", each(5000, "---\nservice: s@\n"), "512 services"),
    ("alerts validate", "rules:\n" + each(1000, "- {name: r@, off: true}\n"), "256"),
    ("heal validate", "flows:\n" + each(1000, "- {name: f@, off: true}\n"), "64"),
    ("compose config -f", ONE + "#" * (5 << 20), "4 MiB"),
    ("compose config -f", LAUGHS, "500000 values"),
    ("compose config -f", ONE + "x-a: " + "[" * 500000, "12 levels"),
    ("compose config -f", ONE + "x-a:\n" + "- " * 500000, "64 levels"),
    ("compose config -f", ONE + "x-a: " + "${U:-" * 100000 + "}" * 100000, "64"),
]


def each_parser_and_route_has_a_case(_):
    expect("fuzz targets", sorted(PARSERS), fuzz_targets())
    expect("routes with a body", sorted(set(BODY_CASES) ^ {"%s %s" % route for route in routes() if route[0] in ("PUT", "POST")}), [])


def files_past_a_limit_are_refused(cluster):
    program, path = cluster.program("kith"), os.path.join(cluster.folder, "file.yaml")
    with open(program, "rb") as file:
        sanitized = b"__asan_init" in file.read()  # it reserves terabytes of addresses, and has a limit of its own

    def cap():
        resource.setrlimit(resource.RLIMIT_CPU, (CPU_S, CPU_S))
        if not sanitized:
            resource.setrlimit(resource.RLIMIT_AS, (MEMORY_MIB << 20, MEMORY_MIB << 20))

    wrong = []
    for command, text, limit in PAST_LIMITS:
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        done = subprocess.run([program, *command.split(), path], capture_output=True, text=True, preexec_fn=cap, check=False,
                              env={**os.environ, "ASAN_OPTIONS": "hard_rss_limit_mb=%d" % MEMORY_MIB})
        message = done.stderr.replace(path, "")
        wrong += [] if done.returncode == 1 and limit in message else [(command, limit, done.returncode, message[:200])]
    expect("not refused with their limit", wrong, [])


def requests_past_a_limit_are_refused(cluster):
    """Each route, before it reads the body."""
    peer = cluster.peers[0]
    for method, pattern in routes():
        path = pattern.replace(":", "a").replace("*", "a")
        for query, headers, status, limit in (("", {"Content-Length": str(1 << 30)}, 413, "1 MiB"), ("?a=" + "a" * 9000, {}, 414, "8 KiB"),
                                              ("", {"X-Long": "a" * 12500}, 431, "12 KiB")):
            response = request(peer, method, path + query, headers=headers)
            expect("%s %s: %s" % (method, path, response.text), (response.status, limit in response.text), (status, True))


def thread_ticks(pid):
    """CPU time of each thread of a process."""
    ticks = {}
    for thread in os.listdir("/proc/%d/task" % pid):
        with open("/proc/%d/task/%s/stat" % (pid, thread), encoding="utf-8") as file:
            ticks[thread] = sum(map(int, file.read().rsplit(")", 1)[1].split()[11:13]))
    return ticks


def process_ticks(pid):
    """Includes threads that have exited."""
    with open("/proc/%d/stat" % pid, encoding="utf-8") as file:
        return sum(map(int, file.read().rsplit(")", 1)[1].split()[11:13]))


def a_viewer_does_not_occupy_the_http_thread(cluster):
    """Large files are parsed by workers. The CPU time of the permanent threads shows it, however loaded the machine is."""
    peer = cluster.peers[0]
    viewer = peer.kith("token", "create", "viewer", "--role", "viewer").strip()
    wait("the token", lambda: request(peer, "GET", "/api/v1/whoami", viewer).status == 200, 30)
    heavy = each(95, "k@: [%s]\n" % ("a," * 1000)).encode()
    before, total = thread_ticks(peer.pid), -process_ticks(peer.pid)
    with ThreadPoolExecutor(3) as pool:
        sent = [pool.submit(request, peer, *route.split(), viewer, heavy)
                for route in ("POST /api/v1/validate", "PUT /api/v1/services", "POST /api/v1/what-if") * 4]
        expect("another client", request(peer, "GET", "/api/v1/members").status, 200)
    expect("the responses", {each_sent.result().status for each_sent in sent}, {400})
    wait("the workers exit", lambda: len(os.listdir("/proc/%d/task" % peer.pid)) <= len(before), 30)
    total += process_ticks(peer.pid)
    busiest = max(ticks - before.get(thread, 0) for thread, ticks in thread_ticks(peer.pid).items())
    expect("%d of %d ticks in one permanent thread" % (busiest, total), busiest < total / 2, True)
    large = each(400, "---\nservice: s@\ncount: 0\nrun: {exec: [a]}\nenv: {A: b}\n").encode()
    expect("a large file is applied", request(peer, "PUT", "/api/v1/services?timeout=2m", owner_token(peer), large).status, 202)
    wait("its services", lambda: len(peer.ask("services")) == 400, 60)


def main():
    with Cluster(1) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        return story(*on(cluster, each_parser_and_route_has_a_case, files_past_a_limit_are_refused, requests_past_a_limit_are_refused,
                         a_viewer_does_not_occupy_the_http_thread))


if __name__ == "__main__":
    finish(main)
