"""How long a start takes: of a container whose image is there, beside `runc create` and `runc start` alone, and of a process.

Each time is from before kith-run is started until it says that the service's program runs. What runc is given alone is the same
configuration, but for the first process, on a copy of the image's files.
"""
import argparse
import json
import os
import shutil
import signal
import subprocess
import time
from typing import Any

import images
from bench_rows import Rows
from cluster import Cluster, Failed

ROUNDS = 30
CONTAINER_MAX = 1.5
PROCESS_MAX = 2

SERVICES = """
service: box
run: {image: "oci:%s:web", exec: [sleep, "1000"]}
---
service: process
run: {exec: [sleep, "1000"]}
"""


def spawn(argv: list[str], actions: list[tuple[Any, ...]]) -> int:
    return os.posix_spawn(argv[0], argv, os.environ, file_actions=actions, setsigmask=[])


def end(pid: int) -> None:
    """kith-run hands TERM on, and ends with its service."""
    os.kill(pid, signal.SIGTERM)
    os.waitpid(pid, 0)


def start_ms(program: str, folder: str, intent: bytes) -> float:
    """One start by kith-run, of what another instance was started from."""
    os.makedirs(folder, exist_ok=True)
    with open(os.path.join(folder, "intent"), "wb") as f:
        f.write(intent)
    told, tell = os.pipe()
    null = os.open(os.devnull, os.O_RDWR)
    begin = time.monotonic()
    pid = spawn([program, folder], [(os.POSIX_SPAWN_DUP2, null, 4), (os.POSIX_SPAWN_DUP2, tell, 3)] if tell != 4 else
                [(os.POSIX_SPAWN_DUP2, tell, 3), (os.POSIX_SPAWN_DUP2, null, 4)])
    os.close(tell)
    said = os.read(told, 600)
    took = 1000 * (time.monotonic() - begin)
    os.close(told)
    os.close(null)
    if not said.startswith(b"+"):
        raise Failed("kith-run says: %r" % said)
    end(pid)
    return took


def make_bundle(data: str, instance: str, directory: str) -> None:
    """What kith-run had runc make, without kith-init."""
    with open(os.path.join(data, "boxes", instance, "config.json"), encoding="utf-8") as f:
        config = json.load(f)
    image = next(n for n in os.listdir(os.path.join(data, "images")) if n.startswith("sha256-"))
    root = os.path.join(directory, "root")
    os.makedirs(directory)
    subprocess.run(["umoci", "raw", "unpack", "--image", os.path.join(data, "images", image, "layout:image"), root], check=True)
    config["process"]["args"] = ["/bin/sleep", "1000"]
    config["root"]["path"] = root
    config["mounts"] = [m for m in config["mounts"] if m["destination"] != "/dev/kith-init"]
    config["linux"]["cgroupsPath"] = "kith-instances/bench-runc"
    with open(os.path.join(directory, "config.json"), "w", encoding="utf-8") as f:
        json.dump(config, f)


def runc_ms(folder: str) -> float:
    runc = shutil.which("runc") or "runc"
    call = [runc, "--root", os.path.join(folder, "state")]
    null = os.open(os.devnull, os.O_RDWR)
    actions: list[tuple[Any, ...]] = [(os.POSIX_SPAWN_DUP2, null, fd) for fd in range(3)]
    begin = time.monotonic()
    for words in (["create", "--bundle", folder, "bench-runc"], ["start", "bench-runc"]):
        _, status = os.waitpid(spawn(call + words, actions), 0)
        if status:
            raise Failed("runc %s: status %d" % (words[0], status))
    took = 1000 * (time.monotonic() - begin)
    os.close(null)
    subprocess.run([*call, "delete", "--force", "bench-runc"], check=True, capture_output=True)
    return took


def spawn_ms() -> float:
    """A process alone, until its program has taken its place."""
    begin = time.monotonic()
    pid = spawn([shutil.which("sleep") or "/bin/sleep", "1000"], [])
    took = 1000 * (time.monotonic() - begin)
    end(pid)
    return took


def containers(options: argparse.Namespace) -> Rows:
    images.need()
    rows = Rows(options.name)
    with Cluster(1, net="127.0.1") as cluster:
        layout = os.path.join(cluster.folder, "layout")
        images.write_image(layout, "web", [images.layer({"tmp": None})], {"Env": ["PATH=/bin"]})
        cluster.start()
        cluster.wait_alive(60)
        path = os.path.join(cluster.folder, "services.yaml")
        with open(path, "w", encoding="utf-8") as f:
            f.write(SERVICES % layout)
        peer = cluster.peers[0]
        peer.kith("apply", path)
        cluster.wait_healthy(60)
        intents, ids = {}, {}
        for name in ("box", "process"):
            ids[name] = peer.ask("instances", name)[0]["id"]
            with open(os.path.join(peer.data, "run", ids[name], "intent"), "rb") as f:
                intents[name] = f.read()
        bundle = os.path.join(cluster.folder, "bundle")
        make_bundle(peer.data, ids["box"], bundle)
        program = cluster.program("kith-run")
        boxes = rows.row("a container, image present", "start", "ms", CONTAINER_MAX, versus="runc create + start")
        processes = rows.row("a process", "start", "ms", PROCESS_MAX, versus="posix_spawn")
        for n in range(options.rounds or ROUNDS):
            boxes.kith_values.append(start_ms(program, os.path.join(peer.data, "run", "bench-box%d" % n), intents["box"]))
            boxes.peer_values.append(runc_ms(bundle))
        for n in range(options.rounds or ROUNDS):  # by themselves: the kernel goes on clearing up after containers
            processes.kith_values.append(start_ms(program, os.path.join(peer.data, "run", "bench-process%d" % n), intents["process"]))
            processes.peer_values.append(spawn_ms())
        rows.add("a container, image present", "load average of the machine", "", os.getloadavg()[0])
    return rows
