#!/usr/bin/python3
"""Ten times the input costs at most 12 times the instructions, for each parser and each HTTP route (cost_cases.py).

    long_cost.py [parsers | routes | readers] [WORD]     only these, and only the targets or routes that contain the word
"""
import os
import re
import resource
import struct
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support/labs"))
from api_client import kith_as, owner_token, request  # noqa: E402
from cluster import ROOT, Cluster, Failed, Skipped, expect, expect_not_in, finish, story, wait  # noqa: E402
from cost_cases import BODY_CASES, PARSERS, WHOLE, as_bytes, each, routes  # noqa: E402
from instructions import callgrind, count_inputs, take_dump  # noqa: E402

RELEASE = os.environ.get("KITH_RELEASE") or os.path.join(ROOT, "build")  # valgrind cannot run a sanitized program
WORD = sys.argv[2] if len(sys.argv) > 2 else ""
RATIO_MAX = 12
DOUBTFUL = 10.5  # from this ratio on, a case is measured again
PARSER_ROUNDS = 6
# A smaller growth counts as this much, or noise would decide. The daemon's count includes its timers and threads.
PARSER_NOISE, ROUTE_NOISE = 2000, 100000
UNCACHED = 250  # services whose specifications exceed CACHE_MAX of spec_cache.c. Fewer stay decoded, and are cheaper each
IDLE = 500000  # instructions between two dumps
# Work that the clock starts is not counted: a request would get more of it the more the machine is loaded.
PERIODIC = ("control_on_sample", "control_on_measurements", "shell_host_sample", "host_metrics_sample", "usage_sample",
            "history_add", "store_checkpoint")
ROUNDS_MAX = 12  # of measuring again. The remaining noise only adds, so the least of each count is the nearest to the truth
# These would end the daemon or the token, or contact another host. A viewer's request is read, and then refused.
AS_VIEWER = re.compile(r"/(leave|join|force-leave|stop|reset|backup|maintenance)\b|PUT /api/v1/stacks")
# Their bodies leave background work behind, which would be counted for the next case. Each gets a daemon of its own.
KEEP_IT_BUSY = ("PUT /api/v1/flags", "PUT /api/v1/flows", "PUT /api/v1/roles", "PUT /api/v1/services", "POST /api/v1/batches",
                "PUT /api/v1/rules")
WITHOUT_TOKEN = ("DELETE /api/v1/whoami", "POST /v1/acl/logout")


def sizes(usual):
    """The first one measures the start."""
    return 1, 1 + usual, 1 + 10 * usual


def ratio(counts, noise):
    start, usual, tenfold = counts
    return (tenfold - start) / max(usual - start, noise)


def judge(results):
    """Each result is a ratio, a name and the counts."""
    results.sort(reverse=True)
    print("%d cases; the worst:" % len(results))
    for each_ratio, name, counts in results if os.environ.get("KITH_VERBOSE") else results[:5]:
        print("  %5.1f  %s %s" % (each_ratio, name, counts))
    expect("over %d times the cost" % RATIO_MAX, ["%s: %.1f" % (name, r) for r, name, _ in results if r > RATIO_MAX], [])


def replay(target):
    path = os.path.join(RELEASE, "test/replay-" + target)
    if not os.path.exists(path):
        raise Skipped("no %s: scripts/build replays" % path)
    return path


def least_counts(program, function, inputs):
    """malloc may sort what earlier inputs have freed, which only adds. So each input is repeated, and its least count is used."""
    counts = count_inputs(program, function, [data for data in inputs for _ in range(PARSER_ROUNDS)])
    return [min(counts[k:k + PARSER_ROUNDS]) for k in range(0, len(counts), PARSER_ROUNDS)]


