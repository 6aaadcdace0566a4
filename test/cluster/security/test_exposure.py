#!/usr/bin/python3
"""Output of programs, secrets in URLs, the bus's monitor and the dashboard's session reach only those who may have them."""
import glob
import json
import os
import re
import stat
import subprocess
import sys
import types

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from addresses import loopback_net  # noqa: E402
from api_client import kith_as, owner_token, request  # noqa: E402
from cluster import Cluster, Peer, Skipped, expect, expect_in, expect_not_in, finish, on, story, wait  # noqa: E402
from drivers.nats import monitor_url, server_program  # noqa: E402
from proxied import provide_haproxy  # noqa: E402

NET = loopback_net()
CAN_MOUNT = subprocess.run(["unshare", "--mount", "true"], capture_output=True, check=False).returncode == 0
PRINTED, IN_URL = "PRINTED-SECRET", "URL-SECRET"
FAILS = ["sh", "-c", "printf 'PRINTED%sSECRET' -; exit 1"]  # the specification does not contain what this prints
SLEEPS = {"exec": ["sleep", "1000"]}
ON_H1 = {"require": {"role": "first"}}
SERVICES = {  # with a word of its failure
    "ready": ({"run": SLEEPS, "check": {"exec": FAILS, "timeout": "20s", "fail": 1}}, "exit status 1"),
    "starts": ({"run": SLEEPS, "startup": {"exec": FAILS, "timeout": "20s", "fail": 1000}}, "exit status 1"),
    "lives": ({"run": SLEEPS, "liveness": {"exec": FAILS, "fail": 1}, "min_up": "1s"}, "liveness check"),
    "hook": ({"run": SLEEPS, "before_start": {"exec": FAILS}}, "could not be started"),
    "typo": ({"run": {"exec": ["server --password " + IN_URL]}}, "cannot run server..."),
    "crash": ({"run": {"exec": FAILS}}, "status 1"),
    "job": ({"run": {"exec": FAILS}, "job": "once"}, "status 1"),
    "query": ({"run": SLEEPS, "ports": {"http": "auto"}, "check": {"http": "/up?key=" + IN_URL}}, "GET /up: "),
    "fetch": ({"run": SLEEPS, "artifact": {"url": "http://u:%s@%s.1:9/a?s=%s" % (IN_URL, NET, IN_URL), "sha256": "0" * 64}},
              "http://%s.1:9/a" % NET),
}
TOKENS = {}


def set_up(cluster):
    first = cluster.peers[0]
    role = {"role": "reader", "rules": [{"may": "see", "on": "*"}, {"may": "read", "on": "service:ready"}]}
    expect("the role", kith_as(first, None, "role", "apply", "-", text=json.dumps(role)).returncode, 0)
    for name in ("viewer", "reader"):
        TOKENS[name] = first.kith("token", "create", name, "--role", name, "--ack", "all").strip()
    text = "\n---\n".join(json.dumps({"service": name, "place": ON_H1, **spec}) for name, (spec, _) in SERVICES.items())
    done = kith_as(first, None, "apply", "-", text=text)
    expect(done.stdout, done.returncode, 0)
    checks = [{"CheckID": "script", "Interval": "1s", "Args": FAILS},
              {"CheckID": "url", "Interval": "1s", "HTTP": "http://%s:9/up?key=%s" % (first.addr, IN_URL)}]
    body = json.dumps({"Name": "registered", "Checks": checks}).encode()
    expect("registered", request(first, "PUT", "/v1/agent/service/register", owner_token(first), body).status, 200)


