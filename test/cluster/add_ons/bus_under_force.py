#!/usr/bin/python3
"""The message bus under load while it grows, is killed, upgraded, replaced and loses power: scripts/soak messages.

Each host's data lie on an ext4 of its own, in an image file. A copy of that file has what reached the disk, and nothing that the
file system still had in memory: that is the disk after a power cut.

Names of steps as arguments run these alone, on a bus that begins with three servers.
"""
import contextlib
import datetime
import json
import os
import random
import re
import shutil
import signal
import subprocess
import sys
import threading
import time
import urllib.request

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from addresses import loopback_net  # noqa: E402
from cluster import Cluster, Failed, Skipped, expect, expect_in, finish, on, story, wait  # noqa: E402
from drivers.nats import Nats, Refused, is_acknowledgement, monitor_url, server_program, with_program  # noqa: E402

NET = loopback_net()
KILLS = int(os.environ.get("KITH_KILLS", "30"))
DISK_MIB = 400
PAST = 3000  # messages, of which a pipe holds few
EVERY_S = 0.02
AGAIN_S = 0.5  # without an answer for so long another server is tried
SLOW = """
service: slow
count: 2
run: {function: [sh, -c, 'sleep 2; cat']}
functions: {slow.echo: {pure: true}}
"""
ACTING = """
rule: calls
from: deeds
call: heard.calls
---
rule: state
from: deeds
key: who
state: {n: "default(state.n, 0) + 1"}
bucket: deeds
---
rule: window
from: deeds
key: who
window: {gap: 1s}
idle: 1s
set: {n: count()}
to: heard.window
---
rule: other
from: deeds
where: n < 0
to: heard.other
"""
GAP_S = 10  # without an acknowledgement when a host goes
GROWING_S = 5  # for saving, restarting and restoring, if a long election has used up GAP_S


def run(*words):
    done = subprocess.run(words, capture_output=True, text=True, check=False)
    if done.returncode:
        raise Failed("%s: %s" % (" ".join(words), done.stderr.strip()))


def mount(peer):
    run("mount", "-o", "loop", peer.data + ".img", peer.data)


def unmount(peer):
    wait("its disk is let go of", lambda: run("umount", peer.data) or True, 30)


@contextlib.contextmanager
def disks(cluster):
    if os.getuid() or not os.path.exists("/dev/loop-control"):
        raise Skipped("disks in files need root and loop devices")
    try:
        for peer in cluster.peers:
            os.makedirs(peer.data)
            run("mkfs.ext4", "-q", "-m", "0", peer.data + ".img", "%dM" % DISK_MIB)
            mount(peer)
        yield
    finally:
        cluster.stop_hard()
        for peer in cluster.peers:
            subprocess.run(["umount", "--lazy", peer.data], capture_output=True, check=False)


def connect(cluster, timeout=AGAIN_S, peers=None):
    """To any server that answers."""
    def read(name):
        with open(os.path.join(cluster.folder, name), encoding="utf-8") as f:
            return f.read().strip()

    for peer in peers or random.sample(cluster.peers, len(cluster.peers)):
        with contextlib.suppress(Refused, OSError):
            return Nats(peer.addr + ":4222", read("messages.nk"), read("messages-ca.pem"), timeout=timeout)
    raise Refused("no server answers")


class Client(threading.Thread):
    """Does step() again and again, by another connection whenever one fails.

    Those are made beforehand: this client needs a process of openssl for each, which would be most of a short pause.
    """

    def __init__(self, cluster):
        super().__init__(daemon=True)
        self.cluster = cluster
        self.spares = {}
        threading.Thread(target=self.connect_all, daemon=True).start()
        self.start()

    def connect_all(self):
        while True:
            for peer in self.cluster.running():
                with contextlib.suppress(Failed, OSError):
                    if peer.addr not in self.spares:
                        self.spares[peer.addr] = connect(self.cluster, peers=[peer])
            time.sleep(5 * EVERY_S)

    def run(self):
        while True:
            for addr, nats in list(self.spares.items()):
                with contextlib.suppress(Refused, OSError), nats:
                    while True:
                        self.step(nats)
                        time.sleep(EVERY_S)
                del self.spares[addr]
            if not self.spares:
                time.sleep(EVERY_S)


