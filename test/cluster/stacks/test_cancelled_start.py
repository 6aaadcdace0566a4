#!/usr/bin/python3
"""A start that kithd has cancelled never runs the program: a database that is killed while it initialises may not start again."""
import contextlib
import os
import re
import shutil
import signal
import sys
from pathlib import Path

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, path) for path in ("../../../scripts/lib", "../../support/labs")]
import images  # noqa: E402
from addresses import loopback_net  # noqa: E402
from cluster import Cluster, expect, finish, on, story, wait  # noqa: E402

NET = loopback_net()
REGISTRY = NET + ".200:5000"
SLOW_RUNC = """#!/bin/sh
for _ in $(seq 600); do
    [ -e {gate} ] || break
    echo waiting >{gate}
    sleep 0.1
done
exec {runc} "$@"
"""


@contextlib.contextmanager
def paused(pid):
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


def read_status(pid, field):
    return re.search(rf"^{field}:\s+(\S+)", Path(f"/proc/{pid}/status").read_text(), re.M)[1]


def begin_fetch(cluster, name):
    """Returns the pid of its kith-run. The registry must be paused."""
    peer = cluster.peers[0]
    others = set(peer.runners())
    file = Path(cluster.directory, name + ".yaml")
    file.write_text(f'service: {name}\nrun: {{image: "{REGISTRY}/{name}:1", exec: [sleep, "1000"]}}\n')
    peer.kith("apply", str(file))
    wait("the fetch", lambda: any("fetching" in instance["reason"] for instance in peer.ask("instances", name)), 60)
    [runner] = set(peer.runners()) - others
    return runner


def cancel(cluster, name, runner):
    cluster.peers[0].kith("stop", name)
    wait("the signal", lambda: int(read_status(runner, "ShdPnd"), 16) >> (signal.SIGRTMIN - 1) & 1, 30, 0.01)


def expect_never_started(cluster, name):
    [instance] = wait("the stop", lambda: [i for i in cluster.peers[0].ask("instances", name) if i["state"] == "stopped"], 30)
    expect("the reason", instance["reason"], "was stopped before its process had started")


def cancelled_as_the_fetch_ends(cluster):
    """kith-run finds the end of the fetch and the signal at the same time."""
    with contextlib.ExitStack() as stack:
        with paused(cluster.registry.process.pid):
            runner = begin_fetch(cluster, "fetched")
            stack.enter_context(paused(runner))
        fetcher = int(Path(f"/proc/{runner}/task/{runner}/children").read_text())
        wait("the end of kith-image", lambda: read_status(fetcher, "State") == "Z", 60)
        cancel(cluster, "fetched", runner)
    expect_never_started(cluster, "fetched")


def cancelled_while_the_container_is_created(cluster):
    """kith-run reads no signals while it waits for runc."""
    with paused(cluster.registry.process.pid):
        runner = begin_fetch(cluster, "created")
        cluster.gate.touch()
    wait("runc", cluster.gate.read_text, 60)
    cancel(cluster, "created", runner)
    cluster.gate.unlink()
    expect_never_started(cluster, "created")


def main():
    images.need()
    with Cluster(1, net=NET) as cluster:
        directory = Path(cluster.directory)
        cluster.gate = directory / "gate"
        (directory / "bin").mkdir()
        (directory / "bin/runc").write_text(SLOW_RUNC.format(gate=cluster.gate, runc=shutil.which("runc")))
        (directory / "bin/runc").chmod(0o755)
        os.environ["PATH"] = f"{directory}/bin:{os.environ['PATH']}"
        cluster.registry = images.Registry(cluster.directory, REGISTRY)
        for name in ("fetched", "created"):
            images.write_image(str(directory / "layout"), name, [images.layer({"name": name})], {"Env": ["PATH=/bin"]})
            cluster.registry.push(str(directory / "layout"), name, name + ":1")
        cluster.start()
        cluster.wait_alive(60)
        return story(*on(cluster, cancelled_as_the_fetch_ends, cancelled_while_the_container_is_created))


finish(main)
