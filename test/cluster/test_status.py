#!/usr/bin/python3
"""`kith status`, `kith doctor`, `kith kv` and the codes of errors, on three hosts."""
import base64
import json
import os
import pathlib
import socket
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support/labs"))
from addresses import loopback_net  # noqa: E402
from api_client import kith_as, owner_token, request  # noqa: E402
from cluster import Cluster, expect, expect_in, finish, on, story, wait  # noqa: E402
from web import get  # noqa: E402

NET = loopback_net()
SERVICES = """service: web
run: {exec: [sleep, "1000"]}
min_up: 100ms
---
service: nightly
run: {exec: ["true"]}
job: manual
"""
BROKEN = 'service: broken\nrun: {exec: ["false"]}\n'


def kith(cluster, *words, given=b"", addr=True):
    first = ["-a", cluster.peers[0].socket] if addr else []
    return subprocess.run([cluster.program("kith"), *first, "--dir", cluster.operator, *words], input=given, capture_output=True,
                          timeout=60, check=False)


def findings(cluster, *words, **options):
    """{check: what has failed}. The exit status has to agree."""
    done = kith(cluster, "-o", "json", *words, **options)
    said = json.loads(done.stdout)
    failed = {}
    for one in said["checks"]:
        failed.setdefault(one["check"], [])
        if one["result"] == "failed":
            failed[one["check"]].append(one["text"] + " " + one["advice"])
    expect("the exit status", (done.returncode, said["ok"]), (1, False) if any(failed.values()) else (0, True))
    return {check: "\n".join(texts) for check, texts in failed.items()}


def code(cluster, *words, **options):
    lines = kith(cluster, "-o", "json", *words, **options).stderr.splitlines()
    return next(json.loads(line)["code"] for line in lines if line.startswith(b'{"error"'))


def doctor(cluster, text):
    path = pathlib.Path(cluster.folder, "kithd.yaml")
    path.write_text(text)
    return findings(cluster, "doctor", str(path), addr=False)


def a_healthy_cluster_has_no_problems(cluster):
    """Neither a job that waits nor a stopped service is one."""
    expect("applied", kith(cluster, "apply", "-", "--wait", given=SERVICES.encode()).returncode, 0)
    wait("three voters", lambda: b"3 of 3 voters" in kith(cluster, "status").stdout, 60)
    for words in (["start", "web"], ["stop", "web", "--wait"]):
        kith(cluster, *words)
        found = findings(cluster, "status")
        expect("the problems", [found[check] for check in ("hosts", "quorum", "services")], ["", "", ""])


def a_crashing_service_is_named(cluster):
    """With the command that explains it."""
    kith(cluster, "apply", "-", given=BROKEN.encode())
    wait("the problem", lambda: "`kith why broken`" in findings(cluster, "status")["services"], 30)
    kith(cluster, "rm", "broken", "--wait")


def the_http_route_reports_the_same(cluster):
    """That includes failing registrations. A limited token gets only what it may see."""
    peer = cluster.peers[0]
    for name in ("ours", "theirs"):
        body = json.dumps({"Name": name, "Check": {"TTL": "1h", "Status": "critical"}}).encode()
        expect("registered", request(peer, "PUT", "/v1/agent/service/register", owner_token(peer), body).status, 200)
    kith(cluster, "role", "apply", "-", given=b"{role: team, rules: [{may: see, on: 'service:ours'}, {may: see, on: 'agent:*'}]}")
    limited = peer.kith("token", "create", "team", "--role", "team").strip()
    wait("the token", lambda: request(peer, "GET", "/api/v1/whoami", limited).status == 200, 30)
    for token, subjects in ((None, ["ours", "theirs"]), (limited, ["ours"])):
        texts = request(peer, "GET", "/api/v1/status", token).text, kith_as(peer, token, "status", "-o", "json").stdout
        route, command = ([c for c in json.loads(text)["checks"] if c["result"] != "skipped"] for text in texts)
        expect("the route's findings", route, command)
        expect("what is reported", sorted(c["subject"] for c in route if c["result"] != "ok" and c["check"] != "receivers"), subjects)


def keys_are_those_of_the_http_api(cluster):
    """Any bytes survive, and an empty value differs from a missing key."""
    binary = bytes(range(256)) * 2048
    expect("put", [kith(cluster, "kv", "put", *words, given=binary).returncode
                   for words in (["app/text", "Grüße"], ["app/binary", "-"], ["empty", ""])], [0, 0, 0])
    expect("by HTTP", base64.b64decode(get(cluster.peers[0], "/v1/kv/app/text")[0][0]["Value"]).decode(), "Grüße")
    expect("the bytes", kith(cluster, "kv", "get", "app/binary").stdout == binary, True)
    expect("as JSON", json.loads(kith(cluster, "kv", "get", "app/binary", "-o", "json").stdout)["value"], None)
    expect("an empty value", json.loads(kith(cluster, "kv", "get", "empty", "-o", "json").stdout)["value"], "")
    expect("too much", code(cluster, "kv", "put", "big", "-", given=binary + b"x"), "rejected")
    expect("rm", kith(cluster, "kv", "rm", "app/binary").returncode, 0)
    expect("a prefix", kith(cluster, "kv", "ls", "app/").stdout, b"app/text\n")
    expect("all", sorted(kith(cluster, "kv", "ls").stdout.split()), [b"app/text", b"empty"])
    expect("a missing key", code(cluster, "kv", "get", "app/binary"), "not_found")


