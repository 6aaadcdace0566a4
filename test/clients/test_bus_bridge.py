#!/usr/bin/python3
"""Queues and streams across a bridge, with real daemons in networks of their own: `eu` has three servers of the message bus, `us` has
one, on a host that is not its gateway. Cuts, deaths, withdrawals, and a realm that moves there and back."""
import json
import os
import pathlib
import signal
import subprocess
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support/labs"))
from bridged import Side, free_path  # noqa: E402
from cluster import Failed, expect, expect_in, expect_not_in, finish, on, story, wait  # noqa: E402
from drivers.nats import Nats, with_program  # noqa: E402
from hosts import Namespaces  # noqa: E402

NET = "10.87.21"
CUT_S = 12
PATIENT_S = 120
SHOP = """
service: shop
count: 0
run: {exec: [/bin/true]}
messages: {publish: [mail@eu], streams: [ORDERS@eu]}
"""
EXPORTS = ["bridge", "export", "us", "--streams", "ORDERS", "--queues", "mail,small,ranked"]


class Site(Side):
    """`kith` runs on its last host, which carries the bus."""

    def flags(self, index):
        gateway_only = self.name == "us" and index == 0
        return ["--datacenter", self.name] + (["--tag", "gateway=yes"] if gateway_only else ["--messages"])

    def run(self, *words, given=""):
        peer = self.running()[-1]
        command = self.hosts.command(peer.number, [self.program("kith"), "-a", peer.socket, *words])
        return subprocess.run(command, input=given, capture_output=True, text=True, check=False, timeout=PATIENT_S)

    def say(self, *words, given=""):
        done = self.run(*words, given=given)
        if done.returncode:
            raise Failed("%s: kith %s: %s" % (self.name, " ".join(words), done.stderr.strip()))
        return done.stdout

    def refuses(self, why, *words):
        done = self.run(*words)
        if not done.returncode or why not in done.stderr:
            raise Failed("%s: kith %s says %r, not %r" % (self.name, " ".join(words), done.stderr, why))
        return True

    def send(self, to, lines):
        self.say("send", to, "--lines", given="".join(line + "\n" for line in lines))

    def has(self):
        """How many messages each stream and queue has."""
        rows = [row for kind in ("stream", "queue") for row in json.loads(self.say("-o", "json", kind))]
        return {row["name"]: row["messages"] for row in rows}

    def count(self, name):
        return json.loads(self.say("-o", "json", "stream", name))["messages"]

    def until(self, name, count):
        wait("%s has %d messages in %s" % (self.name, count, name), lambda: expect(name, self.count(name), count) is None, PATIENT_S, 0.2)

    def until_gone(self, name):
        wait("%s has no %s" % (self.name, name), lambda: self.refuses("there is no", "stream", name), PATIENT_S, 0.5)

    def lines(self, name, *flags):
        return self.say("receive", name, *flags).splitlines()

    def client(self, *service):
        """A client of NATS on this host, with the operator's key or a service's."""
        server = self.say("messages", self.folder, *service, "--force").split("--server ")[1].split()[0]
        seed, authority = (pathlib.Path(self.folder, name).read_text("ascii").strip() for name in ("messages.nk", "messages-ca.pem"))
        with free_path(self.hosts, self.peers[-1].number):
            return Nats(server, seed, authority, *service)

    def services(self):
        return {s["name"] for s in self.running()[-1].ask("services")}

    def kill(self, service, host=None):
        """SIGKILL to the program of one instance."""
        pids = [i["pid"] for i in self.running()[-1].ask("instances", service) if i.get("pid") and host in (None, i["node"])]
        if not pids:
            raise Failed("no %s runs" % service)
        os.kill(pids[0], signal.SIGKILL)
        return True


class Lab:
    def __init__(self, hosts, eu, us):
        self.hosts, self.eu, self.us = hosts, eu, us
        self.orders = []

    def cut(self):
        self.hosts.split([peer.number for peer in self.us.peers])

    def order(self, lines):
        self.eu.send("orders.new", lines)
        self.orders += lines


def numbered(word, n):
    return ["%s %d" % (word, i) for i in range(n)]


