#!/usr/bin/python3
"""The message bus under load while a server hangs, or its host falls silent: scripts/soak messages.

Neither closes a connection, so nobody is told. Each host is a network namespace, and this program is on a fourth one.
Names of steps as arguments run these alone.
"""
import base64
import contextlib
import json
import os
import signal
import subprocess
import sys
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from bridged import Side, free_path  # noqa: E402
from bus_under_force import GAP_S, begin, connect, instances, kith, monitor_of, nothing_is_lost, whole_again, written  # noqa: E402
from cluster import expect, finish, on, story, wait  # noqa: E402
from drivers.nats import Refused, is_acknowledgement  # noqa: E402
from fetch import fetched  # noqa: E402
from hosts import Namespaces  # noqa: E402

NET = "10.87.27"
PATIENT_S = 60
CUTS, CUT_S = 5, 12
IN_A_ROW = 20  # of which a third would go to a server that is still counted on
ONCE = """
service: once
count: 3
run: {function: [cat]}
functions: {once.echo: {}}
"""
PASS = "rule: pass\nfrom: ask\nto: passed\n"


def routes(monitor):
    """To how many others it has any: version 2.10 has several to each."""
    with urllib.request.urlopen(monitor + "/routez", timeout=5) as answer:
        return len({route["remote_id"] for route in json.load(answer)["routes"]})


def calls_are_answered(cluster, peer):
    """None is sent twice."""
    with contextlib.suppress(OSError, Refused), connect(cluster, 1, [peer]) as nats:
        return all(nats.request("once.echo", b"1").payload == b"1" for _ in range(IN_A_ROW))
    return False


def passes(cluster, peer, subject):
    """A message that is sent now comes out of the rule within three seconds."""
    word = os.urandom(4).hex()
    with contextlib.suppress(OSError, Refused), connect(cluster, 3, [peer]) as nats:
        nats.subscribe("passed")
        nats.publish_once(subject, b'"%s"' % word.encode(), nats.inbox + ".kept", word)
        while word.encode() not in nats.next().payload:
            pass
        return True
    return False


def fetch_subscriber():
    return fetched(["mosquitto-clients", "libmosquitto1", "libcjson1"], "usr/bin/mosquitto_sub")


def a_device_subscribes(cluster, peer):
    """With QoS 1, for which servers make a consumer."""
    program = fetch_subscriber()
    with open(os.path.join(cluster.folder, "messages-password"), encoding="utf-8") as f:
        password = f.read().strip()
    libraries = os.path.join(os.path.dirname(program), "../lib", os.uname().machine + "-linux-gnu")
    done = subprocess.run([program, "-h", peer.addr, "-p", "8883", "--cafile", os.path.join(cluster.folder, "messages-ca.pem"),
                           "-u", "$operator", "-P", password, "-q", "1", "-t", "meter/#", "-E", "-W", "15"],
                          env={**os.environ, "LD_LIBRARY_PATH": libraries}, capture_output=True, text=True, check=False, timeout=60)
    return done.returncode == 0 and not done.stderr


def all_goes_on(cluster, others):
    peer = next(p for p in cluster.peers if p.addr == others[0]["addr"])
    looks = {"no route to it": lambda: [routes(monitor_of(cluster, server)) for server in others] == [1, 1],
             "rules": lambda: passes(cluster, peer, "ask"),
             "delays": lambda: passes(cluster, peer, "later.ask"),
             "all calls": lambda: calls_are_answered(cluster, peer),
             "MQTT": lambda: a_device_subscribes(cluster, peer)}
    began = time.monotonic()

    def until(what):
        wait(what, looks[what], PATIENT_S, 0.3)
        return "%s after %.0f s" % (what, time.monotonic() - began)

    with ThreadPoolExecutor(len(looks)) as pool:
        print("; ".join(pool.map(until, looks)), flush=True)
    print("then %d of 5 subscriptions by MQTT" % sum(a_device_subscribes(cluster, peer) for _ in range(5)), flush=True)


def is_whole(cluster):
    cluster.wait_alive(60)
    whole_again(cluster)
    wait("all routes", lambda: [routes(monitor_of(cluster, server)) for server in instances(cluster, "kith-nats")] == [2, 2, 2], 60, 0.3)


def each_in_turn(cluster, what, silence, heal):
    for slot in range(3):
        is_whole(cluster)
        servers = sorted(instances(cluster, "kith-nats"), key=lambda i: int(i["slot"]) != slot)
        try:
            with cluster.load.watched(what, GAP_S):
                silence(servers[0])
                all_goes_on(cluster, servers[1:])
        finally:
            heal(servers[0])
    is_whole(cluster)
    nothing_is_lost(cluster)