def failures_are_shown_without_output_and_urls(cluster):
    """Viewers, clients without a token, the lookup file and the other host's rows have the failure and nothing else."""
    second = cluster.peers[1]
    for name, (_, word) in SERVICES.items():
        # As a viewer, who sees only the rows. An administrator gets a failed check from its host, up to a second earlier.
        verb = "jobs" if name == "job" else "why"
        wait(name + " fails", lambda: word in kith_as(second, TOKENS["viewer"], "-o", "json", verb, name).stdout, 90)
    checks = "/v1/health/checks/registered"
    wait("the registration fails", lambda: all(c["Output"] for c in json.loads(request(second, "GET", checks).text)), 60)
    about = [words for name in SERVICES for words in (["why", name], ["why", name + "/0"], ["health", name + "/0"], ["rollout", name])]
    paths = ["/api/v1/" + path for path in ("instances", "services?full", "events", "alerts", "jobs", "commands", "heals", "history",
                                            "why/ready", "health?of=ready/0", "services/ready/endpoints?all")]
    for peer in cluster.peers:
        texts = {" ".join(words): kith_as(peer, TOKENS["viewer"], "-o", "json", *words).stdout
                 for words in about + [[verb] for verb in ("instances", "services", "events", "alerts", "jobs", "commands")]}
        for path in paths + ["/metrics", "/v1/health/state/any", "/v1/agent/checks"]:
            request(peer, "GET", path, owner_token(peer))  # a cache must not hand this response on
            texts[path] = request(peer, "GET", path).text + request(peer, "GET", path, TOKENS["viewer"]).text
        with open(os.path.join(peer.data, "lookup/services"), errors="replace") as file:
            texts["the lookup file"] = file.read()
        expect("what shows a secret at " + peer.name, [what for what, text in texts.items() if PRINTED in text or IN_URL in text], [])
        for what in ("instances", "why ready", "health ready/0", "the lookup file"):
            expect_in("%s at %s has the result: %r" % (what, peer.name, texts[what][:2000]), "exit status 1", texts[what])
        for path in ("/api/v1/why/ready", "/api/v1/health?of=ready/0"):
            expect_in(path + " has the result without a token", "exit status 1", request(peer, "GET", path).text)
    backup = os.path.join(cluster.folder, "backup")
    second.kith("backup", backup)
    with open(backup, errors="replace") as file:
        rows = file.read()
    expect("the result and the output in replicated rows", ("exit status 1" in rows, PRINTED in rows), (True, False))


def a_reader_gets_the_output_at_any_host(cluster):
    for peer in cluster.peers:
        for words in (["why", "ready"], ["why", "ready/0"], ["-o", "json", "health", "ready/0"]):
            wait("%s at %s" % (words, peer.name), lambda: "exit status 1: " + PRINTED in kith_as(peer, TOKENS["reader"], *words).stdout, 60)
        wait("by HTTP", lambda: PRINTED in request(peer, "GET", "/api/v1/why/ready", TOKENS["reader"]).text, 60)
        expect_not_in("of another service", PRINTED, kith_as(peer, TOKENS["reader"], "why", "starts").stdout)
        for name in ("starts", "lives"):
            wait("the administrator's why " + name, lambda: PRINTED in peer.kith("why", name), 60)
    with open(cluster.peers[0].log, errors="replace") as log:
        expect_in("a registration's output in its host's log", "check script: exit status 1: " + PRINTED, log.read())


def the_cookie_alone_is_no_session(cluster):
    """Other ports of the host receive the cookie, and never its key."""
    peer = cluster.peers[0]
    sessions = [request(peer, "POST", "/ui/session", body=token.encode()) for token in (owner_token(peer), TOKENS["reader"])]
    keys = [json.loads(session.text)["key"] for session in sessions]
    for session, key, other in zip(sessions, keys, reversed(keys)):
        cookie = {"Cookie": session.headers["Set-Cookie"].split(";")[0]}
        path = "/api/v1/services/ready/file"
        found = [request(peer, "GET", path, headers=headers).status for headers in (
            cookie, {"X-Kith-Session-Key": key}, {**cookie, "X-Kith-Session-Key": other}, {**cookie, "X-Kith-Session-Key": key})]
        expect("cookie, key, another key, both", found, [403, 403, 403, 200])
        expect("the key in the query", request(peer, "GET", path + "?session_key=" + key, headers=cookie).status, 200)
        expect("a stream", request(peer, "GET", "/api/v1/changes?events&session_key=" + key, headers=cookie).status, 200)
        expect_not_in("the key is not shown again", key, request(peer, "GET", "/ui/session", headers=cookie).text)