def nothing_crosses_by_itself(lab):
    """two clusters with a bus each are joined: nothing crosses, and nothing runs for it"""
    for site in (lab.eu, lab.us):
        wait("the bus", lambda site=site: "kith-nats" in site.services(), PATIENT_S, 0.5)
        text = with_program(site.say("service", "kith-nats", "--file"), site.folder)
        site.say("apply", site.write("bus.yaml", text), "--wait", "--timeout", "100s")
    lab.us.say("bridge", "join", lab.us.write("eu.token", lab.eu.say("bridge", "new", "us")))
    for words in (["stream", "new", "ORDERS", "orders.>"], ["stream", "new", "SECRET"], ["queue", "new", "mail"],
                  ["queue", "new", "small", "--limit", "5"], ["queue", "new", "ranked", "--priorities"]):
        wait("a leader", lambda words=words: lab.eu.say(*words), PATIENT_S)
    lab.order(numbered("before", 3))
    lab.eu.say("send", "SECRET", "the recipe")
    lab.us.refuses("must export it", "send", "mail@eu", "hello")
    lab.us.refuses("has to export it", "receive", "ORDERS@eu")
    expect_not_in("the service", "kith-bridge", lab.eu.services() | lab.us.services())


def what_is_exported_crosses(lab):
    """what is exported crosses, with subjects and priorities, up to the largest message"""
    warned = lab.eu.run("bridge", "export", "us", "--streams", "ORD*,ODRERS", "--queues", "ORDERS").stderr
    expect("warnings", ("no stream ODRERS" in warned, "ORDERS is a stream, not a queue" in warned, "ORD*" in warned), (True, True, False))
    expect_not_in("no warning", "warning", lab.eu.run(*EXPORTS).stderr)
    lab.us.until("ORDERS@eu", 3)
    wait("the queues", lambda: set(lab.us.has()) == {"ORDERS@eu", "mail@eu", "small@eu", "ranked@eu"}, PATIENT_S, 0.5)
    first = json.loads(lab.us.say("-o", "json", "receive", "ORDERS@eu", "--count", "1"))
    expect("a copy", (first["subject"], first["headers"]["Kith-Sequence"], first["payload"]), ("ORDERS@eu.orders.new", "1", "before 0"))
    lab.us.refuses("is a copy", "send", "ORDERS@eu.orders.new", "forged")
    lab.us.say("send", "ranked@eu", "now", "--priority", "high")
    expect("its subject", json.loads(lab.eu.say("-o", "json", "receive", "ranked", "--count", "1"))["subject"], "ranked.high")
    lab.us.say("apply", lab.us.write("shop.yaml", SHOP))
    with wait("the shop's key", lambda: lab.us.client("shop"), PATIENT_S, 0.5) as shop:
        shop.request("mail@eu", b"from the shop")
        expect("what the shop reads", shop.stream("STREAM.INFO.ORDERS@eu")["state"]["messages"], 3)
    expect("what the shop sent", lab.eu.lines("mail", "--ack", "--count", "1"), ["from the shop"])
    large = "x" * ((1 << 20) - 1024)
    lab.us.send("mail@eu", [large, "small"])
    lab.order([large])
    expect("all of it", lab.eu.lines("mail", "--ack", "--count", "2") == [large, "small"], True)
    lab.us.until("ORDERS@eu", 4)
    lab.us.until("mail@eu", 0)


def a_cut(lab):
    """during a cut of 12 s messages wait, up to the queue's limit; afterwards each comes once, and the copy catches up"""
    lab.cut()
    try:
        lab.us.send("mail@eu", numbered("mail", 1000))
        lab.us.send("small@eu", numbered("small", 5))
        lab.us.refuses("maximum messages", "send", "small@eu", "one too many")
        lab.order(numbered("cut", 1000))
        lab.eu.send("small", numbered("local", 3))
        time.sleep(CUT_S)
        expect("they wait", (lab.us.count("mail@eu"), lab.eu.count("mail"), lab.us.count("ORDERS@eu")), (1000, 0, 4))
    finally:
        lab.hosts.join()
    began = time.monotonic()
    lab.us.until("mail@eu", 0)
    lab.us.until("ORDERS@eu", len(lab.orders))
    print("all had crossed %.1f s after the cut" % (time.monotonic() - began))
    expect("each once, in order", lab.eu.lines("mail", "--ack") == numbered("mail", 1000), True)
    lab.us.until("small@eu", 3)  # the queue is full
    expect("the full queue", lab.eu.lines("small", "--ack", "--count", "8"), numbered("local", 3) + numbered("small", 5))