def parsers_are_linear():
    results = []
    for target, functions in PARSERS.items():
        for function, cases in functions.items() if WORD in target else ():
            inputs = [as_bytes(make(n)) for _, usual, make in cases for n in (1, *sizes(usual))]  # the first fills caches
            counts = count_inputs(replay(target), function, inputs)
            for k, (name, _, _) in enumerate(cases):
                three = counts[4 * k + 1:4 * k + 4]
                if ratio(three, PARSER_NOISE) > DOUBTFUL:
                    three = least_counts(replay(target), function, inputs[4 * k + 1:4 * k + 4])
                found = ratio(three, PARSER_NOISE) if min(three) else float("inf")  # else the function was not called
                results.append((found, "%s%s: %s" % (target, "" if function == WHOLE else " " + function, name), three))
    judge(results)


def cap():
    resource.setrlimit(resource.RLIMIT_AS, (2 << 30, 2 << 30))
    resource.setrlimit(resource.RLIMIT_CPU, (20, 20))


def parsers_survive_a_thousand_times_the_size():
    """With 2 GiB of memory and 20 s of CPU time. test_cost.py checks the messages."""
    failed = []
    for target, functions in PARSERS.items():
        for name, usual, make in [case for cases in functions.values() for case in cases] if WORD in target else ():
            try:
                data = as_bytes(make(1000 * usual))
            except (ValueError, OverflowError, struct.error):  # the format cannot express that size
                continue
            with tempfile.NamedTemporaryFile() as file:
                file.write(data)
                file.flush()
                status = subprocess.run([replay(target), file.name], preexec_fn=cap, capture_output=True, check=False).returncode
            failed += ["%s: %s: exit status %d" % (target, name, status)] if status else []
    expect("failed", failed, [])


class Daemon:
    """kithd under callgrind. A request for /v1/status/peers writes a dump of all instructions since the last one."""

    def __init__(self, cluster):
        self.peer, self.output, self.dumps = cluster.peers[0], os.path.join(cluster.folder, "out"), 0
        command = callgrind(self.output, "--dump-before=consul_status_peers", "--fair-sched=yes",
                            *("--toggle-collect=" + function for function in PERIODIC), "--collect-atstart=yes")
        command += self.peer.command("--reboot-command", "/bin/false")  # POST /api/v1/reboots must not reach the machine
        self.peer.command = lambda: command
        self.peer.start()
        cluster.wait_alive(300)
        self.owner = owner_token(self.peer)
        self.viewer = self.peer.kith("token", "create", "viewer", "--role", "viewer", "--timeout", "1m").strip()
        wait("the token", lambda: request(self.peer, "GET", "/api/v1/whoami", self.viewer).status == 200, 60)

    def take(self):
        request(self.peer, "GET", "/v1/status/peers?dump=%d" % self.dumps, self.owner)
        total = 0
        while os.path.exists("%s.%d" % (self.output, self.dumps + 1)):
            self.dumps += 1
            total += take_dump(self.output, self.dumps)
        if not total:
            raise Failed("callgrind has written no dump")
        return total

    def count(self, route, path, body=None):
        """Counts from the end of the last call. Background work only adds, so callers use the least of several counts."""
        token = None if route in WITHOUT_TOKEN else self.viewer if AS_VIEWER.search(route) else self.owner
        status = request(self.peer, route.split()[0], path, token, body).status
        expect_not_in("%s fails with %d" % (route, status), status, (500, 503))
        return self.take()

    def wait_idle(self, dumps=50):
        """Returns the instructions until then."""
        total = 0
        for _ in range(dumps):
            count = self.take()
            total += count
            if count < IDLE:
                break
        return total

    def count_until_idle(self, *arguments):
        """Includes what the daemon does after its response, which count() may leave to the next call."""
        self.wait_idle()
        return self.count(*arguments) + self.wait_idle()


def filled(pattern, name="s00001"):
    return pattern.replace(":", name).replace("*", name)


