#!/usr/bin/python3
"""Logs are shipped to a real rsyslog, a real journald, and an OTLP receiver that decodes with OpenTelemetry's own definitions."""
import contextlib
import datetime
import json
import os
import pathlib
import re
import signal
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import procfs  # noqa: E402
from addresses import loopback_net  # noqa: E402
from cluster import Cluster, Failed, Peer, expect, finish, on, story, wait  # noqa: E402
from drivers.log_receivers import Journald, Rsyslog  # noqa: E402
from drivers.otlp_receiver import Receiver  # noqa: E402

NET = loopback_net()
OUTAGE_S = 60
REPEATED_S = 5  # lines that were printed so shortly before a failure may arrive twice
FORGED = '<11>1 - evil app - - [kith@32473 service="other"] forged'
ODD = b"\x1b[2Jcleared\r\n" + b"nul\x00 invalid\xff\n" + FORGED.encode() + b"\n" + "€".encode() * 30000 + b"\n"


def serve(cluster, name, script, **keys):
    path = pathlib.Path(cluster.folder, name + ".yaml")
    path.write_text(json.dumps({"service": name, "run": {"exec": ["sh", "-c", script + "; exec sleep 1000"]}, "min_up": "100ms", **keys}))
    cluster.peers[0].kith("apply", str(path), "--wait", timeout=90)


def serve_odd(cluster, name, **keys):
    path = pathlib.Path(cluster.folder, "odd.bin")
    path.write_bytes(ODD)
    serve(cluster, name, "cat %s; echo failure >&2" % path, **keys)


def shippers(peer):
    """The ids of its threads that ship logs."""
    found = set()
    for path in pathlib.Path("/proc/%d/task" % peer.pid).glob("*/comm"):
        with contextlib.suppress(OSError):
            found |= {path.parent.name} if path.read_text().strip() in ("otlp_logs", "syslog", "journald") else set()
    return found


def ship(cluster, *flags):
    """Changes the settings, and waits until no host uses the former ones."""
    before = [shippers(peer) for peer in cluster.peers]
    cluster.peers[0].kith("telemetry", "set", *flags)
    wait("the former threads to end", lambda: not any(shippers(peer) & old for peer, old in zip(cluster.peers, before)), 30)


def exports(cluster, sink):
    return [e for peer in cluster.peers for e in peer.ask("telemetry")["exports"] if (e["sink"], e["host"]) == (sink, peer.name)]


def await_failure(cluster, sink, cause):
    wait("%s to fail with `%s`" % (sink, cause),
         lambda: any(e["state"] == "failing" and cause in e["error"] for e in exports(cluster, sink)), 60)


def in_syslog(cluster, service):
    return [e for e in cluster.rsyslog.entries() if e["programname"] == service]


def in_otlp(cluster, service):
    return [r for r in cluster.otlp.logs() if r["resource"]["service.name"] == service]