class BusHost(Peer):
    """Has nats-server in /usr/local/bin of its own mount namespace, where the unchanged service of the bus finds it."""

    def command(self, *flags):
        programs = os.path.join(self.cluster.folder, "bin")
        os.makedirs(programs, exist_ok=True)
        server_program(programs)
        return ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /usr/local/bin && exec "$@"', programs,
                *super().command(*flags, "--messages")]


def bus_server(peer):
    return next((i for i in peer.ask("instances") if i["service"] == "kith-nats" and i["state"] == "running"), None)


def monitor_status(server, path):
    try:
        return request(types.SimpleNamespace(addr=server["addr"]), "GET", path, port=server["ports"]["http"]).status
    except OSError:
        return None


def the_monitor_of_the_bus_is_below_a_secret_path(cluster):
    """Also after an upgrade: the service as earlier versions made it is replaced."""
    peer = cluster.peers[0]
    if not CAN_MOUNT:
        raise Skipped("it needs a mount namespace")
    server = wait("the bus", lambda: bus_server(peer), 120)
    secret = "/" + monitor_url(peer, server).split("/")[-1]
    expect("its pages", [monitor_status(server, path) for path in ("/", "/jsz", "/varz", "/connz", secret + "/jsz")], [404] * 4 + [200])
    for words in (["instances"], ["events"], ["health", "kith-nats/0"], ["service", "kith-nats"], ["check", "kith-nats"]):
        expect_not_in("the path in %s" % words, secret, peer.kith("-o", "json", *words))
    expect("the file's mode", peer.kith("exec", "kith-nats", "--", "stat", "-c", "%a", "monitor.conf").strip(), "600")
    present = peer.kith("service", "kith-nats", "--file")
    former = re.sub(r'.*include "monitor.conf"\n|  monitor.conf:.*\n(    .*\n)*', "", present).replace("/${messages.password}", "")
    expect_not_in("the former file has no path", "monitor", former)
    done = kith_as(peer, None, "apply", "-", text=former)
    expect(done.stdout, done.returncode, 0)
    wait("it is replaced", lambda: peer.kith("service", "kith-nats", "--file") == present, 120)


def the_sockets_of_haproxy_are_its_own(cluster):
    peer = cluster.peers[0]
    spec = {"service": "meshed", "run": SLEEPS, "ports": {"http": "auto"}, "mesh": "http", "place": ON_H1}
    expect("applied", kith_as(peer, None, "apply", "-", text=json.dumps(spec)).returncode, 0)

    def sockets():
        modes = {path: os.stat(path).st_mode for path in glob.glob(os.path.join(peer.data, "mesh/**/*.sock"), recursive=True)}
        return modes if len(modes) >= 2 else None

    found = wait("HAProxy", sockets, 90)
    expect("sockets that other users may write to", [path for path, mode in found.items() if mode & stat.S_IWOTH], [])


def main():
    with Cluster(2, net=NET) as cluster:
        provide_haproxy(cluster.folder)
        if CAN_MOUNT:
            cluster.peers[0] = BusHost(cluster, 1)
        cluster.peers[0].start("--tag", "role=first", "--check-scripts")
        cluster.peers[1].start()
        cluster.wait_alive(60)
        set_up(cluster)
        return story(*on(cluster, failures_are_shown_without_output_and_urls, a_reader_gets_the_output_at_any_host,
                         the_cookie_alone_is_no_session, the_monitor_of_the_bus_is_below_a_secret_path,
                         the_sockets_of_haproxy_are_its_own))


if __name__ == "__main__":
    finish(main)