def requests_of(route):
    """Its cases, each with a function from a size to a path and a body."""
    pattern = route.split()[1]
    yield "the query", 600, lambda n: (filled(pattern) + "?a=" + "a" * n, None)
    if filled(pattern) != pattern:
        yield "the path", 300, lambda n: (filled(pattern, "a" * n), None)
    for name, usual, make in BODY_CASES.get(route, ()):
        yield name, usual, lambda n, make=make: (filled(pattern), as_bytes(make(n)))


def is_doubtful(counts):
    """Background work may be a part of them."""
    return ratio(counts, ROUTE_NOISE) > DOUBTFUL or counts[0] > min(counts[1:]) + ROUTE_NOISE


def count_after(daemon, route, former, one):
    daemon.count(route, *former)
    return daemon.count_until_idle(route, *one)


def measure(daemon, route, usual, make):
    """A request also pays for what it replaces. So when they are measured again, all three follow the same small one."""
    requests = [make(n) for n in sizes(usual)]
    counts = [daemon.count(route, *one) for one in requests]
    rounds = []
    while is_doubtful(counts) and len(rounds) < (ROUNDS_MAX if ratio(counts, ROUTE_NOISE) > RATIO_MAX else 3):
        rounds.append([count_after(daemon, route, make(2), one) for one in requests])
        counts = [min(samples) for samples in zip(*rounds)]
    return counts


def by_services(readers, samples, count):
    """A typical count of each reading route, at three numbers of services. Each query differs, so that no cache responds."""
    counts = {route: [] for route in readers}
    with Cluster(1, build=RELEASE) as cluster:
        daemon = Daemon(cluster)
        for prefix, n in (("s", UNCACHED), ("t", 45), ("u", 405)):
            services = each(n, "---\nservice: " + prefix + "@\ncount: 0\nrun: {exec: [a]}\n")
            done = kith_as(daemon.peer, None, "apply", "-", "--timeout", "2m", text=services)
            expect(done.stdout, done.returncode, 0)
            daemon.wait_idle()
            for route in readers:
                paths = [filled(route.split()[1]) + "?timeout=%ds" % (60 + k) for k in range(samples)]
                # Not the least: a request is also cheaper at times, by the specifications that other work has left in the cache.
                counts[route].append(sorted(count(daemon, route, path) for path in paths)[samples // 3])
    return counts


def route_names():
    return [name for name in map(" ".join, routes()) if WORD in name]


def readers_are_linear_in_services():
    """Services cannot be taken back without a trace, so a new daemon measures the doubtful routes again."""
    counts = by_services([route for route in route_names() if route.startswith("GET")], 2, Daemon.count)
    for samples, limit in ((4, DOUBTFUL), (ROUNDS_MAX, RATIO_MAX)):
        again = [route for route, three in counts.items() if ratio(three, ROUTE_NOISE) > limit]
        counts.update(by_services(again, samples, Daemon.count_until_idle) if again else {})
    judge([(ratio(three, ROUTE_NOISE), route + ": services", three) for route, three in counts.items()])


def measure_all(cases):
    """On a new daemon. Each case is a route, a name, the usual size and a function from a size to a request."""
    with Cluster(1, build=RELEASE) as cluster:
        daemon = Daemon(cluster)
        counted = [("%s: %s" % (route, name), measure(daemon, route, usual, make)) for route, name, usual, make in cases]
    return [(ratio(counts, ROUTE_NOISE), name, counts) for name, counts in counted]


def routes_are_linear():
    cases = [(route, *case) for route in route_names() for case in requests_of(route)]
    alone = [case for case in cases if case[0] in KEEP_IT_BUSY and case[1] not in ("the query", "the path")]
    results = measure_all([case for case in cases if case not in alone])
    for case in alone:
        results += measure_all([case])
    judge(results)


if __name__ == "__main__":
    STEPS = (parsers_are_linear, parsers_survive_a_thousand_times_the_size, routes_are_linear, readers_are_linear_in_services)
    finish(lambda: story(*(step for step in STEPS if step.__name__.startswith(sys.argv[1] if len(sys.argv) > 1 else ""))))
