#!/usr/bin/python3
"""People elsewhere: operators and applications with keys of their own, what they may, following, leaving, stopping."""
import json
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
from cluster import Cluster, Failed, story, wait  # noqa: E402

TICKER = """
service: ticker
run: {exec: [/bin/sh, -c, "while :; do echo tick; sleep 0.2; done"]}
"""


def must(what, condition):
    if not condition:
        raise Failed(what)


def key_of(cluster, kind, name):
    """The folder of a person's own key, made from a token of that kind."""
    token = os.path.join(cluster.folder, name + ".token")
    folder = os.path.join(cluster.folder, name)
    cluster.kith("token", "new", "--dir", cluster.operator, "--kind", kind, "--out", token)
    cluster.kith("key", "new", token, "--dir", folder, "--name", name)
    return folder


def kith(cluster, peer, folder, *words):
    """The finished process of kith over TCP with the key in that folder."""
    return cluster.kith("--dir", folder, *words, addr=peer.addr, check=False)


def write(cluster, text):
    path = os.path.join(cluster.folder, "services.yaml")
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    return path


def keys_decide_what_is_allowed():
    """An operator with a key of her own changes things from elsewhere; an application's key reads; all are named."""
    with Cluster(2) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        ada, shop = key_of(cluster, "operator", "ada"), key_of(cluster, "client", "shop")
        path = write(cluster, TICKER)
        applied = kith(cluster, cluster.peers[1], ada, "apply", path, "--wait")
        must("ada may not apply: " + applied.stderr, applied.returncode == 0)
        commands = wait("the command on the other host", lambda: cluster.peers[0].ask("commands"), 30)
        wait("its service", lambda: cluster.peers[0].ask("services"), 30)
        must("the author is not ada: %s" % commands, "ada" in commands[0]["author"])
        read = kith(cluster, cluster.peers[0], shop, "services", "-o", "json")
        must("shop may not read: " + read.stderr, read.returncode == 0 and json.loads(read.stdout)[0]["name"] == "ticker")
        for words in (("apply", path), ("stop", "ticker"), ("stop", "--all"), ("leave",), ("logs", "ticker"),
                      ("forget", "h2"), ("join", "127.0.0.1")):
            refused = kith(cluster, cluster.peers[0], shop, *words)
            must("shop may %s: %s" % (words, refused.stdout), refused.returncode == 1 and "client may not" in refused.stderr)
        for _ in range(10):  # an admitted key is not slowed down
            must("ada is not let in again", kith(cluster, cluster.peers[0], ada, "info", "--timeout", "2s").returncode == 0)


def files_as_they_lie_in_a_folder():
    """A folder of files is applied as one; diff says what that would change; what runs can be had as a file again."""
    with Cluster(1) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        peer, folder = cluster.peers[0], os.path.join(cluster.folder, "services")
        os.mkdir(folder)
        for name, count in (("one", 1), ("two", 2)):
            with open(os.path.join(folder, name + ".yaml"), "w", encoding="utf-8") as file:
                file.write("service: %s\ncount: %d\nrun: {exec: [/bin/sleep, '1000']}\nenv: {NOTE: 'a: b'}\n" % (name, count))
        must("they are not new", [s["change"] for s in peer.ask("diff", folder)] == ["new", "new"])
        peer.kith("apply", folder, "--wait")
        must("something is left to change", peer.kith("diff", folder) == "one: nothing changes\ntwo: nothing changes\n")
        peer.kith("scale", "two", "3")
        changed = peer.kith("diff", folder)
        must("the count is not in the difference: " + changed, "- count: 3\n+ count: 2\n" in changed)
        again = os.path.join(cluster.folder, "again.yaml")
        with open(again, "w", encoding="utf-8") as file:
            file.write(peer.kith("service", "one", "--file"))
        must("it is another service", "unchanged one" in peer.kith("apply", again))
        twice = peer.kith("apply", folder, again, check=False)
        must("a service twice is taken: " + twice.stdout, twice.returncode == 1 and "one is in" in twice.stderr)
        far = peer.kith("apply", write(cluster, "service: far\nrun: {exec: [/bin/true]}\nplace: {require: {site: moon}}\n"), check=False)
        must("nobody says that no host can take it: " + far.stderr, far.returncode == 0 and "no host has the tags" in far.stderr)
        near = peer.kith("service", "tow", check=False)
        must("nothing is suggested: " + near.stderr, "did you mean two?" in near.stderr)


def followers_hear_what_comes():
    """events --follow and logs --follow go on as more comes."""
    with Cluster(1) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        peer = cluster.peers[0]
        peer.kith("apply", write(cluster, TICKER), "--wait")
        command = [cluster.program("kith"), "-a", peer.socket]
        with subprocess.Popen(command + ["logs", "ticker", "--follow"], stdout=subprocess.PIPE, text=True) as logs:
            try:
                for _ in range(5):
                    must("no tick in the log", logs.stdout.readline() == "tick\n")
            finally:
                logs.kill()
        with subprocess.Popen(command + ["-o", "json", "events", "--follow"], stdout=subprocess.PIPE, text=True) as events:
            try:
                peer.kith("stop", "ticker")
                must("no event that it stopped", any(json.loads(line)["what"] == "instance-stopped" for line in events.stdout))
            finally:
                events.kill()


