#!/usr/bin/python3
"""The message bus on one host: a client of NATS as people have it, npm's nats, makes a stream, fills it and empties it. mosquitto's
clients and npm's nats.ws speak with each other by its other doors. Then it grows."""
import json
import os
import re
import shlex
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
from bench_messages import cached, start_redis  # noqa: E402
from cluster import ROOT, Cluster, expect, finish, on, story, wait  # noqa: E402
from fetch import fetched, from_npm  # noqa: E402

NET = "127.8.43"


def it_runs_on_one_host(cluster):
    """With Debian's program, which is unpacked here."""
    peer = cluster.peers[0]
    wait("the service", lambda: any(s["name"] == "kith-nats" for s in peer.ask("services")), 60)
    text = peer.kith("service", "kith-nats", "--file").replace("[nats-server,", "[%s," % fetched(["nats-server"], "usr/sbin/nats-server"))
    path = os.path.join(cluster.folder, "bus.yaml")
    with open(path, "w", encoding="utf-8") as f:
        f.write(text)
    peer.kith("apply", path, "--wait", "--timeout", "60s", timeout=90)


def a_worker_takes_all_jobs(cluster):
    """npm's nats makes a stream, fills it and empties it."""
    peer = cluster.peers[0]
    modules = from_npm("npm-nats", "nats")
    server = peer.kith("messages", cluster.folder).split("--server ")[1].split()[0]
    done = subprocess.run(["node", os.path.join(ROOT, "test", "clients", "bus.js"), server, cluster.folder], capture_output=True, text=True,
                          check=False, timeout=120, env={**os.environ, "NODE_PATH": os.path.join(modules, "node_modules")})
    expect("its errors", done.stderr, "")
    expect("what it took", json.loads(done.stdout), {"taken": 100, "first": "job 0", "last": "job 99"})


def a_cache_is_shared(cluster):
    """libkith's cache with Debian's redis: answers come from this process, and another's change is seen."""
    start_redis(cluster)
    here, there, seen = cached("get", os.path.join(cluster.peers[0].data, "lookup"), "cache")
    expect("quicker here", here < there, True)
    expect("changes are seen", 0 < seen < 100000, True)


METER = """
service: meter
count: 0
run: {exec: [/bin/true]}
messages: {publish: [orders.new], subscribe: [prices.>]}
"""