def errors_have_codes(cluster):
    """The host's own, and those of the command line."""
    expect("the codes", [code(cluster, *words, given=b"cuont: 1") for words in (["service", "show", "none"], ["scale"], ["apply", "-"])],
           ["not_found", "usage", "invalid_file"])
    # The timeout also bounds the request itself, which waits for the disk.
    expect("a wait that is too short", code(cluster, "apply", "-", "--wait", "--timeout", "5s", given=BROKEN.encode()), "wait_timeout")
    kith(cluster, "rm", "broken", "--wait")
    good = SERVICES.partition("---")[0].replace("web", "updated")
    expect("applied", kith(cluster, "apply", "-", "--wait", given=good.encode()).returncode, 0)
    expect("a bad version", code(cluster, "apply", "-", "--wait", given=good.replace("sleep", "/missing").encode()), "rolled_back")
    kith(cluster, "rm", "updated", "--wait")


def the_doctor_checks_a_new_host(cluster):
    """A port that is in use fails, and so does a data directory that cannot exist."""
    config = "data: %s/new/host\nbind: %s.9\n" % (cluster.folder, NET)
    expect("free ports", doctor(cluster, config)["ports"], "")
    with socket.create_server((NET + ".9", 5485)):
        said = doctor(cluster, config)["ports"]
    expect(said, ("5485" in said, "5484" in said), (True, False))
    said = doctor(cluster, "data: /dev/null/kith\nbind: %s.9\n" % NET)["disk"]
    expect_in(said, "Not a directory", said)


def the_doctor_checks_versions(cluster):
    """Old programs and lego 5 are named. Versions compare as numbers."""
    programs = pathlib.Path(cluster.folder, "programs")
    programs.mkdir()
    for name, text in {"haproxy": "HA-Proxy version 2.2.9-2+deb11u6 2023/12/23", "nft": "nftables v0.9.8 (E.D.S.)",
                       "lego": "lego version 5.0.1 linux/amd64", "skopeo": "skopeo version 1.13.3"}.items():
        (programs / name).write_text("#!/bin/sh\necho '%s'\n" % text)
        (programs / name).chmod(0o755)
    said = subprocess.run([cluster.program("kith"), "-a", cluster.peers[0].socket, "doctor"], capture_output=True, text=True, timeout=120,
                          env={**os.environ, "PATH": "%s:%s" % (programs, os.environ["PATH"])}, check=False).stdout
    for finding in ("haproxy 2.2.9 is too old", "nft 0.9.8 is too old", "lego 5.0.1 is too new"):
        expect_in("the findings", finding, said)
    expect(said, "skopeo" in said, False)


def a_restarting_host_is_not_called_dead(cluster):
    peer = cluster.peers[2]
    peer.process.terminate()
    peer.wait_end(30)
    try:
        wait("the finding", lambda: b"h3 is restarting" in kith(cluster, "status").stdout, 30)
        expect("failures", findings(cluster, "status")["hosts"], "")
    finally:
        peer.start()
        cluster.wait_alive(60)


def lost_hosts_are_found(cluster):
    """By both commands. The second one costs the quorum."""
    config = "data: %s\n" % cluster.peers[0].data
    expect("reachable hosts", doctor(cluster, config)["peers"], "")
    expect("a daemon at a named socket", findings(cluster, "doctor")["peers"], "")
    cluster.peers[2].kill_host()
    wait("the dead host", lambda: "kith host rm h3" in findings(cluster, "status")["hosts"], 30)
    expect("the quorum", findings(cluster, "status")["quorum"], "")
    said = doctor(cluster, config)["peers"]
    expect(said, ("port 5488 of h3" in said, "h2" in said), (True, False))
    cluster.peers[1].kill_host()
    wait("the lost quorum", lambda: "only 1 of 3" in findings(cluster, "status")["quorum"], 30)


def main():
    with Cluster(3, net=NET) as cluster:
        cluster.start().wait_alive(60)
        return story(*on(cluster, a_healthy_cluster_has_no_problems, a_crashing_service_is_named, keys_are_those_of_the_http_api,
                         the_http_route_reports_the_same,
                         errors_have_codes, the_doctor_checks_a_new_host,
                         the_doctor_checks_versions, a_restarting_host_is_not_called_dead, lost_hosts_are_found))


if __name__ == "__main__":
    finish(main)
