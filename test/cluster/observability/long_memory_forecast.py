#!/usr/bin/python3
"""A service or container that will reach its memory limit gets an alert and a lower score in time. Page cache causes neither."""
import json
import os
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import Peer, Skipped, expect, expect_in, finish, story, wait  # noqa: E402
from copy_lab import CopyCluster  # noqa: E402

# Each grows by 1 MiB a second. The leak stops just short of the limit, so that a slow machine has time to ask.
GROW = """
import sys, time
kept, began = [], time.monotonic()
with open("file", "wb", buffering=0) as file:
    for n in range(176):
        (kept.append if sys.argv[1] == "heap" else file.write)(b"x" * (1 << 20))
        time.sleep(max(0, began + n - time.monotonic()))
time.sleep(3600)
"""
LIMITED = {"limits": {"memory": "192MiB"}}


def warned(peer: Peer) -> list[str]:
    return sorted(a["subject"] for a in peer.ask("alerts") if a["rule"] == "memory-full-soon")


def deploy_leaky_container(cluster: CopyCluster) -> None:
    app = {"image": cluster.image, "command": ["/usr/bin/python3", "-c", GROW, "heap"], "working_dir": "/tmp", "network_mode": "host",
           "volumes": ["/usr:/usr:ro"], "init": True, "mem_limit": "192m"}
    path = Path(cluster.folder, "compose.yaml")
    path.write_text(json.dumps({"name": "shop", "services": {"app": app}}))
    cluster.run("deploy", "-f", str(path))


def a_leak_is_announced() -> None:
    with CopyCluster(2) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        peer, path = cluster.peers[0], Path(cluster.folder, "services.yaml")
        services = [{"service": name, "run": {"exec": ["/usr/bin/python3", "-c", GROW, place]}, "resources": resources}
                    for name, place, resources in (("leaky", "heap", LIMITED), ("writer", "file", LIMITED), ("free", "heap", {}))]
        path.write_text("\n---\n".join(map(json.dumps, services)))
        peer.kith("apply", str(path))
        first = wait("a start", lambda: [i for i in peer.ask("instances", "leaky") if i.get("pid") or "cannot limit" in i["reason"]], 60)[0]
        if "cannot limit" in first["reason"]:
            raise Skipped(first["reason"])
        deploy_leaky_container(cluster)
        for asked in cluster.peers:
            wait("two alerts", lambda: len(warned(asked)) >= 2, 240, 2)
            expect("the alerts", warned(asked), ["leaky/0", "shop-app/0"])
            scores = [asked.ask("health", name)["score"] for name in ("leaky", "shop-app", "writer", "free")]
            expect("the scores", scores, [80, 80, 100, 100])
            expect_in("the reason", "will reach its memory limit", asked.kith("health", "leaky", check=False).stdout)
        expect("the process", peer.ask("instances", "leaky")[0]["pid"], first["pid"])
        peer.kith("plot", "leaky/0", "memory_held", "--since", "7d")
        peer.kith("restart", "leaky/0")
        wait("the end of the alert", lambda: "leaky/0" not in warned(peer), 60, 1)
        expect("the score after a restart", peer.ask("health", "leaky")["score"], 100)
        peer.kith("stop", "--all")


if __name__ == "__main__":
    finish(lambda: story(a_leak_is_announced))
