#!/usr/bin/python3
"""`kith restore --drill` of a Compose service with ports, and with a sealed command, environment and secret. Needs root."""
import concurrent.futures
import json
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from backup_lab import Backups  # noqa: E402
from cluster import expect, expect_in, expect_not_in, finish, on, story, wait  # noqa: E402
from networked import NetworkedCluster  # noqa: E402

# The check passes only if the volume has the file that the variable and the secret name.
SERVE = "ln -s /rows/$$WORD-$$(cat /run/secrets/key) /srv/found; exec httpd -f -p 0.0.0.0:80 -h /srv"
FILE = "/rows/open-sesame"


def drill_instances(lab):
    return [i for i in lab.cluster.peers[0].ask("instances") if "-drill-" in i["service"] and i["pid"]]


def is_isolated(lab):
    """False if the scratch container was not running all the time: the drill stops the first one before it restores."""
    cluster, before = lab.cluster, drill_instances(lab)

    def serves():
        return cluster.get(cluster.host(cluster.peers[0]), before[0]["addr"], path="/ok") == "ok"

    if not before or not serves():
        return False
    [scratch], [original] = before, cluster.instances("shop-web")
    for source, target in ((scratch, original["addr"]), (original, scratch["addr"])):
        try:
            answer = cluster.get(cluster.container(source), target, path="/ok", seconds=1)
        except FileNotFoundError:
            return False
        assert answer != "ok", "%s reaches %s" % (source["service"], target)
    return serves() and [i["pid"] for i in drill_instances(lab)] == [scratch["pid"]]


def a_backup_without_the_file_fails(lab):
    """The scratch container listens, but only its host reaches it, and the published port stays with the original."""
    cluster = lab.cluster
    web = {"image": cluster.probe_image(), "entrypoint": ["sh", "-c", SERVE], "environment": {"WORD": "open"}, "secrets": ["key"],
           "ports": ["8080:80"], "volumes": ["rows:/rows"], "stop_signal": "SIGKILL",
           "x-kith": {"min_up": "100ms", "backup": str(lab.target), "ports": {"http": 80}, "check": {"http": "/found", "every": "500ms"}}}
    project = {"services": {"web": web}, "volumes": {"rows": {}}, "secrets": {"key": {"file": lab.write("key", "sesame")}}}
    lab.kith("backups", "init")
    lab.kith("deploy", "-p", "shop", "--detach", "-f", lab.write("compose.yaml", json.dumps(project)))
    wait("the container", lambda: cluster.execute("shop-web", "sh", "-c", "echo -n original >" + FILE) == "", 60)
    cluster.wait_healthy(60)
    lab.await_state("shop-web", "ok")
    cluster.execute("shop-web", "busybox", "mv", FILE, "/rows/other")
    lab.kith("backups", "run", "shop-web")
    cluster.execute("shop-web", "busybox", "mv", "/rows/other", FILE)
    cluster.wait_healthy(60)
    expect_not_in("the variable in the specification", "open", lab.kith("service", "shop-web", "--file"))
    with concurrent.futures.ThreadPoolExecutor() as pool:
        drill = pool.submit(lab.refusal, "has not become healthy on the restored data",
                            "restore", "--drill", "shop-web", "--timeout", "15s")
        wait("a scratch container that runs long enough to be examined", lambda: is_isolated(lab), 60)
        expect("the published port", {cluster.get(cluster.outside, cluster.address(1), 8080, "/found") for _ in range(10)}, {"original"})
        drill.result()


def a_backup_with_the_file_passes(lab):
    """The scratch container gets the sealed values, and its host checks its port. The original keeps running."""
    before = lab.instance("shop-web")["pid"]
    lab.kith("backups", "run", "shop-web")
    lab.kith("restore", "--drill", "shop-web", "--timeout", "60s", "--detach")
    repeated = lab.cluster.peers[0].kith("restore", "--drill", "shop-web", "--timeout", "60s", check=False, timeout=180)
    expect_in("a repeat", "was already doing this", repeated.stderr)
    expect_in(repeated.stderr, "the drill passed", repeated.stdout + repeated.stderr)
    expect("the original's process", lab.instance("shop-web")["pid"], before)
    peer = lab.cluster.peers[0]
    wait("the removal", lambda: [item["name"] for item in peer.ask("services") + peer.ask("volumes")] == ["shop-web", "shop_rows"], 60)


def main():
    with NetworkedCluster(1) as cluster:
        lab = Backups(cluster)
        cluster.start().wait_alive(60)
        return story(*on(lab, a_backup_without_the_file_fails, a_backup_with_the_file_passes))


if __name__ == "__main__":
    finish(main)
