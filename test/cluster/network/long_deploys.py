#!/usr/bin/python3
"""Fifty deploys, some overlapping and some broken, and rollbacks, under slow requests and WebSockets."""
import contextlib
import json
import os
import pathlib
import random
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import expect, finish, story, wait  # noqa: E402
from ingress_lab import IngressLab, Repeated  # noqa: E402
from networked import socket_in  # noqa: E402

DEPLOYS = 50
SEED = int(os.environ.get("KITH_SEED", "1"))
NAMES = {"plain": "plain", "boxed": "boxed-web"}  # of the sites, and their services


def deploy(lab, version):
    """The same application as a plain process, and in a Compose project on a private network."""
    lab.apply(lab.plain_service("plain", version))
    libraries = ["%s:%s:ro" % (path, path) for path in ("/usr", "/lib", "/lib64", lab.application) if os.path.exists(path)]
    web = {"image": lab.probe_image(), "entrypoint": ["/usr/bin/python3", "-S", str(lab.application), "0.0.0.0", "8000"], "expose": [8000],
           "environment": {"VERSION": version}, "volumes": libraries, "stop_signal": "SIGTERM", "stop_grace_period": "30s",
           "deploy": {"replicas": 2},
           "x-kith": {"ingress": "boxed.example", "rollback": "20s", "check": {"tcp": "p8000", "every": "200ms", "timeout": "10s"}}}
    path = pathlib.Path(lab.folder, "compose.yaml")
    path.write_text(json.dumps({"name": "boxed", "services": {"web": web}}), encoding="utf-8")
    lab.peers[0].kith("deploy", "--detach", "-f", str(path), timeout=120)


def websocket(lab, address, name):
    """A session of five seconds, which is idle most of the time."""
    with socket_in(lab.outside, seconds=60) as s:
        try:
            s.connect((address, 80))
            s.sendall(b"GET / HTTP/1.1\r\nHost: %s.example\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
                      b"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n" % name.encode())
            head = s.recv(1000)
            time.sleep(5)
            s.sendall(b"\x81\x00")
            return "echo" if head.startswith(b"HTTP/1.1 101") and s.recv(10) == b"\x81\x00" else "!%r" % head[:20]
        except OSError as e:
            return "!%r" % e


def settle(lab):
    wait("the rollouts", lambda: all(lab.peers[0].ask("rollout", service)["settled"] for service in NAMES.values()), 180, 0.5)


def change(lab, draw, number):
    kind = draw.choices(["good", "exits", "hangs", "rollback"], [6, 1, 1, 1])[0] if number > 3 else "good"
    if kind == "rollback":
        for service in NAMES.values():
            lab.peers[0].kith("rollback", service, check=False)
    else:
        deploy(lab, "%s-%d" % (kind, number))
    if draw.random() < 0.2:
        settle(lab)
    else:
        time.sleep(draw.uniform(0, 3))  # the next one meets this one at any step


def no_request_fails():
    """Every request and every WebSocket session through three ingress hosts succeeds."""
    with IngressLab() as lab:
        lab.start().wait_alive(60)
        deploy(lab, "good-0")
        sites = [(peer.addr, name) for peer in lab.peers for name in NAMES]
        wait("the sites", lambda: all(lab.fetch(*site) == "good-0" for site in sites), 120)
        draw = random.Random(SEED)
        with contextlib.ExitStack() as stack:
            loops = [(site, stack.enter_context(Repeated(call, 0.05))) for site in sites for call in (
                lambda s=site: lab.fetch(*s), lambda s=site: lab.fetch(*s, "/slow"), lambda s=site: websocket(lab, *s))]
            for number in range(1, DEPLOYS):
                change(lab, draw, number)
            deploy(lab, "last")
            settle(lab)
        results = [(site, result) for site, loop in loops for result in loop.results]
        print("  %d requests and sessions saw %d versions" % (len(results), len({r for _, r in results}) - 1))
        expect("failures with seed %d" % SEED, [one for one in results if one[1].startswith("!")], [])
        for service in NAMES.values():  # a failure then shows which version was rolled back, and why
            print("  %s: %s" % (service, lab.peers[0].ask("rollout", service)["versions"][:5]))
        expect("the last version", {lab.fetch(*site) for site in sites}, {"last"})


if __name__ == "__main__":
    finish(lambda: story(no_request_fails))