class Mosquitto:
    """Debian's mosquitto_pub and mosquitto_sub, as a device that does the part of the service `meter`."""

    def __init__(self, cluster, folder):
        said = cluster.peers[0].kith("messages", folder, "meter", "--force")
        self.example = shlex.split(next(line for line in said.splitlines() if line.startswith("mosquitto_sub")).split("-P")[0])[1:]
        self.authority = os.path.join(folder, "messages-ca.pem")
        with open(os.path.join(folder, "messages-password"), encoding="utf-8") as f:
            self.password = f.read()
        program = fetched(["mosquitto-clients", "libmosquitto1", "libcjson1"], "usr/bin/mosquitto_pub")
        self.folder = os.path.dirname(program)
        self.env = {**os.environ, "LD_LIBRARY_PATH": os.path.join(self.folder, "../lib/x86_64-linux-gnu")}

    def start(self, program, *words, password=None):
        return subprocess.Popen([os.path.join(self.folder, program), *self.example, "-P", password or self.password, "--cafile",
                                 self.authority, *words], env=self.env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def run(self, program, *words, password=None):
        process = self.start(program, *words, password=password)
        said = process.communicate(timeout=30)[0]
        return process.returncode, said


def devices_and_browsers_speak(cluster):
    """By MQTT a device publishes what a client of NATS by WebSocket hears, and the other way round; nobody without the password."""
    peer, folder = cluster.peers[0], os.path.join(cluster.folder, "meter")
    os.makedirs(folder)
    path = os.path.join(folder, "meter.yaml")
    with open(path, "w", encoding="utf-8") as f:
        f.write(METER)
    peer.kith("apply", path)
    device = Mosquitto(cluster, folder)
    wait("it is let in", lambda: device.run("mosquitto_pub", "-t", "orders/new", "-q", "1", "-m", "first")[0] == 0, 30)
    expect("nobody else", device.run("mosquitto_pub", "-t", "orders/new", "-m", "x", password="wrong")[0] != 0, True)
    hears = device.start("mosquitto_sub", "-t", "prices/#", "-q", "1", "-C", "1", "-W", "30", "-v")
    modules = from_npm("npm-nats-ws", "nats.ws", "ws")
    browser = subprocess.Popen(["node", os.path.join(ROOT, "test", "clients", "websocket.js"), peer.ask("messages")["websocket"][0],
                                cluster.folder], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                               env={**os.environ, "NODE_PATH": os.path.join(modules, "node_modules")})
    expect("by WebSocket", browser.stdout.readline(), "ready\n")
    device.run("mosquitto_pub", "-t", "secrets/all", "-m", "forbidden")
    device.run("mosquitto_pub", "-t", "orders/new", "-q", "1", "-m", "1 tea")
    expect("from the device", browser.communicate(timeout=30)[0], "orders.new 1 tea\n")
    expect("to the device", hears.communicate(timeout=40)[0], "prices/tea 3\n")


def nothing_is_sent_to_what_is_being_saved(cluster):
    """While the bus grows a queue has a subject that nobody is to use: `kith send` does not take it for the queue's own."""
    peer = cluster.peers[0]
    peer.kith("stream", "new", "PARKED", "kith-grow.PARKED")
    done = cluster.kith("send", "PARKED", "too late", addr=peer.socket, check=False)
    expect("refused", (done.returncode, "while the message bus grows" in done.stderr), (1, True))
    peer.kith("stream", "rm", "PARKED")


def one_server_becomes_three(cluster):
    """`kith messages grow`: every message and what was done with it is there afterwards, also without the first host."""
    first, second, third = cluster.peers
    first.kith("queue", "new", "mail")
    for n in range(4):
        first.kith("send", "mail", "letter %d" % n)
    expect("one is done", first.kith("receive", "mail", "--ack", "--count", "1"), "letter 0\n")
    second.start("--messages")
    third.start("--messages")
    cluster.wait_alive(60)
    copy = os.path.join(cluster.folder, "copy")
    expect("with MQTT open", "MQTT is open" in cluster.kith("messages", "grow", copy, addr=first.socket, check=False).stderr, True)
    path = os.path.join(cluster.folder, "closed.yaml")
    with open(path, "w", encoding="utf-8") as f:
        f.write(re.sub(r" mqtt \{.*?\n +\}|, mqtt: 8883", "", first.kith("service", "kith-nats", "--file"), flags=re.DOTALL))
    first.kith("apply", path, "--wait", "--timeout", "60s", timeout=90)
    first.kith("queue", "new", "alarms")
    first.kith("send", "alarms", "wake up", "--after", "3s")
    first.kith("messages", "grow", copy, timeout=150)
    expect("what was to come later", first.kith("receive", "alarms", "--ack", "--count", "1", "--timeout", "60s", timeout=90), "wake up\n")
    expect("what is left of the copy", os.listdir(copy), [])
    first.kill_host()
    expect("the others", second.kith("receive", "mail", "--ack", "--count", "3", "--timeout", "60s", timeout=90),
           "letter 1\nletter 2\nletter 3\n")


def main():
    with Cluster(3, net=NET) as cluster:
        conf = os.path.join(cluster.folder, "kithd.yaml")
        with open(conf, "w", encoding="utf-8") as f:
            f.write("messages: [mqtt, websocket]\n")
        cluster.peers[0].start("--config", conf)
        return story(*on(cluster, it_runs_on_one_host, a_worker_takes_all_jobs, devices_and_browsers_speak, a_cache_is_shared,
                         nothing_is_sent_to_what_is_being_saved, one_server_becomes_three))


if __name__ == "__main__":
    finish(main)