def lines_carry_their_origin(cluster):
    """Only what is printed after the sink was added, and not for a service that has opted out."""
    serve(cluster, "early", "echo too early")
    wait("its line", lambda: cluster.peers[0].kith("logs", "early"), 30)
    ship(cluster, "--logs", "otlp,syslog", "--syslog", cluster.rsyslog.tcp, "--endpoint", cluster.otlp.url)
    serve(cluster, "private", "echo private", logs={"ship": False})
    serve(cluster, "web", "echo out; sleep 0.1; echo err >&2", stack="shop")
    instance = cluster.peers[0].ask("instances", "shop-web")[0]
    origin = {"stack": "shop", "service": "shop-web", "slot": "0", "instance": instance["id"], "host": instance["node_name"]}
    stored = wait("both lines", lambda: (s := cluster.peers[0].kith("logs", "shop-web", "-o", "json").splitlines())[1:] and s, 30)
    times = [datetime.datetime.fromisoformat(json.loads(line)["time"]) for line in stored]
    entries = wait("them in rsyslog", lambda: (e := in_syslog(cluster, "shop-web"))[1:] and e, 30)
    expect("rsyslog", [(e["msg"], e["msgid"], e["syslogseverity"], e["hostname"], e["kith"]) for e in entries],
           [("out", "stdout", "6", origin["host"], origin), ("err", "stderr", "3", origin["host"], origin)])
    expect("rsyslog's times", [datetime.datetime.fromisoformat(e["timereported"]) for e in entries], times)
    records = wait("them by OTLP", lambda: (r := in_otlp(cluster, "shop-web"))[1:] and r, 30)
    names = {"stack": "service.namespace", "service": "service.name", "slot": "kith.slot", "instance": "service.instance.id",
             "host": "host.name"}
    expect("OTLP", [(r["body"], r["attributes"]["log.iostream"], {k: r["resource"][v] for k, v in names.items()}) for r in records],
           [("out", "stdout", origin), ("err", "stderr", origin)])
    expect("OTLP's times", [r["timeUnixNano"] // 10**6 for r in records], [round(1000 * t.timestamp()) for t in times])
    expect("the others", [find(cluster, name) for find in (in_syslog, in_otlp) for name in ("early", "private")], 4 * [[]])


def odd_output_stays_text(cluster):
    """Escapes, binary output, a forged header and a long line, by OTLP and by each transport of syslog."""
    def acknowledged():
        return sum(e["sent"] for e in exports(cluster, "otlp_logs"))

    for transport in ("udp", "unix", "tcp"):
        ship(cluster, "--syslog", getattr(cluster.rsyslog, transport))
        before = acknowledged()
        serve_odd(cluster, transport)

        def texts(service=transport):
            found = [re.sub(r'^ \[kith@32473 service="%s" [^]]*\] ' % service, "", e["msg"]) for e in in_syslog(cluster, service)]
            return "failure" in found and "".join(found).count("€") == 30000 and [t for t in found if t[0] != "€" and t != "failure"]

        expect("by " + transport, wait("all of it by " + transport, texts, 30), [r"\x1b[2Jcleared", r"nul\x00 invalid\xff", FORGED])
        # The next change of the settings would cancel a request that is under way, and its records would arrive twice.
        wait("all six records by OTLP", lambda before=before: acknowledged() >= before + 6, 30)
    expect("forged entries", in_syslog(cluster, "app"), [])
    records = [r for r in in_otlp(cluster, "udp") if r["body"] != "failure"]
    expect("by OTLP", [r["body"] for r in records[:3]], ["\x1b[2Jcleared", "nul\ufffd invalid\ufffd", FORGED])
    expect("its long line", ("".join(r["body"] for r in records[3:]), [r["attributes"].get("kith.log.partial") for r in records[3:]]),
           (30000 * "€", ["true", None]))


def check_sequence(what, lines, printed, failures):
    """Lines are (number, time), and failures (begin, end). A line follows its predecessor, or is from just before a failure."""
    highest = 0
    for number, at in lines:
        if number > highest + 1:
            raise Failed("%s: line %d follows %d" % (what, number, highest))
        if number <= highest and not any(begin - REPEATED_S < at < end + 1 for begin, end in failures):
            raise Failed("%s: line %d is repeated, %s s from the failures" % (what, number, [round(at - f, 1) for f, _ in failures]))
        highest = max(highest, number)
    expect(what, highest, printed)
    print("%s: %d lines, %d repeated" % (what, printed, len(lines) - printed))


def nothing_is_lost_in_an_outage(cluster):
    """The receivers are away for a minute. One daemon is killed meanwhile, and another one while it ships."""
    stop = pathlib.Path(cluster.folder, "stop")
    serve(cluster, "counter", "n=0; until test -e %s; do seq $((n + 1)) $((n += 10)); sleep 0.1; done; echo end" % stop, count=3)
    wait("the first lines", lambda: len(in_syslog(cluster, "counter")) > 2000, 60)
    began = time.time()
    cluster.rsyslog.stop()
    cluster.otlp.stop()
    failures = [(began, time.time())]
    await_failure(cluster, "syslog", "Connection refused")
    await_failure(cluster, "otlp_logs", "")
    cluster.peers[0].kill()
    time.sleep(5)
    cluster.peers[0].start()
    time.sleep(max(0, began + OUTAGE_S - time.time()))
    cluster.rsyslog.start()
    cluster.otlp.start()
    wait("both to work", lambda: all(e["state"] == "ok" for sink in ("syslog", "otlp_logs") for e in exports(cluster, sink)), 60)
    time.sleep(REPEATED_S)
    began = time.time()
    cluster.peers[1].kill()
    failures.append((began, time.time()))
    cluster.peers[1].start()
    cluster.wait_alive(60)
    stop.touch()
    instances = cluster.peers[0].ask("instances", "counter")
    wait("the last lines", lambda: sum(e["msg"] == "end" for e in in_syslog(cluster, "counter")) == 3 and
         sum(r["body"] == "end" for r in in_otlp(cluster, "counter")) == 3, 60)
    entries, records = in_syslog(cluster, "counter"), in_otlp(cluster, "counter")
    for i in instances:
        printed = int(cluster.peers[0].kith("logs", i["id"], "-n", "2").split()[0])
        by_syslog = [(int(e["msg"]), datetime.datetime.fromisoformat(e["timereported"]).timestamp())
                     for e in entries if e["procid"] == i["id"] and e["msg"] != "end"]
        by_otlp = [(int(r["body"]), r["timeUnixNano"] / 1e9)
                   for r in records if r["resource"]["service.instance.id"] == i["id"] and r["body"] != "end"]
        check_sequence("rsyslog, " + i["node_name"], by_syslog, printed, failures)
        check_sequence("OTLP, " + i["node_name"], by_otlp, printed, failures)


def refusals_are_shown_and_lose_nothing(cluster):
    """429 is honoured, and a wrong token holds the lines. Only records that the receiver blames are dropped."""
    for status in (429, 401):
        cluster.otlp.respond(status=status, retry_after=3)
        serve(cluster, "got-%d" % status, "echo held")
        await_failure(cluster, "otlp_logs", str(status))
        times = wait("a retry",
                     lambda s=status: (t := [r["time"] for r in cluster.otlp.requests() if r["status"] == s])[s == 429:] and t, 30)
        expect("the pause at %s" % times, status != 429 or times[1] - times[0] >= 2.9, True)
        cluster.otlp.respond()
        expect("the line", [r["body"] for r in wait("it", lambda s=status: in_otlp(cluster, "got-%d" % s), 60)], ["held"])
    expect("dropped", sum(e["dropped"] for e in exports(cluster, "otlp_logs")), 0)
    cluster.otlp.respond(status=400, message="too old")
    serve(cluster, "got-400", "echo refused")
    await_failure(cluster, "otlp_logs", "too old")
    wait("its count", lambda: sum(e["dropped"] for e in exports(cluster, "otlp_logs")) == 1, 30)
    cluster.otlp.respond()


def a_wrong_port_loses_nothing(cluster):
    ship(cluster, "--logs", "syslog", "--syslog", cluster.otlp.url.replace("http", "tcp"))
    serve(cluster, "misled", "echo held")
    await_failure(cluster, "syslog", "no syslog server")
    ship(cluster, "--syslog", cluster.rsyslog.tcp)
    wait("the line", lambda: in_syslog(cluster, "misled"), 30)


def a_receiver_that_hangs_blocks_nothing(cluster):
    """A service prints 200 MB meanwhile. Memory and disk stay bounded, and the receivers learn what they have missed."""
    ship(cluster, "--logs", "otlp,syslog")
    before = [procfs.memory_mib(peer.pid, "Rss") for peer in cluster.peers]
    cluster.otlp.respond(hang=True)
    cluster.rsyslog.process.send_signal(signal.SIGSTOP)
    try:
        serve(cluster, "flood", "seq -f %0999.0f 1000; sleep 2; yes $(printf %0999d 0) | head -n 199000; echo end", logs={"size": "2MiB"})
        wait("the end of the flood", lambda: cluster.peers[0].kith("logs", "flood", "-n", "1") == "end\n", 60)
        await_failure(cluster, "syslog", "does not read")
        await_failure(cluster, "otlp_logs", "")
        wait("kith status to report it", lambda: "syslog fails" in cluster.peers[0].kith("status", check=False).stdout, 30)
        grown = max(procfs.memory_mib(peer.pid, "Rss") - was for peer, was in zip(cluster.peers, before))
        expect("%.1f MiB more memory" % grown, grown < 40, True)
    finally:
        cluster.rsyslog.process.send_signal(signal.SIGCONT)
        cluster.otlp.respond()
    for what, find in (("rsyslog", lambda: [e["msg"] for e in in_syslog(cluster, "flood")]),
                       ("OTLP", lambda: [r["body"] for r in in_otlp(cluster, "flood")])):
        lines = wait("the end in " + what, lambda find=find: (found := find())[-1:] == ["end"] and found, 90)
        expect("lines and gaps in " + what, sum(int(line.split()[0]) if "missing" in line else len(line) + 1 for line in lines),
               200_000_004)
    wait("the loss to be counted", lambda: any(e["dropped"] for e in exports(cluster, "syslog")), 30)


def switching_off_leaves_no_thread(cluster):
    expect("while it ships", [len(shippers(peer)) for peer in cluster.peers], [2, 2, 2])
    ship(cluster, "--logs", "off")
    expect("afterwards", [shippers(peer) for peer in cluster.peers], 3 * [set()])


def the_journal_has_fields():
    """No output can pass for a field."""
    with Journald() as journald, Cluster(1) as cluster:
        class JournalPeer(Peer):
            def command(self, *flags):
                return [*journald.prefix, *super().command(*flags)]

        cluster.peers = [JournalPeer(cluster, 1)]
        cluster.start().wait_alive(60)
        ship(cluster, "--logs", "journald")
        serve_odd(cluster, "odd", stack="shop")
        instance = cluster.peers[0].ask("instances")[0]["id"]
        entries = wait("all entries", lambda: (e := journald.entries("KITH_SERVICE=shop-odd"))[5:] and e, 30)
        expect("their origin",
               {(e["KITH_STACK"], e["KITH_SLOT"], e["KITH_INSTANCE"], e["KITH_HOST"], e["SYSLOG_IDENTIFIER"]) for e in entries},
               {("shop", "0", instance, "h1", "shop-odd")})
        expect("errors", [(e["MESSAGE"], e["KITH_STREAM"]) for e in entries if e["PRIORITY"] == "3"], [("failure", "stderr")])
        output = b"".join((e["MESSAGE"].encode() if isinstance(e["MESSAGE"], str) else bytes(e["MESSAGE"])) +
                          (b"" if "KITH_PARTIAL" in e else b"\n") for e in entries if e["PRIORITY"] == "6")
        expect("the output", output == ODD.replace(b"\r", b""), True)


def main():
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(Cluster(3, net=NET))
        cluster.otlp = stack.enter_context(Receiver(cluster.folder, NET + ".9"))
        cluster.rsyslog = stack.enter_context(Rsyslog(cluster.folder, NET + ".9"))
        cluster.start().wait_alive(60)
        return story(*on(cluster, lines_carry_their_origin, odd_output_stays_text, nothing_is_lost_in_an_outage,
                         refusals_are_shown_and_lose_nothing, a_wrong_port_loses_nothing, a_receiver_that_hangs_blocks_nothing,
                         switching_off_leaves_no_thread),
                     the_journal_has_fields)


if __name__ == "__main__":
    finish(main)
