#!/usr/bin/python3
"""People lose their access with every file that they had: by a revocation, and by the recovery of the operator's directory."""
import json
import os
import pathlib
import shutil
import subprocess
import sys
from unittest import mock

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
from cluster import Cluster, eventually, expect, expect_in, finish, on, story, wait  # noqa: E402

SERVICE = "service: %s\ncount: every\nsecrets: {PW: password}\nrun: {exec: [sh, -c, 'echo $PW; exec sleep 1000']}\n"


def path(cluster, name, text=None):
    file = pathlib.Path(cluster.folder, name)
    if text:
        file.write_text(text)
    return str(file)


def run_as(peer, person, *words, check=True):
    return peer.cluster.kith("--dir", path(peer.cluster, person), *words, addr=peer.addr, check=check)


def add_person(peer, name):
    peer.cluster.kith("token", "new", "--kind", "operator", "--out", path(peer.cluster, name + ".join"))
    create_key(peer.cluster, name, name + ".join")
    wait(name + " to be admitted", lambda: run_as(peer, name, "whoami"), 60)


def create_key(cluster, name, token):
    cluster.kith("key", "new", path(cluster, token), "--name", name, "--dir", path(cluster, name))


def create_token(peer, person, name):
    return wait("a token", lambda: run_as(peer, person, "token", "create", name, "--role", "admin"), 60).strip()


def expect_refused(cluster, person, reason):
    eventually(person + " to be refused", cluster.running(), lambda p: reason in run_as(p, person, "whoami", check=False).stderr, True)


def expect_names(cluster, noun, names):
    eventually("the valid %ss" % noun, cluster.running(), lambda p: {item["name"] for item in p.ask(noun, "ls")}, names, 90)


def pids(peer):
    return {i["node_name"]: i["pid"] for i in peer.ask("instances", "before") if i["state"] == "running"}


def revocation(cluster):
    """A revocation ends a key, its subscription, its tokens and theirs, and join tokens. Other people keep their access."""
    first, second, away, _ = cluster.peers
    away.kill()
    cluster.wait_alive(90)
    for name in ("ada", "bob"):
        add_person(first, name)
    cluster.kith("token", "new", "--kind", "operator", "--out", path(cluster, "unused.join"))
    create_token(first, "bob", "of-bob")
    with mock.patch.dict(os.environ, KITH_TOKEN=create_token(first, "ada", "of-ada")):
        create_token(first, "nobody", "of-a-token")
    expect_names(cluster, "key", {"ada", "bob"})
    with subprocess.Popen([cluster.program("kith"), "--dir", path(cluster, "ada"), "-a", first.addr, "subscribe", "talk",
                           "--timeout", "300s"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as listener:
        try:
            wait("the subscription", lambda: first.ask("publish", "talk", "before")["local"], 60)
            response = first.kith("key", "revoke", "ada")
            expect_in("the response", "of-a-token", response)
            expect_in("the response", "Unreachable hosts accept them", response)
            expect("the subscribers", first.ask("publish", "talk", "after")["local"], 0)
        finally:
            listener.kill()
    expect_names(cluster, "key", {"bob"})
    expect_names(cluster, "token", {"of-bob"})
    expect_refused(cluster, "ada", "this key was revoked")
    for token in ("ada", "unused"):
        create_key(cluster, token + "-again", token + ".join")
        expect_refused(cluster, token + "-again", "before a key was revoked")
    wait("the operator's key, which was never used", lambda: run_as(second, "operator", "whoami"), 60)
    expect_in("a repetition", "already", first.kith("key", "revoke", "ada"))
    expect_in("a typing error", "no key has", first.kith("key", "revoke", "adda", check=False).stderr)


def host_that_was_away(cluster):
    """What the person obtains from a host that has missed the revocation ends once that host catches up. It cannot rotate alone."""
    first, second, away, _ = cluster.peers
    valid = {key["name"] for key in second.ask("key", "ls")}
    first.kill()
    second.kill()
    away.start()
    for person in ("ada", "unused-again"):
        create_token(away, person, "late")
    keys = pathlib.Path(cluster.operator, "cluster.keys")
    before = keys.read_text()
    wait("a rotation to be refused", lambda: "no majority" in away.kith("cluster", "rotate", "--timeout", "3s", check=False).stderr, 90)
    expect("the operator's keys are unchanged", keys.read_text() == before, True)
    first.start()
    second.start()
    expect_names(cluster, "key", valid)
    expect_names(cluster, "token", {"of-bob"})
    cluster.wait_alive(90)


def recover(cluster, context, *addresses):
    cluster.kith("context", "create", context, *addresses)
    return cluster.kith("--context", context, "cluster", "recover", "--name", "eve", "--timeout", "25s", check=False, timeout=120)


def recovery(cluster):
    """Root on two of three hosts replaces the directory. The third follows, and no service restarts."""
    first, second, away, _ = cluster.peers
    wait("the secret", lambda: first.kith("secret", "set", "password", path(cluster, "password", "swordfish")), 60)
    first.kith("apply", path(cluster, "service.yaml", SERVICE % "before"))
    before = wait("an instance on each host", lambda: len(found := pids(first)) == 3 and found, 90)
    wait("a key to be refused", lambda: "may not" in run_as(first, "bob", "cluster", "recover", check=False).stderr, 60)
    shutil.move(cluster.operator, path(cluster, "lost"))
    away.kill()
    expect_in("a minority", "only 1 of 3", recover(cluster, "one", first.socket, first.data + "/./kithd.sock").stderr)
    done = recover(cluster, "two", first.socket, second.socket)
    expect("the recovery: " + done.stderr, done.returncode, 0)
    cluster.operator = path(cluster, "operator/contexts/two")
    eventually("two hosts to switch", [first, second], lambda p: p.ask("cluster", "keys")["behind"], [away.name], 90)
    away.start()
    for peer in cluster.running():
        wait("the new key", lambda peer=peer: cluster.kith("whoami", addr=peer.addr), 90)
    expect_names(cluster, "key", {"eve"})
    expect_names(cluster, "token", set())
    expect("the lost key", run_as(first, "lost", "whoami", "--timeout", "1s", check=False).returncode, 1)
    expect_in("the lost directory", "another copy", first.kith("cluster", "rotate", "--dir", path(cluster, "lost"), check=False).stderr)
    eventually("the same processes", cluster.running(), pids, before, 90)


def administration_continues(cluster):
    """The new directory rotates the keys and adds a host, which opens an earlier secret."""
    first, new = cluster.peers[0], cluster.peers[3]
    first.kith("token", "create", "ci", "--role", "viewer")
    wait("a rotation", lambda: first.kith("cluster", "rotate", "--timeout", "25s"), 90)
    eventually("all hosts to switch", cluster.running(), lambda p: [p.ask("cluster", "keys")[k] for k in ("rotations", "behind")], [2, []])
    new.start()
    cluster.wait_alive(90)
    wait("the secret on four hosts", lambda: first.kith("logs", "before").count("swordfish") >= 4, 90)
    expect_names(cluster, "token", {"ci"})
    expect("the new key", json.loads(wait("it", lambda: cluster.kith("-o", "json", "whoami", addr=new.addr), 60))["name"], "eve")


def main():
    with Cluster(4) as cluster:
        for peer in cluster.peers[:3]:
            peer.start()
        cluster.wait_alive(60)
        eventually("three voters", cluster.running(), lambda p: sum(m["votes"] for m in p.ask("members")), 3, 90)
        return story(*on(cluster, revocation, host_that_was_away, recovery, administration_continues))


if __name__ == "__main__":
    finish(main)
