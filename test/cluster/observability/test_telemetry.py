#!/usr/bin/python3
"""The telemetry settings, and the metrics of workloads in /metrics. long_otlp.py and long_traces.py have a real receiver."""
import json
import os
import socket
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from addresses import loopback_net  # noqa: E402
from cluster import Cluster, Failed, expect, expect_in, expect_not_in, finish, on, story, wait  # noqa: E402
from scrape import check_with_promtool, metrics_text, samples, series  # noqa: E402
from web import curl, url  # noqa: E402

NET = loopback_net()
ENDPOINT = "http://%s.9:14318" % NET
SINKS = ("otlp_logs", "otlp_metrics", "otlp_traces", "journald", "syslog")
SERVICES = """
service: web
count: 3
run: {exec: [/bin/sleep, infinity]}
---
service: busy
run: {exec: [/bin/sh, -c, "while :; do /bin/true; sleep 0.2; done"]}
---
service: crashes
run: {exec: [/bin/false]}
---
service: report
job: manual
run: {exec: [/bin/sh, -c, "exit 3"]}
---
service: night
job: {cron: "0 3 * * *"}
run: {exec: [/bin/true]}
"""


def write(cluster, name, text):
    path = os.path.join(cluster.folder, name)
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    return path


def read(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


def footprint(peer):
    """The daemon's threads, its child processes, and its sockets and eventfds."""
    proc = "/proc/%d/" % peer.pid
    try:
        tasks = os.listdir(proc + "task")
        links = [os.readlink(proc + "fd/" + fd) for fd in os.listdir(proc + "fd")]
        return {"threads": sorted(read(proc + "task/%s/comm" % task).strip() for task in tasks),
                "children": [pid for task in tasks for pid in read(proc + "task/%s/children" % task).split()],
                "sockets": sum(link.startswith("socket:") for link in links), "eventfds": sum("eventfd" in link for link in links)}
    except OSError as e:  # one of them has just ended
        raise Failed(str(e)) from e


def exporters(peer):
    return [name for name in footprint(peer)["threads"] if name in SINKS]


def nothing_configured_costs_nothing():
    """Only a configured sink has a thread and a connection, and `kith telemetry off` ends both."""
    with Cluster(1) as cluster, socket.create_server((cluster.address(9), 0)) as receiver:
        peer = cluster.start().peers[0]
        cluster.wait_alive(60)
        expect("the output", peer.kith("telemetry").split(), ["logs", "off", "metrics", "off", "traces", "off"])
        peer.kith("telemetry", "set", "--endpoint", "http://%s:%d" % receiver.getsockname())
        before = wait("the daemon's footprint", lambda: footprint(peer), 10)
        expect("exporters, children and libcurl", (exporters(peer), before["children"], "libcurl" in read("/proc/%d/maps" % peer.pid)),
               ([], [], False))
        peer.kith("telemetry", "set", "--metrics", "1s")
        receiver.settimeout(60)
        with receiver.accept()[0] as connection:
            expect("exporters", wait("a thread", lambda: exporters(peer), 30), ["otlp_metrics"])
            connection.settimeout(60)
            connection.recv(1, socket.MSG_PEEK)  # otherwise the export could be cancelled before it has sent anything
            peer.kith("telemetry", "off")
            request = b"".join(iter(lambda: connection.recv(65536), b""))
        expect("the request before the connection was closed", request.split(b"\r\n")[0], b"POST /v1/metrics HTTP/1.1")

        def is_as_before():
            now = footprint(peer)
            return now["threads"] == before["threads"] and all(now[key] <= before[key] for key in ("children", "sockets", "eventfds"))

        wait("the footprint is %s again" % before, is_as_before, 30)
        wait("no series of an export", lambda: "kith_telemetry_failing{" not in metrics_text(peer), 30)


def bad_settings_are_refused(cluster):
    """Each with its reason, and nothing is stored."""
    peer = cluster.peers[0]
    for flags, reason in [
            ([], "give a setting"),
            (["--metrics", "30s"], "need an OTLP receiver"),
            (["--endpoint", "collector:4318"], "http or https URL"),
            (["--endpoint", "http://user:password@collector"], "without a user"),
            (["--endpoint", ENDPOINT + "/" + "a" * 600], "endpoint"),
            (["--endpoint", ENDPOINT, "--metrics", "10ms"], "from 1s to 1h"),
            (["--endpoint", ENDPOINT, "--traces", "101%"], "percentage"),
            (["--logs", "kafka"], "choose otlp, journald or syslog"),
            (["--logs", "syslog", "--syslog", "tcp://host"], "tcp://HOST:PORT"),
            (["--header", "X-Team=a\r\nHost: b"], "one line"),
            (["--header", "Authorization=Bearer abc"], "holds a credential"),
            (["--secret", "Authorization=absent"], "does not exist"),
            (["--ca-cert", write(cluster, "ca.pem", "not a certificate")], "certificate")]:
        done = peer.kith("telemetry", "set", *flags, check=False)
        expect("%s: %s" % (flags, done.stderr), (done.returncode != 0, reason in done.stderr), (True, True))
    expect("the stored settings", [v for v in peer.ask("telemetry")["settings"].values() if v], [])


def a_missing_receiver_is_reported(cluster):
    """The settings reach every host. Any host shows that all exports fail, and `kith status` and /metrics say so too."""
    first, second = cluster.peers
    first.kith("telemetry", "set", "--endpoint", ENDPOINT, "--header", "X-Scope-OrgID=shop")
    first.kith("telemetry", "set", "--metrics", "1s")
    wait("both hosts fail", lambda: [(e["host"], e["state"]) for e in second.ask("telemetry")["exports"]] ==
         [("h1", "failing"), ("h2", "failing")], 60)
    expect("a setting that was not given again", second.ask("telemetry")["settings"]["headers"], {"X-Scope-OrgID": "shop"})
    expect_in("the reason", "no response from the receiver", second.kith("telemetry"))
    expect_in("kith status", "otlp_metrics fails on h1", second.kith("status", check=False).stdout)
    expect("/metrics", samples(first)[series("kith_telemetry_failing", sink="otlp_metrics")], 1)
    first.kith("telemetry", "off")
    wait("it is off everywhere", lambda: not second.ask("telemetry")["exports"] and not exporters(second), 30)


def a_viewer_cannot_redirect_exports(cluster):
    """A viewer reads the settings, and cannot change them."""
    peer = cluster.peers[0]
    header = "Authorization: Bearer " + peer.kith("token", "create", "viewer", "--role", "viewer", "--ack", "all").strip()
    path = url(peer, "/api/v1/telemetry")
    expect("GET, PUT, DELETE", [curl("-H", header, *more, path)[0] for more in (
        [], ["-X", "PUT", "-d", json.dumps({"endpoint": ENDPOINT})], ["-X", "DELETE"])], [200, 403, 403])


def summed(cluster, name, service):
    return sum(value for peer in cluster.peers for (n, labels), value in samples(peer).items()
               if n == name and ("service", service) in labels)


def services_and_instances_have_metrics(cluster):
    """Every host has those of all services, and those of its own instances by slot."""
    for peer in cluster.peers:
        wait("web is healthy", lambda: samples(peer).get(series("kith_service_instances_healthy", service="web")) == 3, 60)
        expect("desired", samples(peer)[series("kith_service_instances_desired", service="crashes")], 1)
    expect("the slots", sorted(dict(labels)["slot"] for peer in cluster.peers for name, labels in samples(peer)
                               if name == "kith_instance_healthy" and ("service", "web") in labels), ["0", "1", "2"])
    wait("restarts", lambda: summed(cluster, "kith_instance_restarts_total", "crashes") >= 1, 60)
    wait("CPU time", lambda: summed(cluster, "kith_instance_cpu_seconds_total", "busy") > 0, 90, 0.5)
    expect("memory", summed(cluster, "kith_instance_memory_bytes", "busy") > 100000, True)
    names = {name for name, _ in samples(cluster.peers[0], "?scope=host")}
    expect("scope=host", ("kith_instance_healthy" in names, "kith_service_instances_healthy" in names), (True, False))
    expect("another scope", curl(url(cluster.peers[0], "/metrics?scope=all"))[0], 400)


def jobs_and_volumes_have_metrics(cluster):
    """A job has its last outcome and its next run."""
    first, second = cluster.peers
    failed = series("kith_job_last_run_failed", service="report")
    expect_not_in("before the first run", failed, samples(first))
    for job in ("report", "night"):
        first.kith("run", job, check=False)
    first.kith("volume", "create", "uploads")
    wait("the failure", lambda: samples(second).get(failed) == 1, 60)
    ended = wait("the success", lambda: samples(second).get(series("kith_job_last_success_timestamp_seconds", service="night")), 60)
    expect("its time, and that of the next run", ended <= time.time() < samples(second)[
        series("kith_job_next_run_timestamp_seconds", service="night")] < ended + 26 * 3600, True)
    wait("the volume", lambda: samples(second).get(series("kith_volume_available", volume="uploads")) == 1, 30)
    check_with_promtool(metrics_text(second))


def a_token_sees_only_its_services(cluster):
    """A token whose role names one service gets the series of no other."""
    peer = cluster.peers[0]
    role = {"role": "web-team", "rules": [{"may": "see", "on": target} for target in ("cluster", "agent:*", "service:web")]}
    peer.kith("role", "apply", write(cluster, "role.yaml", json.dumps(role)), "--ack", "all")
    token = peer.kith("token", "create", "web-team", "--role", "web-team", "--ack", "all").strip()
    for host in cluster.peers:
        expect("the services and volumes", {value for _, labels in samples(host, token=token) for key, value in labels
                                            if key in ("service", "volume")}, {"web"})


def main():
    with Cluster(2, net=NET) as cluster:
        cluster.start().wait_alive(60)
        cluster.peers[0].kith("apply", write(cluster, "services.yaml", SERVICES))
        return story(nothing_configured_costs_nothing, *on(
            cluster, bad_settings_are_refused, a_missing_receiver_is_reported, a_viewer_cannot_redirect_exports,
            services_and_instances_have_metrics, jobs_and_volumes_have_metrics, a_token_sees_only_its_services))


if __name__ == "__main__":
    finish(main)