class Publisher(Client):
    """Sends 0, 1, 2, ..., each until it is acknowledged."""

    def __init__(self, cluster, subject, patience_s):
        self.subject = subject
        self.patience_s = patience_s
        self.acknowledged = []  # when each was
        self.rests = False
        self.begun = 0  # how many messages were sent at least once
        super().__init__(cluster)

    def step(self, nats):
        number = len(self.acknowledged)
        if self.rests and self.begun == number:
            return
        self.begun = number + 1
        reply = "%s.%d" % (nats.inbox, number)
        until = time.monotonic() + AGAIN_S
        nats.socket.settimeout(self.patience_s)
        while time.monotonic() < until:
            nats.publish_once(self.subject, b"%d" % number, reply, str(number))
            with contextlib.suppress(TimeoutError):
                while (answer := nats.next()).subject != reply or not is_acknowledgement(answer.payload):
                    pass
                self.acknowledged.append(time.monotonic())
                return
        raise Refused("no acknowledgement")

    def goes_on(self):
        before = len(self.acknowledged)
        wait("acknowledgements of " + self.subject, lambda: len(self.acknowledged) > before + 20, 90)

    @contextlib.contextmanager
    def paused(self):
        """Begins once the last message is acknowledged."""
        self.rests = True
        wait("a pause of " + self.subject, lambda: self.begun == len(self.acknowledged), 60)
        yield
        self.rests = False

    @contextlib.contextmanager
    def watched(self, what, most_s=None):
        """`most_s` may be a function, which is called afterwards."""
        self.goes_on()
        first = len(self.acknowledged) - 1
        yield
        self.goes_on()
        times = self.acknowledged[first:]
        gaps = sorted(b - a for a, b in zip(times, times[1:]))
        print("%s: at most %.2f s without an acknowledgement, usually %.2f s" % (what, gaps[-1], gaps[len(gaps) // 2]), flush=True)
        most_s = most_s() if callable(most_s) else most_s
        if most_s and gaps[-1] > most_s:
            raise Failed("%s: more than %.1f s without an acknowledgement" % (what, most_s))


class Idler(Client):
    """A worker that takes messages and never does them: it hands every other one back, and drops the rest."""

    def step(self, nats):
        nats.publish("$JS.API.CONSUMER.MSG.NEXT.rotten.workers", b'{"batch": 100, "no_wait": true}', nats.inbox + ".work")
        nats.flush()
        for message in nats.got:
            if message.reply and int(message.payload) % 2:
                nats.publish(message.reply, b"-NAK")
        nats.got.clear()


class Worker(Client):
    """One that does its work."""

    def __init__(self, cluster):
        self.seen = set()
        super().__init__(cluster)

    def step(self, nats):
        nats.publish("$JS.API.CONSUMER.MSG.NEXT.work.workers", b'{"batch": 100, "no_wait": true}', nats.inbox + ".work")
        nats.flush()
        for message in nats.got:
            if message.reply:
                self.seen.add(int(message.payload))
                nats.publish(message.reply, b"+ACK")
        nats.got.clear()


def kith(cluster, *words, timeout=90):
    return cluster.running()[0].kith(*words, timeout=timeout)


def start_command(cluster, *words):
    return subprocess.Popen([cluster.program("kith"), "-a", cluster.running()[0].socket, *words], stdout=subprocess.PIPE, text=True,
                            env={**os.environ, "KITH_DIR": cluster.operator})


def written(cluster, name, text):
    path = os.path.join(cluster.folder, name)
    with open(path, "w", encoding="utf-8") as f:
        f.write(text)
    return path


def instances(cluster, service):
    return [i for i in json.loads(kith(cluster, "-o", "json", "instances", service)) if i["state"] == "running"]


def replicas_are_current(cluster):
    with contextlib.suppress(OSError, ValueError), connect(cluster, 5) as nats:
        groups = [nats.stream("STREAM.INFO." + name).get("cluster", {}) for name in ("LOAD", "rotten", "DEAD", "KITH-ADVISORIES")]
        for name in ("rotten", "KITH-LATER", "KITH-ADVISORIES"):
            groups.append(nats.stream("CONSUMER.INFO.%s.workers" % name).get("cluster", {}))
        return all([r["current"] for r in group.get("replicas", [])] == [True, True] for group in groups)
    return False


def whole_again(cluster):
    wait("three servers", lambda: len(instances(cluster, "kith-nats")) == 3, 180, 0.2)
    wait("each has all messages", lambda: replicas_are_current(cluster), 120, 0.5)
    cluster.load.goes_on()


def numbers(cluster, stream, below):
    lines = kith(cluster, "receive", stream, "--timeout", "60s").split()
    return sorted(n for n in map(int, lines) if n < below)


def has_each_once(cluster, stream, count):
    found = numbers(cluster, stream, count)
    if found != list(range(count)):
        twice = [a for a, b in zip(found, found[1:]) if a == b]
        raise Failed("%s lacks %s, and has twice %s" % (stream, sorted(set(range(count)) - set(found))[:20], twice[:20]))
    return True


def nothing_is_lost(cluster):
    sent, rotten, work = (len(publisher.acknowledged) for publisher in (cluster.load, cluster.rotten, cluster.work))
    wait("all that was acknowledged, once", lambda: has_each_once(cluster, "LOAD", sent), 30, 2)
    cluster.rotten.rests = True  # one of which nobody has heard is found only when no message is out
    try:
        wait("every dead letter, once", lambda: has_each_once(cluster, "DEAD", rotten), 120, 2)
    except Failed as e:  # whether they are lost, or only not moved
        raise Failed("%s; their queue has %s, and its copies have %s messages"
                     % (e, numbers(cluster, "rotten", rotten)[:20], copies_of(cluster, "rotten"))) from e
    finally:
        cluster.rotten.rests = False
    wait("all work is done", lambda: set(range(work)) <= cluster.worker.seen, 60, 1)
    expect("dead letters of work that was done", json.loads(kith(cluster, "-o", "json", "queue", "work"))["dead"], 0)
    print("%d messages and %d dead letters, each once; %d pieces of work" % (sent, rotten, work), flush=True)


def begin(cluster, hosts, *flags):
    first, *_ = [peer.start("--messages", *flags) for peer in cluster.peers[:hosts]]
    wait("the service", lambda: any(s["name"] == "kith-nats" for s in first.ask("services")), 60)
    path = written(cluster, "bus.yaml", with_program(first.kith("service", "kith-nats", "--file"), cluster.folder))
    kith(cluster, "apply", path, "--wait", "--timeout", "60s")
    kith(cluster, "messages", cluster.folder)
    kith(cluster, "stream", "new", "LOAD", "load")
    kith(cluster, "queue", "new", "rotten", "--deadline", "1s", "--tries", "1")
    kith(cluster, "queue", "new", "work", "--deadline", "5s", "--tries", "100")
    cluster.load = Publisher(cluster, "load", EVERY_S)  # its pauses are measured, and are to be those of the bus
    cluster.rotten = Publisher(cluster, "rotten", AGAIN_S)  # queues of 2.9.10 bear few repetitions: docs/add-ons/message-bus.md
    cluster.work = Publisher(cluster, "work", AGAIN_S)
    cluster.idler, cluster.worker = Idler(cluster), Worker(cluster)


def growing_limit_s(cluster):
    """New servers vote as soon as they have one route. If that vote fails, nats-server repeats it after a random 4 to 9 s."""
    log = kith(cluster, "logs", "kith-nats", "-n", "1000")

    def times_of(message):
        return [datetime.datetime.strptime(at, "%Y/%m/%d %H:%M:%S.%f") for at in re.findall(r"(\S+ \S+) \[INF\] " + message, log)]

    election = min(times_of("Self is new JetStream cluster metadata leader")) - max(times_of("Server is ready"))
    print("the first election took %.2f s" % max(0, election.total_seconds()), flush=True)
    return max(GAP_S, election.total_seconds() + GROWING_S)


def one_becomes_three(cluster):
    """One server becomes three."""
    for peer in cluster.peers[1:3]:
        peer.start("--messages")
    cluster.wait_alive(60)
    told = set()
    with (cluster.load.watched("growing", lambda: growing_limit_s(cluster)),
          start_command(cluster, "bus", "grow", os.path.join(cluster.folder, "copy")) as grow):
        while grow.poll() is None:
            told.add(cluster.kith("send", "load", "1000000000", addr=cluster.peers[1].socket, check=False).stderr)
        if grow.returncode:
            print(kith(cluster, "logs", "kith-nats", "-n", "150"), flush=True)
        expect("its status", grow.returncode, 0)
    expect("senders that are told to make a stream", [text for text in told if " new " in text], [])
    whole_again(cluster)
    nothing_is_lost(cluster)


def daemons_are_upgraded(cluster):
    """All daemons end and start again in turn, and the servers stay."""
    pids = sorted(i["pid"] for i in instances(cluster, "kith-nats"))
    with cluster.load.watched("a rolling upgrade", GAP_S):
        for peer in cluster.running():
            peer.signal(signal.SIGTERM)
            peer.wait_end(30)
            peer.start("--messages")
            cluster.wait_alive(60)
    wait("the same servers", lambda: sorted(i["pid"] for i in instances(cluster, "kith-nats")) == pids, 30)


def servers_are_restarted(cluster):
    """Each server is stopped and started on purpose."""
    for slot in range(3):
        before = {i["pid"] for i in instances(cluster, "kith-nats")}
        with cluster.load.watched("a planned stop"):
            kith(cluster, "restart", "kith-nats/%d" % slot)
            wait("a new one", lambda: {i["pid"] for i in instances(cluster, "kith-nats")} - before, 90, 0.2)
            whole_again(cluster)
    nothing_is_lost(cluster)


def have_equal_copies(cluster, stream):
    counts = copies_of(cluster, stream)
    expect("the messages of each copy", counts, counts[:1] * 3)
    return True


def servers_are_upgraded(cluster):
    """The program $KITH_NATS_AFTER takes the place of the one that runs, on all hosts at once."""
    program = server_program(cluster.folder)
    os.replace(shutil.copy(os.environ["KITH_NATS_AFTER"], program + ".new"), program)
    with cluster.load.watched("another version"):
        # Version 2.9 writes a repetition to its Raft log and discards it later. A newer one stores what it finds there.
        with cluster.load.paused(), cluster.rotten.paused(), cluster.work.paused():
            kith(cluster, "stop", "kith-nats", "--wait")
        kith(cluster, "start", "kith-nats")
        whole_again(cluster)
    nothing_is_lost(cluster)
    cluster.load.rests = True
    wait("three equal copies", lambda: have_equal_copies(cluster, "LOAD"), 30, 0.5)
    cluster.load.rests = False
    made = cluster.kith("queue", "new", "later-on", addr=cluster.running()[0].socket, check=False)
    expect("a new queue, without a warning", (made.returncode, made.stderr), (0, ""))


def processes_are_killed(cluster):
    """Servers and kith-bus get kill -9."""
    with cluster.load.watched("%d kills" % KILLS):
        for n in range(KILLS):
            service = "kith-bus" if n % 3 == 2 else "kith-nats"
            victim = random.choice(wait(service, lambda: instances(cluster, service), 60))["pid"]
            with contextlib.suppress(ProcessLookupError):  # kith-bus ends with its server
                os.kill(victim, signal.SIGKILL)
            wait("its end is known", lambda: victim not in [i["pid"] for i in instances(cluster, service)], 30, 0.2)
            whole_again(cluster)
    nothing_is_lost(cluster)


def is_connected(pid, addr):
    sockets = subprocess.run(["ss", "-Htnp", "dst", addr + ":4222"], capture_output=True, text=True, check=True).stdout
    return "pid=%d," % pid in sockets


def server_of(cluster, pid):
    return wait("its server", lambda: [i["pid"] for i in instances(cluster, "kith-nats") if is_connected(pid, i["addr"])], 60, 0.1)[0]


def clients_change_their_server(cluster):
    """Kith's own clients go on with another server when theirs is killed, or hangs."""
    kith(cluster, "stream", "new", "PAST", "past")
    kith(cluster, "stream", "new", "COPY", "copy")
    with connect(cluster, 60) as nats:
        for first in range(0, PAST, 100):
            for n in range(first, first + 100):
                nats.publish("past", b'{"n": %d, "text": "%s"}' % (n, b"x" * 100), nats.inbox + ".kept")
            expect("kept", all(b'"seq"' in nats.next().payload for _ in range(100)), True)
    kith(cluster, "apply", written(cluster, "slow.yaml", SLOW), "--wait")
    wait("the function", lambda: kith(cluster, "call", "slow.echo", "1"), 60)
    rule = written(cluster, "past.yaml", "rule: past\nfrom: past\nto: copy\n")
    kith(cluster, "rule", "apply", rule)
    graph = written(cluster, "graph.json", '{"calls": [{"id": "a", "call": "slow.echo", "with": 3}]}')
    helpers = [wait(name, lambda name=name: instances(cluster, name), 60)[0]["pid"] for name in ("kith-bus", "kith-rules")]
    for words, says in ((["call", "slow.echo", "2"], "2\n"), (["call", "many", graph], '"a": 3')):
        with start_command(cluster, *words, "--timeout", "90s") as caller:
            os.kill(server_of(cluster, caller.pid), signal.SIGKILL)
            expect_in("the result of a pure call", says, caller.communicate(timeout=120)[0])
        whole_again(cluster)
    with start_command(cluster, "rule", "test", rule) as trial:
        first = trial.stdout.readline()  # it waits until more is read
        os.kill(server_of(cluster, trial.pid), signal.SIGKILL)
        found = [json.loads(line.split(" ", 1)[1])["n"] for line in [first, *trial.stdout]]
        expect("all of the past, once", found == list(range(PAST)), True)
    for count, pid in enumerate(helpers, 1):
        whole_again(cluster)
        hangs = server_of(cluster, pid)
        os.kill(hangs, signal.SIGSTOP)
        began = time.monotonic()
        try:
            words = ["send", "past", '{"n": 0}', "--id", str(count), "--after", "1s"]
            wait("a message", lambda words=words: kith(cluster, *words) or True, 120)
            wait("its result", lambda count=count: json.loads(kith(cluster, "-o", "json", "stream", "COPY"))["messages"] == count, 120, 1)
            print("a delay and a rule %.0f s after a server began to hang" % (time.monotonic() - began), flush=True)
        finally:
            os.kill(hangs, signal.SIGCONT)
    expect("the same processes", [instances(cluster, name)[0]["pid"] for name in ("kith-bus", "kith-rules")], helpers)
    kith(cluster, "rule", "rm", "past")
    kith(cluster, "rm", "slow")
    whole_again(cluster)
    nothing_is_lost(cluster)


class Witness(Client):
    """Answers the calls of rules, and notes what it is told."""

    def __init__(self, cluster):
        self.heard = []
        self.nats = None
        super().__init__(cluster)

    def step(self, nats):
        if nats is not self.nats:
            nats.subscribe("heard.>")
            nats.flush()
            self.nats = nats
        with contextlib.suppress(TimeoutError):
            message = nats.next()
            self.heard.append((message.subject, json.loads(message.payload)["n"]))
            if message.reply:
                nats.publish(message.reply, b"{}")


def monitor_of(cluster, server):
    return monitor_url(next(peer for peer in cluster.peers if peer.name == server["node_name"]), server)


def copies_of(cluster, stream):
    """How many messages each server has of it."""
    def count(server):
        with urllib.request.urlopen(monitor_of(cluster, server) + "/jsz?streams=1", timeout=5) as answer:
            accounts = json.load(answer)["account_details"]
        return next(s["state"]["messages"] for a in accounts for s in a.get("stream_detail", []) if s["name"] == stream)

    return [count(server) for server in instances(cluster, "kith-nats")]


def rules_do_nothing_twice(cluster):
    """Their states outlast the removal of another rule and a crash; and when the bus loses them all the same, nothing is repeated."""
    def did(n):
        kith(cluster, "send", "deeds", '{"who": "ann", "n": %d}' % n)
        wait("a call and a window", lambda: len(witness.heard) >= 2 * n, 90)
        wait("the state", lambda: json.loads(kith(cluster, "receive", "KV_deeds")) == {"n": n}, 60)
        wait("all is kept", lambda: [r.get("keeps") for r in json.loads(kith(cluster, "-o", "json", "rule", "list"))
                                     if r["rule"] == "window" and r.get("results")] == [0], 60)
        expect("each once", sorted(witness.heard), [("heard.calls", k + 1) for k in range(n)] + [("heard.window", 1)] * n)

    witness = Witness(cluster)
    kith(cluster, "stream", "new", "DEEDS", "deeds")
    kith(cluster, "rule", "apply", written(cluster, "acting.yaml", ACTING), "--since", "1h")
    wait("the witness", lambda: witness.nats, 30)
    did(1)
    kith(cluster, "rule", "rm", "other")
    for victim in instances(cluster, "kith-nats"):
        os.kill(victim["pid"], signal.SIGKILL)
        wait("its end is known", lambda victim=victim: victim["pid"] not in [i["pid"] for i in instances(cluster, "kith-nats")], 30, 0.2)
        whole_again(cluster)
        wait("all servers have the three states", lambda: copies_of(cluster, "KV_KITH-RULE-STATE") == [3, 3, 3], 30, 0.5)
    kith(cluster, "stop", "kith-rules")
    wait("its end", lambda: not instances(cluster, "kith-rules"), 60)
    with connect(cluster, 30) as nats:
        nats.stream("STREAM.DELETE.KV_KITH-RULE-STATE")
    kith(cluster, "start", "kith-rules")
    did(2)
    for name in ("calls", "state", "window"):
        kith(cluster, "rule", "rm", name)


def advisories_are_lost(cluster):
    """Letters are moved although nobody has heard that they died."""
    kith(cluster, "stop", "kith-bus")
    wait("its end", lambda: not instances(cluster, "kith-bus"), 30)
    with connect(cluster, 10) as nats:
        wait("some are dead", lambda: nats.stream("STREAM.INFO.KITH-ADVISORIES")["state"]["messages"] > 10, 30)
        nats.stream("STREAM.PURGE.KITH-ADVISORIES")
    kith(cluster, "start", "kith-bus")
    nothing_is_lost(cluster)


def advisories_are_refused(cluster):
    """The sweep soon tries again if it cannot store the advisory of a dead letter either."""
    with connect(cluster, 10) as nats:
        config = nats.stream("STREAM.INFO.KITH-ADVISORIES")["config"]
        nats.stream("STREAM.UPDATE.KITH-ADVISORIES", **{**config, "max_msg_size": 1})
    cluster.rotten.goes_on()
    cluster.rotten.rests = True
    wait("a failed sweep", lambda: "exceeds maximum" in kith(cluster, "logs", "kith-bus"), 120, 1)
    with connect(cluster, 10) as nats:
        nats.stream("STREAM.UPDATE.KITH-ADVISORIES", **config)
    nothing_is_lost(cluster)


def the_power_fails(cluster):
    """All hosts lose power at once."""
    peers = cluster.running()
    servers = [i["pid"] for i in instances(cluster, "kith-nats")]
    for pid in servers + [peer.pid for peer in peers]:
        os.kill(pid, signal.SIGSTOP)
    for peer in peers:
        run("cp", "--sparse=always", peer.data + ".img", peer.data + ".cut")
    for peer in peers:
        peer.kill_host()
    for peer in peers:
        unmount(peer)
        os.replace(peer.data + ".cut", peer.data + ".img")
        mount(peer)
        peer.start("--messages")
    cluster.wait_alive(60)
    whole_again(cluster)
    nothing_is_lost(cluster)


def a_host_is_replaced(cluster):
    """A host is gone for good, and another takes its place."""
    lost, spare = cluster.peers[2:]
    slot = next(i["slot"] for i in instances(cluster, "kith-nats") if i["addr"] == lost.addr)
    with cluster.load.watched("a host replaced", GAP_S):
        lost.kill_host()
        spare.start("--messages")
        cluster.wait_alive(60)
        kith(cluster, "forget", lost.name)
        kith(cluster, "move", "kith-nats/%s" % slot, "--empty")
        whole_again(cluster)
    nothing_is_lost(cluster)


def a_client_never_reads(cluster):
    """The servers let go of it, and serve all others."""
    with connect(cluster, 30) as deaf, connect(cluster, 30) as loud, cluster.load.watched("a client that never reads"):
        deaf.subscribe("noise")
        deaf.flush()
        for _ in range(200):
            loud.publish("noise", b"x" * 500000)
        loud.flush()
        heard = 0
        with contextlib.suppress(Refused, OSError):
            while heard < 200:
                deaf.next()
                heard += 1
        expect("it was cut off", heard < 200, True)


def the_disks_are_full(cluster):
    """Publishers get no acknowledgement while no disk has room, and afterwards nothing is missing that had one."""
    own = {}

    def one_more():  # it goes to the server that has promised least room
        name = "OWN" + os.urandom(4).hex()
        with connect(cluster, 30) as nats:
            own[nats.stream("STREAM.CREATE." + name, name=name, max_bytes=1 << 28)["cluster"]["leader"]] = name
        return len(own) == 3

    wait("a stream on each server alone, so that none is spared", one_more, 60, 1)
    with connect(cluster, 30) as nats:  # what is on its way is sent again after more than the usual two minutes
        for name in ("LOAD", "rotten"):
            nats.stream("STREAM.UPDATE." + name, **{**nats.stream("STREAM.INFO." + name)["config"], "duplicate_window": 600 * 10**9})
    pids = [i["pid"] for i in instances(cluster, "kith-nats")]
    fillers = [os.path.join(peer.data, "filler") for peer in cluster.running()]
    for filler in fillers:
        subprocess.run(["dd", "if=/dev/zero", "of=" + filler, "bs=4k", "count=%d" % (256 * DISK_MIB)], capture_output=True, check=False)

    def all_give_up():
        with contextlib.suppress(Refused, OSError), connect(cluster) as nats:
            for name in own.values():
                nats.publish(name, b"x" * 100000)
            nats.flush()
        return not instances(cluster, "kith-nats")

    wait("all servers give up", all_give_up, 120, 0.5)
    told = cluster.kith("send", "load", "1000000000", "--timeout", "5s", addr=cluster.running()[0].socket, check=False)
    print("with full disks: " + told.stderr.strip(), flush=True)
    expect("kith send fails, and does not say that the stream is missing", (told.returncode, " new " in told.stderr), (1, False))
    wait("they are ended, and wait for room", lambda: not any(os.path.exists("/proc/%d" % pid) for pid in pids), 200, 1)
    print(kith(cluster, "why", "kith-nats"), flush=True)
    for filler in fillers:
        os.remove(filler)
    began = time.monotonic()
    cluster.load.goes_on()
    print("acknowledgements %.0f s after room was made" % (time.monotonic() - began), flush=True)
    whole_again(cluster)
    nothing_is_lost(cluster)


STEPS = (one_becomes_three, daemons_are_upgraded, servers_are_restarted, processes_are_killed, advisories_are_lost,
         advisories_are_refused, the_power_fails, rules_do_nothing_twice, a_host_is_replaced, a_client_never_reads, the_disks_are_full,
         clients_change_their_server)


def main():
    named = {step.__name__: step for step in (*STEPS, servers_are_upgraded)}
    if not set(sys.argv[1:]) <= set(named):
        sys.exit("the steps are: " + " ".join(named))
    steps = [named[name] for name in sys.argv[1:]] or STEPS
    with Cluster(4, net=NET) as cluster, disks(cluster):
        begin(cluster, 1 if one_becomes_three in steps else 3)
        return story(*on(cluster, *steps))


if __name__ == "__main__":
    finish(main)
