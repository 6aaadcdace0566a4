"""What it costs to store a million lines, beside Docker's json-file driver; a scrape of many instances; a step of load."""
import argparse
import functools
import os
import pathlib
import subprocess
import time
from typing import Callable

import bench_scale_step
import bench_scrape
import images
import procfs
from bench_rows import Rows
from cluster import wait
from drivers.docker_engine import DockerEngine
from networked import NetworkedCluster

PARTS = ("lines", "scrape", "step")
LINES = 1_000_000
ROUNDS = 5
CPU_MAX = 0.5
DRAIN_S = 1  # for what is still in a pipe when the program has finished
CASE = "1,000,000 lines"
PROGRAM = 'awk "BEGIN { for (i = 0; i < %d; i++) { printf \\"%%099d\\n\\", i; fflush() } }"' % LINES  # one write for each line
# Both keep all 100 MB.
PROJECT = """name: printer
services:
  app:
    image: ${IMAGE}
    entrypoint: [/bin/sh, /shared/print]
    stop_signal: SIGKILL
    volumes: ["%s:/shared"]
    logging: {driver: json-file, options: {max-size: 1g}}
"""


def busy_seconds() -> float:
    """Of the whole machine."""
    user, nice, system, _idle, _iowait, irq, softirq = map(int, pathlib.Path("/proc/stat").read_text().split()[1:8])
    return (user + nice + system + irq + softirq) / os.sysconf("SC_CLK_TCK")


def measure(shared: pathlib.Path, pids: Callable[[], list[int]], command: list[str], env: dict[str, str]) -> list[float]:
    """The CPU seconds of the engine and of the machine, the duration, and the lines lost. `command` prints the logs."""
    wait("the container", (shared / "ready").exists, 120)
    time.sleep(DRAIN_S)
    engine = pids()
    before = sum(map(procfs.cpu_seconds, engine)), busy_seconds(), time.monotonic()
    (shared / "go").write_text("\n")
    wait("the last line", (shared / "done").exists, 300)
    took = time.monotonic() - before[2]
    time.sleep(DRAIN_S)
    used = [sum(map(procfs.cpu_seconds, engine)) - before[0], busy_seconds() - before[1]]
    stored = set(subprocess.run(command, env=env, capture_output=True, check=True).stdout.split())
    for name in ("ready", "done"):
        (shared / name).unlink()
    return [*used, took, sum(b"%099d" % i not in stored for i in range(LINES))]


def lines(rows: Rows, rounds: int) -> None:
    with NetworkedCluster(1) as cluster, DockerEngine(cluster.folder, cluster.outside) as docker:
        rows.peer = docker.version()
        peer, shared, project = cluster.peers[0], pathlib.Path(cluster.folder, "shared"), pathlib.Path(cluster.folder, "compose.yaml")
        shared.mkdir()
        os.mkfifo(shared / "go")
        project.write_text(PROJECT % shared)
        pathlib.Path(cluster.folder, "image.tar").write_bytes(images.layer({}))
        docker.run("docker", "import", os.path.join(cluster.folder, "image.tar"), "probe")
        docker.env["IMAGE"] = "probe"
        env = {**os.environ, "IMAGE": cluster.probe_image()}
        kith = [cluster.program("kith"), "-a", peer.socket]
        compose = functools.partial(docker.run, docker.compose, "-f", str(project))
        cluster.start().wait_alive(60)
        (shared / "print").write_text("touch /shared/ready; read _ </shared/go; %s; touch /shared/done; exec sleep 1000" % PROGRAM)
        for number in range(rounds):
            stack = "printer%d" % number  # so that no earlier output is found
            subprocess.run([*kith, "deploy", "-p", stack, "-f", str(project)], env=env, capture_output=True, check=True)
            ours = measure(shared, lambda: [peer.pid, *peer.runners()], [*kith, "logs", stack + "-app", "--all"], env)
            peer.kith("down", stack)
            compose("up", "-d")
            theirs = measure(shared, docker.pids, ["docker", "logs", "printer-app-1"], docker.env)
            compose("down")
            for row, mine, other in zip((rows.row(CASE, "CPU of the engine", "s", CPU_MAX, versus=True),
                                         rows.row(CASE, "CPU of the machine, with the program", "s", versus=True),
                                         rows.row(CASE, "the program's duration", "s", versus=True),
                                         rows.row(CASE, "lines lost", "", 0, versus=True, own=True)), ours, theirs):
                row.kith_values.append(mine)
                row.peer_values.append(other)


def logs(options: argparse.Namespace) -> Rows:
    rows = Rows(options.name)
    if "lines" in options.rows:
        images.need()
        lines(rows, options.rounds or ROUNDS)
    if "scrape" in options.rows:
        bench_scrape.run(rows)
    if "step" in options.rows:
        bench_scale_step.scale_step(rows)
    return rows
