#!/usr/bin/python3
"""Roles, tokens and services that release 0.2.0 stored, with keys that need more permissions now.

It needs a build of that release in $KITH_BUILD_0_2_0. `scripts/soak upgrade` provides it.
"""
import json
import os
import signal
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "../../../scripts/lib"), os.path.join(HERE, "two_teams")]
sys.path.insert(0, os.path.join(HERE, "../../support/labs"))
from cluster import Skipped, expect, expect_in, finish, story, wait  # noqa: E402
from networked import NetworkedCluster, run_in  # noqa: E402
from proxied import provide_haproxy  # noqa: E402
from teams import INGRESS, serve  # noqa: E402

ROLES = 'role: a\nrules: [{may: run, on: "service:a-*"}]\n---\nrole: b\nrules: [{may: run, on: "service:b-*"}]\n'
SHOP = {"service": "b-shop", **serve("PAGE-OF-B"), "ingress": {"host": "shop.example"}}
COPY = {"service": "a-copy", **serve("PAGE-OF-A"), "ingress": {"host": "Shop.example"}}
WORKER = {"service": "a-worker", **serve("WORKER"), "needs": ["b-shop"], "priority": 10, "place": {"near": ["b-shop"]}}


def stored_services_keep_working():
    """They keep their processes and their ingress name; scale and restart work; an apply has to drop the key."""
    release = os.environ.get("KITH_BUILD_0_2_0")
    if not release:
        raise Skipped("$KITH_BUILD_0_2_0 is not set")
    with NetworkedCluster(1) as cluster:
        provide_haproxy(cluster.folder)
        peer, tokens = cluster.peers[0], {}
        flags = "--ingress", "%s:%d" % (peer.addr, INGRESS)

        def kith(who, *words, text="", status=0):
            env = {**os.environ, "KITH_DIR": cluster.operator, **({"KITH_TOKEN": tokens[who]} if who else {})}
            done = subprocess.run([cluster.program("kith"), "-a", peer.socket, *words], input=text, env=env, capture_output=True,
                                  text=True, timeout=120, check=False)
            expect("kith %s: %s" % (" ".join(words), done.stderr), done.returncode, status)
            return done.stdout + done.stderr

        def apply(who, document, status=0):
            return kith(who, "apply", "-", text=json.dumps(document), status=status)

        def answers(page):
            fetch = "busybox", "wget", "-qO-", "--header", "Host: shop.example", "http://%s:%d/" % (peer.addr, INGRESS)
            wait("the name to answer " + page, lambda: run_in(cluster.host(peer), *fetch).strip() == page, 60)

        def pids():
            return [[i["pid"] for i in cluster.instances(d["service"])] for d in (SHOP, COPY, WORKER)]

        def sharing():
            return sorted(a["subject"] for a in peer.ask("alerts") if a["rule"] == "shared-user")

        current, cluster.build = cluster.build, release
        cluster.start(*flags).wait_alive(60)
        kith(None, "role", "apply", "-", text=ROLES)
        tokens.update({team: kith(None, "token", "create", team, "--role", team).split()[0] for team in "ab"})
        for who, document in (("b", SHOP), ("a", COPY), ("a", WORKER)):
            apply(who, document)
        cluster.wait_healthy(120)
        answers("PAGE-OF-A")
        before, cluster.build = pids(), current
        peer.signal(signal.SIGTERM)
        peer.wait_end(60)
        peer.start(*flags)
        cluster.wait_alive(60)
        cluster.wait_healthy(120)
        expect("the processes", pids(), before)
        expect_in("the loser is named", "shop.example belongs to another service", kith("b", "why", "b-shop"))
        wait("the alerts", lambda: sharing() == ["a-copy", "a-worker", "b-shop"], 120)
        apply("b", SHOP)
        apply("a", COPY)
        wait("two alerts to end", lambda: sharing() == ["a-worker"], 120)
        kith("a", "scale", "a-worker", "2", "--wait", "--timeout", "90s")
        kith("a", "restart", "a-worker")
        answers("PAGE-OF-A")
        expect_in("the refusal", "priority", apply("a", {**WORKER, "place": {}}, status=1))
        apply("a", {**WORKER, "place": {}, "priority": 0})
        kith("a", "rm", "a-copy")
        answers("PAGE-OF-B")


finish(lambda: story(stored_services_keep_working))