MANY = """
service: many
count: 2
run: {exec: [/bin/sh, -c, "for n in 1 2 3; do echo line $n of ${slot}; done; exec sleep 1000"]}
---
service: ends
run: {exec: [/bin/sh, -c, "echo begins; exit 3"]}
restart: {backoff: [200ms]}
---
service: never
run: {exec: [/nothing/there]}
"""


def logs_of_a_service_are_those_of_all_its_instances():
    """kith logs NAME: of several instances all, of one that keeps ending what it printed, by lines and by time."""
    with Cluster(2) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        peer = cluster.peers[0]
        peer.kith("apply", write(cluster, MANY))
        lines = ["line %d of %d" % (line, slot) for slot in (0, 1) for line in (1, 2, 3)]

        def told(*words):
            return sorted(line.split(" | ")[-1] for line in peer.kith("logs", "many", *words).splitlines())

        wait("all lines of both", lambda: told() == sorted(lines), 60)
        must("the last line of each: %s" % told("-n", "1"), told("-n", "1") == [lines[2], lines[5]])
        must("those of the last hour: %s" % told("--since", "1h"), told("--since", "1h") == sorted(lines))
        command = [cluster.program("kith"), "-a", peer.socket, "logs", "never"]
        wait("why it has not started", lambda: "cannot run /nothing/there" in subprocess.run(command, capture_output=True, text=True, check=False).stderr, 60)
        wait("what ends and ends", lambda: peer.kith("logs", "ends").count("begins") > 2, 60)
        outputs = {peer.kith("logs", "ends", "-n", "2") for _ in range(150)}  # it keeps printing between the requests
        must("two lines of it: %s" % outputs, outputs == {"begins\nbegins\n"})
        command = [cluster.program("kith"), "-a", peer.socket, "logs", "many", "-f", "-n", "1"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as logs:
            try:
                peer.kith("scale", "many", "3")
                must("nothing of the new instance", any("line 3 of 2" in line for line in logs.stdout))
            finally:
                logs.kill()


def leaving_and_stopping():
    """kith leave ends when the daemon has, and names the data that stay; stop --all over TCP ends when every daemon has."""
    with Cluster(3) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        last = cluster.peers[2]
        path = os.path.join(cluster.folder, "keeper.yaml")
        with open(path, "w", encoding="utf-8") as f:
            f.write("service: keeper\ncount: 3\nrun: {exec: [sleep, 7655]}\ndata: state\n")
            f.write("---\nservice: cache\ncount: 3\nrun: {exec: [sleep, 7655]}\nenv: {DIR: '${data}'}\ndata: cache\n")
        last.kith("apply", path, "--wait", timeout=60)
        wait("the data of all", lambda: len([d for d in last.ask("data", "keeper") if d["current"]]) == 3, 30)
        wait("the caches", lambda: len([d for d in last.ask("data", "cache") if d["current"]]) == 3, 30)
        left = cluster.kith("leave", addr=last.socket, timeout=60, check=False)
        must("leave: " + left.stderr, left.returncode == 0 and "are on h3, and the slot waits for that host" in left.stderr)
        must("a cache does not wait: " + left.stderr, "cache/" not in left.stderr)
        last.wait_end(10)
        wait("h3 has left", lambda: "left" in [m["state"] for m in cluster.peers[0].ask("members", "--all")], 30)
        stopped = cluster.kith("stop", "--all", addr=cluster.peers[0].addr, timeout=90, check=False)
        must("stop --all: " + stopped.stderr, stopped.returncode == 0 and "every daemon has exited" in stopped.stderr)
        for peer in cluster.peers[:2]:
            peer.wait_end(10)
        gone = cluster.kith("members", addr=cluster.peers[0].socket, check=False)
        must("who answers there? " + gone.stdout, gone.returncode == 1 and "kithd is running there" in gone.stderr)


def forgotten_and_revoked():
    """A dead member is forgotten, and its key is not admitted again."""
    with Cluster(3) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        first, lost = cluster.peers[0], cluster.peers[2]
        lost.kill()
        wait("h3 is dead", lambda: "dead" in [m["state"] for m in first.ask("members")], 60)
        first.kith("forget", lost.name, "--revoke")
        wait("h3 is not listed", lambda: lost.name not in [m["name"] for m in first.ask("members")], 30)
        lost.start()

        def refused():
            with open(first.log, encoding="utf-8") as one, open(cluster.peers[1].log, encoding="utf-8") as other:
                return "revoked" in one.read() + other.read()

        wait("the revoked key is named in a log", refused, 30)
        must("h3 is back", lost.name not in [m["name"] for m in first.ask("members")])


if __name__ == "__main__":
    sys.exit(story(keys_decide_what_is_allowed, files_as_they_lie_in_a_folder, followers_hear_what_comes, logs_of_a_service_are_those_of_all_its_instances,
                   leaving_and_stopping, forgotten_and_revoked))
