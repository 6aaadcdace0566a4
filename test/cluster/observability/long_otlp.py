#!/usr/bin/python3
"""Metrics by OTLP, to a receiver that decodes with OpenTelemetry's definitions, and that fails in the ways that real ones do."""
import os
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from addresses import loopback_net  # noqa: E402
from cluster import Cluster, expect, expect_in, expect_not_in, finish, on, story, wait  # noqa: E402
from drivers.otlp_receiver import Receiver  # noqa: E402
from scrape import samples, series  # noqa: E402

NET = loopback_net()
TOKEN = "s3cr3t-of-the-collector"


def write(cluster, name, text):
    path = os.path.join(cluster.folder, name)
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    return path


def export(peer):
    """A host's own state is always current. It is empty until the host has the settings."""
    return next((e for e in peer.ask("telemetry")["exports"] if e["host"] == peer.name), {})


def await_state(cluster, state, error=""):
    for peer in cluster.running():
        wait("%s is %s: %s" % (peer.name, state, error), lambda: (e := export(peer)).get("state") == state and error in e["error"], 60)


def points_since(receiver, since, name=""):
    return [p for p in receiver.points() if p["timeUnixNano"] > since * 1e9 and p["name"].startswith(name)]


def the_metrics_are_those_of_a_scrape(cluster, receiver):
    """Names, labels and values are those of /metrics, and counters are cumulative sums."""
    first = cluster.peers[0]
    first.kith("apply", write(cluster, "web.yaml", "service: web\ncount: 4\nrun: {exec: [/bin/sleep, infinity]}\n"))
    cluster.wait_healthy(60)
    first.kith("telemetry", "set", "--endpoint", receiver.url, "--metrics", "1s")
    await_state(cluster, "ok")
    for peer in cluster.peers:
        def agree(name):
            pushed = {series(name, **p["attributes"]): p["value"] for p in receiver.points()
                      if p["name"] == name and p["resource"]["host.name"] == peer.name}
            return pushed and pushed == {key: value for key, value in samples(peer).items() if key[0] == name}

        for name in ("kith_instance_healthy", "kith_instance_start_time_seconds", "kith_instance_restarts_total"):
            wait("%s of %s" % (name, peer.name), lambda: agree(name), 30)
    counter = points_since(receiver, 0, "kith_instance_restarts_total")[-1]
    expect("a counter", (counter["type"], counter["aggregationTemporality"], counter["isMonotonic"]), ("sum", 2, True))
    expect("its start", 0 < counter["startTimeUnixNano"] <= counter["timeUnixNano"] <= time.time() * 1e9, True)


def one_host_reports_the_cluster(cluster, receiver):
    """Only one host pushes the metrics of services, and another takes over when it dies."""
    def sole_reporter():
        since = time.time()
        pushes = 2 * len(cluster.running())
        wait("two pushes of each host", lambda: len(points_since(receiver, since, "kith_metrics_omitted")) >= pushes, 30)
        found = {(p["resource"]["host.name"], p["value"]) for p in points_since(receiver, since, "kith_service_instances_desired")}
        return len(found) == 1 and found.pop()

    name, desired = wait("one host reports the services", sole_reporter, 60)
    expect("desired instances", desired, 4)
    reporter = next(p for p in cluster.peers if p.name == name)
    reporter.kill()
    wait("another host does", lambda: (sole_reporter() or [name])[0] != name, 90)
    reporter.start()
    cluster.wait_alive(60)
    await_state(cluster, "ok")


def retry_after_is_obeyed(cluster, receiver):
    """After a 429 no host sends anything before the time that the receiver has named."""
    def refused():
        return [r["time"] for r in receiver.requests() if r["status"] == 429]

    receiver.respond(status=429, retry_after=4, message="slow down\x1b[31m")
    await_state(cluster, "failing", "status 429: slow down [31m")
    times = wait("a second attempt", lambda: len(refused()) > len(cluster.peers) and refused(), 60)
    receiver.respond()
    expect("it waited 4 s", times[len(cluster.peers)] - times[0] >= 3.9, True)
    await_state(cluster, "ok")


def rejections_are_counted(cluster, receiver):
    """The points of a partial success, and of a request that must not be repeated, count as dropped."""
    peer = cluster.peers[0]
    for response, state, error in [({"rejected": 1, "message": "too old"}, "ok", "a part of a request: too old"),
                                   ({"status": 400, "message": "bad label"}, "failing", "status 400: bad label")]:
        receiver.respond(**response)
        await_state(cluster, state, error)
        dropped = export(peer)["dropped"]
        wait("more are dropped", lambda: export(peer)["dropped"] > dropped, 30)
    receiver.respond()
    await_state(cluster, "ok")


def a_receiver_hangs(cluster, receiver):
    """The request times out. Meanwhile the daemon responds, and it exits without waiting for the receiver."""
    receiver.respond(hang=True)
    await_state(cluster, "failing", "timed out")
    hanging = len(receiver.requests())
    wait("each host waits again", lambda: len(receiver.requests()) >= hanging + 1, 60)
    peer = cluster.peers[1]
    peer.process.terminate()
    expect("its exit status", peer.wait_end(8), 0)
    receiver.respond()
    receiver.stop()
    receiver.start()
    peer.start()
    cluster.wait_alive(60)
    await_state(cluster, "ok")


def tls_and_a_secret_header(cluster, _):
    """An unknown CA is refused. A header follows its secret, whose value appears in no output."""
    peer = cluster.peers[0]
    key, certificate = os.path.join(cluster.folder, "key.pem"), os.path.join(cluster.folder, "certificate.pem")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj", "/CN=otlp",
                    "-addext", "subjectAltName=IP:%s.10" % NET, "-keyout", key, "-out", certificate], capture_output=True, check=True)
    with Receiver(cluster.folder, NET + ".10", tls=(key, certificate)) as receiver:
        peer.kith("secret", "set", "otlp", write(cluster, "token", "Bearer old\n"))
        peer.kith("telemetry", "set", "--endpoint", "metrics=%s/otlp/metrics" % receiver.url, "--secret", "Authorization=otlp")
        await_state(cluster, "failing", "certificate")
        expect("requests", receiver.requests(), [])
        peer.kith("telemetry", "set", "--ca-cert", certificate)
        await_state(cluster, "ok")
        expect("paths and headers", {(r["path"], r["headers"]["authorization"]) for r in receiver.requests()},
               {("/otlp/metrics", "Bearer old")})
        expect_in("the secret is in use", "telemetry header", peer.kith("secret", "rm", "otlp", check=False).stderr)
        peer.kith("secret", "set", "otlp", write(cluster, "token", "Bearer " + TOKEN))
        wait("the new value", lambda: {r["headers"]["authorization"] for r in receiver.requests()[-4:]} == {"Bearer " + TOKEN}, 60)
        receiver.respond(status=401, message="%s is not valid" % TOKEN)
        await_state(cluster, "failing", "status 401")
        with open(peer.log, encoding="utf-8") as log:
            expect_not_in("the secret is shown", TOKEN, log.read() + peer.kith("telemetry") + peer.kith("-o", "json", "telemetry"))


def main():
    with Cluster(2, net=NET) as cluster, Receiver(cluster.folder, NET + ".9") as receiver:
        cluster.start().wait_alive(60)
        steps = on(cluster, the_metrics_are_those_of_a_scrape, one_host_reports_the_cluster, retry_after_is_obeyed,
                   rejections_are_counted, a_receiver_hangs, tls_and_a_secret_header)
        return story(*(step for outer in steps for step in on(receiver, outer)))


if __name__ == "__main__":
    finish(main)