def servers_hang(cluster):
    """Each server stands still for a while: the others give it up, and messages, delays, rules and calls go on."""
    each_in_turn(cluster, "a server hangs", lambda i: os.kill(i["pid"], signal.SIGSTOP), lambda i: os.kill(i["pid"], signal.SIGCONT))


def hosts_fall_silent(cluster):
    """The same when the cable of each host is pulled."""
    numbers = {peer.addr: peer.number for peer in cluster.peers}
    each_in_turn(cluster, "a host falls silent", lambda i: cluster.hosts.silence(numbers[i["addr"]]),
                 lambda i: cluster.hosts.heal(numbers[i["addr"]]))


def copies(cluster, stream):
    """{server: its messages}. Only a leader tells what it has, so each leads in turn."""
    found = {}

    def one_more():
        with contextlib.suppress(OSError), connect(cluster, 10) as nats:
            info = nats.stream("STREAM.INFO." + stream)
            kept = [nats.stream("STREAM.MSG.GET." + stream, seq=n)["message"] for n in range(1, info["state"]["last_seq"] + 1)]
            if nats.stream("STREAM.INFO." + stream)["cluster"]["leader"] == info["cluster"]["leader"]:
                found[info["cluster"]["leader"]] = [base64.b64decode(m["data"]) for m in kept]
            nats.stream("STREAM.LEADER.STEPDOWN." + stream)
        return len(found) == 3

    wait("each server has led " + stream, one_more, 120, 1)
    return found


def keep_sending(cluster, peer, subject, until):
    """By this host's server alone, whatever becomes of it; what was acknowledged."""
    acknowledged = []
    while time.monotonic() < until:
        with contextlib.suppress(OSError, Refused), connect(cluster, 1, [peer]) as nats:
            while time.monotonic() < until:
                word = os.urandom(6).hex().encode()
                if is_acknowledgement(nats.request(subject, word).payload):
                    acknowledged.append(word)
                time.sleep(0.1)
    return acknowledged


def cut_its_leader_off(cluster, stream):
    kith(cluster, "stream", "new", stream)
    leader = json.loads(kith(cluster, "-o", "json", "stream", stream))["leader"]
    addr = next(i["addr"] for i in instances(cluster, "kith-nats") if leader == "kith-nats-%s" % i["slot"])
    number = next(peer.number for peer in cluster.peers if peer.addr == addr)
    until = time.monotonic() + CUT_S + 10
    with ThreadPoolExecutor(3) as pool:
        senders = [pool.submit(keep_sending, cluster, peer, stream, until) for peer in cluster.peers]
        time.sleep(3)
        cluster.hosts.silence(number)
        time.sleep(CUT_S)
        cluster.hosts.heal(number)
    return {word for sender in senders for word in sender.result()}


def leaders_are_cut_off(cluster):
    """The server that leads a stream is cut off and comes back, again and again: all three have all messages, in one order."""
    for n in range(CUTS):
        is_whole(cluster)
        acknowledged = cut_its_leader_off(cluster, "CUT%d" % n)
        is_whole(cluster)
        found = copies(cluster, "CUT%d" % n)
        expect("what they lack", {server: acknowledged - set(kept) for server, kept in found.items()}, dict.fromkeys(found, set()))
        expect("different copies", len({tuple(kept) for kept in found.values()}), 1)
        print("%d messages in three copies" % len(acknowledged), flush=True)
    nothing_is_lost(cluster)


def main():
    named = {step.__name__: step for step in (servers_hang, hosts_fall_silent, leaders_are_cut_off)}
    if not set(sys.argv[1:]) <= set(named):
        sys.exit("the steps are: " + " ".join(named))
    fetch_subscriber()  # the namespaces reach no package mirror
    with Namespaces(4, net=NET) as hosts, free_path(hosts, 4), Side(hosts, "eu", [1, 2, 3], "") as cluster:
        begin(cluster, 3, "--tag", "messages-doors=mqtt")
        kith(cluster, "stream", "new", "ASK", "ask")
        kith(cluster, "stream", "new", "PASSED", "passed")
        kith(cluster, "apply", written(cluster, "once.yaml", ONCE), "--wait")
        kith(cluster, "rule", "apply", written(cluster, "pass.yaml", PASS))
        wait("calls", lambda: calls_are_answered(cluster, cluster.peers[0]), 60)
        wait("rules", lambda: passes(cluster, cluster.peers[0], "later.ask"), 60)
        for peer in cluster.peers:  # the first device has its server make the streams of MQTT, which needs all three
            wait("MQTT", lambda peer=peer: a_device_subscribes(cluster, peer), 60)
        status = story(*on(cluster, *(named[name] for name in sys.argv[1:] or named)))
        for service in ("kith-nats", "kith-rules", "kith-bus") if status else ():
            print(cluster.kith("logs", service, "-n", "40", addr=cluster.peers[0].socket, check=False).stdout)
        return status


if __name__ == "__main__":
    finish(main)
