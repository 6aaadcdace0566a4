#!/usr/bin/python3
"""The message bus on one host: a client of NATS as people have it, npm's nats, makes a stream, fills it and empties it. mosquitto's
clients and npm's nats.ws speak with each other by its other doors. Then it grows."""
import glob
import json
import os
import pathlib
import re
import shlex
import signal
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support/labs"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../bench"))
from addresses import loopback_net  # noqa: E402
from bench_messages import cached, start_redis  # noqa: E402
from cluster import ROOT, Cluster, Failed, expect, expect_in, expect_not_in, finish, on, story, wait  # noqa: E402
from drivers.nats import Nats, with_program  # noqa: E402
from fetch import fetched, from_npm  # noqa: E402

NET = loopback_net()
PLAIN_NET = loopback_net()


def it_runs_on_one_host(cluster):
    """With Debian's program, which is unpacked here."""
    peer = cluster.peers[0]
    wait("the service", lambda: any(s["name"] == "kith-nats" for s in peer.ask("services")), 60)
    text = with_program(peer.kith("service", "kith-nats", "--file"), cluster.folder)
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


def a_cache_is_shared(_cluster):
    """libkith's cache with Debian's redis: answers come from this process, and another's change is seen."""
    with Cluster(1, net=loopback_net()) as own:  # the cache needs a majority of the voters
        own.start().wait_alive(60)
        start_redis(own)
        here, there, seen = cached("get", os.path.join(own.peers[0].data, "lookup"), "cache")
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
    """While the bus grows a queue has a subject that nobody is to use: `kith bus send` does not take it for the queue's own."""
    peer = cluster.peers[0]
    peer.kith("stream", "new", "PARKED", "kith-grow.PARKED")
    done = cluster.kith("send", "PARKED", "too late", addr=peer.socket, check=False)
    expect("refused", (done.returncode, "while the message bus grows" in done.stderr), (1, True))
    peer.kith("stream", "rm", "PARKED")


def begun(cluster, *words, **how):
    return subprocess.Popen([cluster.program("kith"), "-a", cluster.peers[0].socket, *words], text=True,
                            env={**os.environ, "KITH_DIR": cluster.operator}, **how)


def says(cluster, status, text, *words):
    done = cluster.kith(*words, addr=cluster.peers[0].socket, check=False, timeout=150)
    if done.returncode != status or text not in done.stderr:
        raise Failed("kith %s ends with %d and says %r, not %r" % (" ".join(words), done.returncode, done.stderr, text))


def mistakes_are_named(cluster):
    """A queue that exists keeps its limits, ids of delayed messages count by queue, and what is refused says why."""
    kith = cluster.peers[0].kith
    kith("queue", "new", "small", "--limit", "2")
    kith("queue", "new", "small", "--tries", "9")
    says(cluster, 1, "its --limit cannot be changed", "queue", "new", "small", "--limit", "5")
    says(cluster, 1, "its priorities cannot be changed", "queue", "new", "small", "--priorities")
    says(cluster, 1, "is already the name of a queue", "stream", "new", "small")
    says(cluster, 1, "overlaps with the subjects of KITH-LATER", "queue", "new", "later")
    says(cluster, 2, "not #", "stream", "new", "Y", "y.#")
    says(cluster, 0, "only the first 1 delays of --backoff", "queue", "new", "other", "--tries", "3", "--backoff", "1s,2s,3s")
    for queue in ("small", "other"):
        kith("send", queue, "for " + queue, "--id", "order-8", "--after", "1s")
    for queue in ("small", "other"):
        expect("delayed", kith("receive", queue, "--ack", "--count", "1", "--timeout", "60s", timeout=90), "for %s\n" % queue)
    with begun(cluster, "send", "small", "--lines", stdin=subprocess.PIPE, stderr=subprocess.PIPE, encoding="utf-8") as sender:
        expect_in("a full queue", "the first 2 lines were accepted", sender.communicate("\ufeffa\r\nb\r\nc\r\n", timeout=60)[1])
    lines = kith("receive", "small", "-o", "json").splitlines()
    expect("as an editor saves them", [json.loads(line)["payload"] for line in lines], ["a", "b"])
    says(cluster, 1, "7 of the messages did not arrive", "receive", "small", "--count", "9", "--timeout", "2s")
    says(cluster, 0, "", "receive", "small", "--follow", "--timeout", "1s")
    for queue in ("small", "other"):
        kith("queue", "rm", queue)