def deaths(lab):
    """servers, the services and a gateway die under load: what was acknowledged comes once"""
    done, sent, unsure = threading.Event(), {"mail@eu": [], "orders.new": []}, set()

    def publish(site, to):
        for turn in range(1000):
            lines = numbered("%s %d" % (to, turn), 20)
            try:
                site.send(to, lines)
                sent[to] += lines
            except Failed:
                unsure.update(lines)
            if done.wait(0.2):
                return

    def more():
        before = lab.eu.count("mail"), lab.us.count("ORDERS@eu")
        wait("more crosses", lambda: lab.eu.count("mail") > before[0] + 50 and lab.us.count("ORDERS@eu") > before[1] + 50, PATIENT_S, 0.5)
        return True

    def leader(name):
        slot = json.loads(lab.eu.say("-o", "json", "stream", name))["leader"].rsplit("-", 1)[1]
        return next(i["node"] for i in lab.eu.peers[0].ask("instances", "kith-nats") if str(i["slot"]) == slot)

    def restart_gateway():
        lab.us.peers[0].kill()
        lab.us.restart(0)
        return True

    threads = [threading.Thread(target=publish, args=args) for args in ((lab.us, "mail@eu"), (lab.eu, "orders.new"))]
    for thread in threads:
        thread.start()
    try:
        for death in (lambda: lab.eu.kill("kith-nats", leader("mail")), lambda: lab.us.kill("kith-nats"),
                      lambda: lab.eu.kill("kith-bridge"), lambda: lab.us.kill("kith-bridge"), restart_gateway,
                      lambda: lab.eu.kill("kith-nats", leader("ORDERS"))):
            wait("it flows", more, PATIENT_S)
            wait("a death", death, PATIENT_S)
        wait("it flows", more, PATIENT_S)
    finally:
        done.set()
        for thread in threads:
            thread.join()
    lab.us.until("mail@eu", 0)
    came = lab.eu.lines("mail")
    expect("doubled", len(came) - len(set(came)), 0)
    expect("lost or invented", (set(came) ^ set(sent["mail@eu"])) - unsure, set())
    lab.orders = lab.eu.lines("ORDERS")
    lab.us.until("ORDERS@eu", len(lab.orders))
    expect("the copy is its original", lab.us.lines("ORDERS@eu") == lab.orders, True)
    print("%d to the queue, %d to the stream" % (len(came), len(sent["orders.new"])))


def numbers_are_given_out_again(lab):
    """a server that has lost its store numbers messages from 1 again: they are not taken for those that came before"""
    before = lab.eu.count("mail")
    with lab.us.client() as operator:
        lab.us.say("stop", "kith-bridge", "--wait")
        config = operator.stream("STREAM.INFO.mail@eu")["config"]
        operator.request("$JS.API.STREAM.DELETE.mail@eu")
        operator.stream("STREAM.CREATE.mail@eu", **config)
    lab.us.send("mail@eu", numbered("again", 3))
    lab.us.say("start", "kith-bridge")
    lab.us.until("mail@eu", 0)
    expect("they came", lab.eu.count("mail"), before + 3)


def a_rule_works_backwards(lab):
    """a residency rule withdraws a copy and closes a queue; without it both come back"""
    lab.us.send("small@eu", numbered("first", 5))
    lab.us.until("small@eu", 0)
    lab.us.send("small@eu", ["held"])
    lab.eu.say("residency", "-", given="residency: home\nmatch: {streams: [ORDERS], queues: [small]}\nstay: [EU]\n")
    lab.us.until_gone("ORDERS@eu")
    wait("it is closed", lambda: "_CLOSED" in lab.us.say("queue", "small@eu"), PATIENT_S, 0.5)
    lab.us.refuses("is closed", "send", "small@eu", "more")
    expect("what waits", lab.us.lines("small@eu"), ["held"])
    expect_in("held back", "ORDERS (home)", lab.eu.say("-o", "json", "bridge", "us"))
    lab.us.say("residency", "-", given="residency: ours\nmatch: {queues: [ranked@eu, ranked@asia]}\nstay: [US]\n")
    shown = lab.us.say("-o", "json", "bridge", "eu")
    expect("held back on the way there", ("ranked@eu (ours)" in shown, shown.count("(ours)")), (True, 1))
    lab.us.say("residency", "-", given="")
    lab.eu.say("residency", "-", given="")
    lab.us.until("ORDERS@eu", len(lab.orders))
    expect("nothing was lost", lab.eu.lines("small", "--ack", "--count", "6"), numbered("first", 5) + ["held"])


