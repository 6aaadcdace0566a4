#!/usr/bin/python3
"""A batch goes on when the daemon that took it is killed, and what it did can be explained, renamed, undone and removed."""
import glob
import json
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
from cluster import Cluster, eventually, expect, on, story, wait  # noqa: E402

DB = """
service: %s
run: {exec: [/bin/sh, -c, 'echo %s >> "$0/starts"; exec sleep 600', "${data}"]}
min_up: 100ms
stop: {after: off}
"""
BATCH = """
batch: release
commands:
  - {scale: api, count: 2, after: [api]}
  - name: api
    after: [db]
    apply: {service: api, run: {exec: [sleep, "600"]}, needs: [db], min_up: 100ms, stop: {after: off}}
  - {name: db, apply: db.yaml}
"""


def write(cluster, name, text):
    path = os.path.join(cluster.folder, name)
    with open(path, "w") as f:
        f.write(text)
    return path


def counts(peer):
    return {s["name"]: s["count"] for s in peer.ask("services")}


def folders(cluster):
    return glob.glob(os.path.join(cluster.folder, "**", "starts"), recursive=True)


def a_batch_is_all_or_nothing(cluster):
    first, last = cluster.peers[0], cluster.peers[-1]
    write(cluster, "db.yaml", DB % ("db", "one"))
    bad = first.kith("batch", write(cluster, "bad.yaml", BATCH + "  - {stop: nobody}\n"), check=False)
    expect("a batch with a mistake", (bad.returncode, "nothing was done" in bad.stderr, counts(first)), (1, True, {}))
    batch = first.ask("batch", write(cluster, "batch.yaml", BATCH), "--ack", "all")["command"]
    first.kill()
    first.start()
    wait("the batch to be done", lambda: last.ask("commands", batch)["state"] == "done", 120)
    expect("what it made", counts(last), {"api": 2, "db": 1})


def a_version_is_expected_once(cluster):
    peer = cluster.peers[-1]
    version = peer.ask("service", "api")["version"]
    scale = json.loads(peer.kith("-o", "json", "scale", "api", "1", "--expect", version, "--timeout", "60s", timeout=70))
    late = peer.kith("scale", "api", "3", "--expect", version, "--timeout", "60s", check=False, timeout=70)
    expect("the second one", (late.returncode, "was expected" in late.stderr, counts(peer)["api"]), (1, True, 1))
    peer.kith("undo", scale["command"])
    expect("the count after the undo", counts(peer)["api"], 2)
    chains = [e["chain"] for e in peer.ask("blame", "service", "api") if e["kind"] == "undo"]
    expect("what led to the undo", [[link.split()[0] for link in chain] for chain in chains], [["scale", "batch"]])


def data_follow_a_rename_and_go_with_a_purge(cluster):
    peer = cluster.peers[-1]
    peer.kith("rename", "db", "store")
    expect("what api needs", [(r["name"], r["to"]) for r in peer.ask("refs", "api")], [("db", "store")])
    peer.kith("apply", write(cluster, "db.yaml", DB % ("store", "two")), "--wait", "--timeout", "90s", timeout=100)
    wait("both versions to have written into one folder",
         lambda: [open(path).read().split()[-2:] for path in folders(cluster)] == [["one", "two"]], 30)
    peer.kith("rm", "--force", "--purge", "store")
    wait("its data to go", lambda: not folders(cluster), 60)
    eventually("services in the registry", [peer], lambda p: [t["rows"] for t in p.ask("registry") if t["table"] == "service"], [1])


def main():
    with Cluster(3) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        return story(*on(cluster, a_batch_is_all_or_nothing, a_version_is_expected_once, data_follow_a_rename_and_go_with_a_purge))


if __name__ == "__main__":
    sys.exit(main())