def a_retry_stops_at_a_full_queue(cluster):
    """What it has brought back is dead no more."""
    peer = cluster.peers[0]
    peer.kith("queue", "new", "narrow", "--limit", "3", "--tries", "1", "--deadline", "500ms")
    for n in range(3):
        peer.kith("send", "narrow", "old %d" % n)
    server = peer.kith("messages", cluster.folder, "--force").split("--server ")[1].split()[0]
    seed, authority = (pathlib.Path(cluster.folder, name).read_text().strip() for name in ("messages.nk", "messages-ca.pem"))
    with Nats(server, seed, authority) as nats:
        def all_die():
            nats.publish("$JS.API.CONSUMER.MSG.NEXT.narrow.workers", b'{"batch": 3, "no_wait": true}', nats.inbox + ".work")
            queue = peer.ask("queue", "narrow")
            return (queue["dead"], queue["waiting"], queue["taken"]) == (3, 0, 0)

        wait("three dead letters", all_die, 60, 0.3)
    for n in range(2):
        peer.kith("send", "narrow", "new %d" % n)
    says(cluster, 1, "1 were requeued", "queue", "retry", "narrow")
    expect("still dead", peer.ask("queue", "narrow")["dead"], 2)
    peer.kith("queue", "rm", "narrow")


def workers_share_a_queue(cluster):
    """Of two workers one gets each message."""
    peer, jobs = cluster.peers[0], ["job %d" % n for n in range(40)]
    peer.kith("queue", "new", "shared")
    words = ["receive", "shared", "--ack", "--count", str(len(jobs) // 2), "--timeout", "60s"]
    workers = [begun(cluster, *words, stdout=subprocess.PIPE) for _ in range(2)]
    begun(cluster, "send", "shared", "--lines", stdin=subprocess.PIPE).communicate("\n".join(jobs), timeout=60)
    expect("each once", sorted(line for worker in workers for line in worker.communicate(timeout=90)[0].splitlines()), sorted(jobs))
    peer.kith("queue", "rm", "shared")


def ports_of(peer):
    listening = subprocess.run(["ss", "-Hltun", "src", peer.addr], capture_output=True, text=True, check=True).stdout
    return {int(line.split()[4].rsplit(":", 1)[1]) for line in listening.splitlines()}


def others_pay_nothing(cluster):
    """A cluster without `messages:`, which has run for as long, has no service, process or port for it, and no library of NATS."""
    peer = cluster.plain
    expect("services", peer.ask("services"), [])
    children = subprocess.run(["ps", "-o", "args=", "--ppid", str(peer.pid)], capture_output=True, text=True, check=False)
    expect("processes", children.stdout, "")
    expect("ports", ports_of(peer), cluster.plain_ports)
    expect("the bus has some", ports_of(cluster.peers[0]) > ports_of(peer), True)
    with open("/proc/%d/maps" % peer.pid, encoding="utf-8") as f:
        expect_not_in("libraries", "libnats", f.read())


def interrupt(cluster, copy, ending, how):
    """A growth, once its folder has a file that ends so. What it has said."""
    with begun(cluster, "messages", "grow", copy, stderr=subprocess.PIPE) as grow:
        wait("a file " + ending, lambda: glob.glob(os.path.join(copy, "*" + ending)), 150, 0.002)
        grow.send_signal(signal.SIGSTOP)
        says(cluster, 1, "is running in", "messages", "grow", copy)
        grow.send_signal(how)
        grow.send_signal(signal.SIGCONT)
        return grow.communicate(timeout=60)[1]


def grow_with_interruptions(cluster, copy):
    """Everybody is told of the folder, no other one is taken, and a stream that is in the way holds up no other."""
    expect_in("when it is told to end", "run the same command again", interrupt(cluster, copy, ".snapshot", signal.SIGTERM))
    for words in (["messages", "grow", copy + "2"], ["send", "mail", "x"], ["send", "mail.x", "x"], ["queue", "new", "fresh"]):
        says(cluster, 1, "kith bus grow %s (on" % os.path.realpath(copy), *words)
    says(cluster, 0, "is growing", "messages")
    interrupt(cluster, copy, ".restored", signal.SIGKILL)
    says(cluster, 1, "another directory", "messages", "grow", copy + "2")
    away = sorted(os.path.basename(path).split(".")[0] for path in glob.glob(os.path.join(copy, "*.snapshot")))
    with wait("a connection", lambda: operator(cluster), 30) as client:
        name = next(name for name in ("mail", "alarms", "DEAD") if name in away and name not in client.stream("STREAM.NAMES")["streams"])
        client.stream("STREAM.CREATE." + name, name=name, subjects=["in.the.way"])
        client.request("in.the.way", b"new")
        says(cluster, 1, name + " was recreated", "messages", "grow", copy)
        expect("all others are back", sorted(os.listdir(copy)), sorted([name + ".json", name + ".snapshot", "growth.id"]))
    cluster.peers[0].kith("stream", "rm", name)
    cluster.peers[0].kith("messages", "grow", copy, timeout=150)


def operator(cluster):
    server = cluster.peers[0].kith("messages", cluster.folder, "--force").split("--server ")[1].split()[0].split(",")[0]
    seed, authority = (pathlib.Path(cluster.folder, name).read_text("ascii").strip() for name in ("messages.nk", "messages-ca.pem"))
    return Nats(server, seed, authority, timeout=150)


def one_server_becomes_three(cluster):
    """`kith bus grow`: every message and what was done with it is there afterwards, also without the first host."""
    first, second, third = cluster.peers
    first.kith("queue", "new", "mail")
    for n in range(4):
        first.kith("send", "mail", "letter %d" % n)
    expect("one is done", first.kith("receive", "mail", "--ack", "--count", "1"), "letter 0\n")
    second.start("--messages")
    third.start("--messages")
    cluster.wait_alive(60)
    copy = os.path.join(cluster.folder, "copy")
    expect_in("with MQTT open", "MQTT is enabled", cluster.kith("messages", "grow", copy, addr=first.socket, check=False).stderr)
    path = os.path.join(cluster.folder, "closed.yaml")
    with open(path, "w", encoding="utf-8") as f:
        f.write(re.sub(r" mqtt \{.*?\n +\}|, mqtt: 8883", "", first.kith("service", "kith-nats", "--file"), flags=re.DOTALL))
    first.kith("apply", path, "--wait", "--timeout", "60s", timeout=90)
    first.kith("queue", "new", "alarms")
    first.kith("send", "alarms", "wake up", "--after", "3s")
    with open(os.path.join(cluster.folder, "followed"), "w+", encoding="utf-8") as out:
        first.kith("stream", "new", "NEWS")
        with begun(cluster, "receive", "NEWS", "--follow", "--count", "1", "--timeout", "5m", stdout=out) as follower:
            grow_with_interruptions(cluster, copy)
            first.kith("send", "NEWS", "it has grown")
            follower.wait(60)
        out.seek(0)
        expect("who followed a stream", out.read(), "it has grown\n")
    expect("what was to come later", first.kith("receive", "alarms", "--ack", "--count", "1", "--timeout", "60s", timeout=90), "wake up\n")
    expect("what is left of the copy", os.listdir(copy), [])
    first.kill_host()
    expect("the others", second.kith("receive", "mail", "--ack", "--count", "3", "--timeout", "60s", timeout=90),
           "letter 1\nletter 2\nletter 3\n")


def main():
    with Cluster(3, net=NET) as cluster, Cluster(1, net=PLAIN_NET) as plain:
        cluster.plain = plain.start().peers[0]
        plain.wait_alive(60)
        cluster.plain_ports = ports_of(cluster.plain)
        conf = os.path.join(cluster.folder, "kithd.yaml")
        with open(conf, "w", encoding="utf-8") as f:
            f.write("messages: [mqtt, websocket]\n")
        cluster.peers[0].start("--config", conf)
        return story(*on(cluster, it_runs_on_one_host, a_worker_takes_all_jobs, devices_and_browsers_speak,
                         mistakes_are_named, a_retry_stops_at_a_full_queue, workers_share_a_queue, others_pay_nothing,
                         nothing_is_sent_to_what_is_being_saved, one_server_becomes_three, a_cache_is_shared))


if __name__ == "__main__":
    finish(main)