def a_planned_takeover(lab):
    """the queue of a realm moves to the cluster that takes over, with what was not done and its settings"""
    lab.eu.say("queue", "new", "jobs", "--tries", "7", "--priorities")
    lab.eu.say("send", "jobs", "slow", "--priority", "low")
    lab.eu.send("jobs", numbered("job", 600))
    lab.us.say("standby", "accept", "shop", "eu")
    lab.eu.say("standby", "new", "shop", "us", "--queues", "jobs")
    lab.us.until("jobs@eu_standby", 601)
    lab.us.refuses("no queue or stream accepts", "send", "jobs", "too early")
    taken = lab.eu.lines("jobs", "--ack", "--count", "100")
    lab.us.until("jobs@eu_standby", 501)
    lab.eu.send("jobs", ["last"])
    lab.us.say("takeover", "shop")
    lab.eu.until_gone("jobs")
    lab.us.until_gone("jobs@eu_standby")
    expect("tries", json.loads(lab.us.say("-o", "json", "queue", "jobs"))["tries"], 7)
    lab.eu.until("jobs@us_standby", 502)
    expect("each once", sorted(taken + lab.us.lines("jobs", "--ack")) == sorted(["slow", "last"] + numbered("job", 600)), True)
    lab.eu.until("jobs@us_standby", 0)


def a_takeover_without_the_other(lab):
    """with --lost the copy becomes the queue; what never crossed follows when the other cluster is back, and nothing twice"""
    lab.us.send("jobs", numbered("copied", 300))
    lab.eu.until("jobs@us_standby", 300)
    lab.cut()
    try:
        lab.us.send("jobs", numbered("late", 10))
        wait("the takeover", lambda: lab.eu.say("takeover", "shop", "--lost"), PATIENT_S, 0.5)
        lab.eu.until_gone("jobs@us_standby")
        expect("the copy", lab.eu.lines("jobs", "--ack") == numbered("copied", 300), True)
    finally:
        lab.hosts.join()
    lab.us.until_gone("jobs")
    expect("the rest", lab.eu.lines("jobs"), numbered("late", 10))
    lab.us.until("jobs@eu_standby", 10)
    for site in (lab.eu, lab.us):
        site.say("standby", "rm", "shop")
    lab.us.until_gone("jobs@eu_standby")
    expect("the copy stays", lab.us.lines("jobs"), numbered("late", 10))


def the_end(lab):
    """`kith bridge rm` ends it: copies go, what waits stays, and the service removes itself"""
    lab.us.send("small@eu", numbered("first", 5))
    lab.us.until("small@eu", 0)
    lab.us.send("small@eu", ["left"])
    lab.eu.say("bridge", "rm", "us")
    wait("all is gone", lambda: {name for name in lab.us.has() if "@" in name} == {"small@eu"}, PATIENT_S, 0.5)
    expect("what waits", lab.us.lines("small@eu"), ["left"])
    wait("the service is gone", lambda: "kith-bridge" not in lab.eu.services() | lab.us.services(), PATIENT_S, 1)


def main():
    with Namespaces(5, net=NET) as hosts, Site(hosts, "eu", [1, 2, 3], "") as eu, Site(hosts, "us", [4, 5], "") as us:
        for site in (eu, us):
            site.start_all()
        for site in (eu, us):
            site.wait_alive(30)
        status = story(*on(Lab(hosts, eu, us), nothing_crosses_by_itself, what_is_exported_crosses, a_cut, deaths,
                           numbers_are_given_out_again, a_rule_works_backwards, a_planned_takeover, a_takeover_without_the_other,
                           the_end))
        for site in (eu, us) if status else ():
            print(site.name, site.run("logs", "kith-bridge").stdout)
        return status


if __name__ == "__main__":
    finish(main)
