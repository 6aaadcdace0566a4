#!/usr/bin/python3
"""The output of instances on three hosts: its retention, `kith logs`, the HTTP API, and output that is hard to handle."""
import contextlib
import json
import os
import pathlib
import pty
import signal
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
import web  # noqa: E402
from cluster import Cluster, Failed, Skipped, expect, expect_in, finish, on, story, wait  # noqa: E402


def describe(cluster, name, script, **keys):
    path = pathlib.Path(cluster.folder, name + ".yaml")
    path.write_text(json.dumps({"service": name, "run": {"exec": ["sh", "-c", script]}, **keys}))
    return str(path)


def serve(cluster, name, script, **keys):
    cluster.peers[0].kith("apply", describe(cluster, name, script + "; exec sleep 1000", min_up="100ms", **keys), "--wait", timeout=90)


def records(peer, *words):
    return [json.loads(line) for line in peer.kith("logs", "-o", "json", *words).split("\n") if line]


def texts(peer, *words):
    return [r["text"] for r in records(peer, *words)]


def command(peer, *words):
    return [peer.cluster.program("kith"), "-a", peer.socket, *words]


def stored_bytes(cluster, instance):
    total = 0
    for kind in ("out", "ix"):
        for path in pathlib.Path(cluster.folder).glob("h*/run/%s/%s-*" % (instance, kind)):
            with contextlib.suppress(FileNotFoundError):  # the retention has just removed it
                total += path.stat().st_size
    return total


def gate(cluster, name):
    """A file, and a command that waits until it exists."""
    path = pathlib.Path(cluster.folder, name)
    return path, "until test -e %s; do sleep 0.05; done" % path


def a_crash_loop_keeps_its_cause(cluster):
    peer = cluster.peers[0]
    script = "if test -e ${data}/lock; then echo locked >&2; else touch ${data}/lock; echo cause >&2; fi; exit 1"
    peer.kith("apply", describe(cluster, "loop", script, restart={"backoff": ["100ms"]}))
    wait("eight starts", lambda: len(texts(peer, "loop", "--all")) >= 8, 60)
    expect("the first lines", texts(peer, "loop", "--all")[:2], ["cause", "locked"])
    peer.kith("rm", "loop", "--wait")


def services_are_merged_and_filtered(cluster):
    """Over several services and hosts: by time, by stream and by text."""
    peer = cluster.peers[1]
    later, waits = gate(cluster, "later")
    serve(cluster, "front", "echo early; %s; echo late 1+1" % waits, count=3)
    serve(cluster, "back", "echo early failure >&2; %s; echo late failure >&2" % waits)
    wait("the early lines", lambda: len(texts(peer, "front", "back")) == 4, 30)
    between = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 1))
    time.sleep(1.1)
    later.touch()
    found = wait("the late lines", lambda: (r := records(peer, "front", "back")) and len(r) == 8 and r, 30)
    expect("their order", [r["time"] for r in found], sorted(r["time"] for r in found))
    expect("their origins", {(r["service"], r["slot"], r["host"], r["instance"]) for r in found},
           {(i["service"], i["slot"], i["node_name"], i["id"]) for i in peer.ask("instances")})
    expect("stderr", texts(peer, "front", "back", "--stream", "stderr"), ["early failure", "late failure"])
    expect("since", sorted(texts(peer, "front", "back", "--since", between)), 3 * ["late 1+1"] + ["late failure"])
    expect("until", texts(peer, "back", "--until", between), ["early failure"])
    expect("grep", texts(peer, "front", "back", "--grep", r"^late \d\+1$"), 3 * ["late 1+1"])
    expect("no history", peer.kith("logs", "back", "--tail", "0"), "")
    expect("Unix time", len(texts(peer, "back", "--since", "%d" % (time.time() - 3600))), 2)
    expect("errors for three instances", peer.kith("logs", "front", "--grep", "(", check=False).stderr.count("\n"), 1)
    expect("the last match", peer.kith("logs", "back", "--grep", "early", "-n", "1"), "early failure\n")
    for words, cause in ((["--grep", "("], "not a regular expression"), (["--since", "yesterday"], "--since"),
                         (["--stream", "out"], "stdout or"), (["--since", "1m", "--until", "2m"], "earlier than"), (["nobody"], "nobody")):
        done = peer.kith("logs", "back", *words, check=False)
        expect("%s: %s" % (words, done.stderr), (done.returncode != 0, cause in done.stderr), (True, True))
    peer.kith("rm", "front", "back", "--wait")


def former_instances_are_found_on_any_host(cluster):
    """After a removal and a restart of a daemon; also over HTTP."""
    peer = cluster.peers[2]
    serve(cluster, "app", "echo version 1", count=3)
    peer.kith("rm", "app", "--wait")
    serve(cluster, "app", "echo version 2", count=3)
    wait("only the current instances", lambda: texts(peer, "app") == 3 * ["version 2"], 30)
    expect("with the former ones", sorted(texts(peer, "app", "--all")), 3 * ["version 1"] + 3 * ["version 2"])
    peer.kith("rm", "app", "--wait")
    cluster.peers[0].kill()
    cluster.peers[0].start()
    cluster.wait_alive(60)
    found = wait("the output of the removed service", lambda: (r := records(peer, "app", "--grep", "version")) and len(r) == 6 and r, 30)
    expect("by the id of an instance", texts(peer, found[0]["instance"]), [found[0]["text"]])
    token = pathlib.Path(peer.data, "http.token").read_text().strip()

    def get(path):
        return json.loads(web.curl("-H", "Authorization: Bearer " + token, web.url(peer, "/api/v1/services/app/logs" + path))[2])

    stored = get("")
    expect("the stored outputs", ({s["instance"] for s in stored["logs"]}, stored["missing"]), ({r["instance"] for r in found}, []))
    lines = [line["text"] for s in stored["logs"] for line in get("/%s?node=%s&grep=1&since=1h" % (s["instance"], s["node"]))["lines"]]
    expect("a search over HTTP", lines, 3 * ["version 1"])


def the_retention_is_kept_and_the_gap_is_named(cluster):
    """It is changed without a restart."""
    peer, script = cluster.peers[0], "seq -f %099.0f 20000"
    serve(cluster, "chatty", script)
    wait("all lines", lambda: len(peer.kith("logs", "chatty", "--all").split()) == 20000, 30)
    instance = peer.ask("instances", "chatty")[0]
    serve(cluster, "chatty", script, logs={"size": "64KiB"})
    wait("the files to shrink", lambda: stored_bytes(cluster, instance["id"]) <= 65536, 30)
    expect("the newest lines", peer.kith("logs", "chatty", "--all").split()[-400:], ["%099d" % n for n in range(19601, 20001)])
    expect("the process", [(i["id"], i["restarts"]) for i in peer.ask("instances", "chatty")], [(instance["id"], 0)])
    serve(cluster, "chatty", script + "; true", logs={"size": "64KiB"})
    wait("the last line of the second start", lambda: records(peer, "chatty", "-n", "1")[-1]["offset"] == 3999900, 30)
    gap, *lines = records(peer, instance["id"], "--all")
    expect("the gap and the rest", (gap["gap"], gap["bytes"] + 100 * len(lines), len(lines) > 450), ("expired", 4000000, True))
    done = peer.kith("logs", instance["id"], "--all", check=False)
    expect_in("the warning", "%d bytes of output are missing" % gap["bytes"], done.stderr)
    peer.kith("rm", "chatty", "--wait")


def run_with_slow_reader(cluster, name, **keys):
    """The job prints 12 MB and ends before anything is read."""
    peer = cluster.peers[0]
    job = describe(cluster, name, "seq -f %099.0f 120000; echo finished >&2", job="manual", **keys)
    with subprocess.Popen(command(peer, "run", job), stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as run:
        try:
            wait("the job's end", lambda: any(j["service"] == name and j["exit_status"] == 0 for j in peer.ask("jobs")), 60)
            out, err = run.communicate(timeout=60)
        finally:
            run.kill()
    return run.returncode, out.split(), err


def a_slow_reader_gets_all_or_an_error(cluster):
    status, lines, err = run_with_slow_reader(cluster, "dump")
    expect("within the retention", (status, lines == ["%099d" % n for n in range(1, 120001)], err), (0, True, "finished\n"))
    status, lines, err = run_with_slow_reader(cluster, "small", logs={"size": "1MiB"})
    expect("beyond it", (status, "bytes of output are missing" in err, {len(line) for line in lines}), (1, True, {99}))


def following_includes_new_instances(cluster):
    peer, path = cluster.peers[1], pathlib.Path(cluster.folder, "followed")
    serve(cluster, "moving", "echo noise; echo wanted 1")
    wait("the other host to know it", lambda: peer.ask("instances", "moving"), 30)
    with path.open("w") as out, subprocess.Popen(command(peer, "logs", "moving", "-f", "--grep", "wanted"), stdout=out) as follower:
        try:
            wait("the first line", lambda: "wanted 1" in path.read_text(), 30)
            serve(cluster, "moving", "echo noise; echo wanted 2")
            wait("the line of the successor", lambda: "wanted 2" in path.read_text(), 30)
        finally:
            follower.kill()
    expect("lines", len(path.read_text().splitlines()), 2)
    peer.kith("rm", "moving", "--wait")


def odd_output_arrives_whole_and_harmless(cluster):
    """A line of 10 MB, all byte values, and terminal escapes."""
    peer, path = cluster.peers[1], pathlib.Path(cluster.folder, "odd.bin")
    printed = 10_000_000 * b"x" + b"\n" + 64 * bytes(range(256)) + b"\n\x1b]0;title\x07\x1b[2Jcleared\r\n"
    path.write_bytes(printed)
    serve(cluster, "odd", "cat %s" % path)
    wait("the same bytes in a pipe",
         lambda: subprocess.run(command(peer, "logs", "odd", "--all"), capture_output=True, check=False).stdout == printed, 60)
    parts = records(peer, "odd", "--all", "--grep", "xxx")
    expect("the parts of the long line", (sum(len(r["text"]) for r in parts), [r.get("partial") for r in parts[-2:]]),
           (10_000_000, [True, None]))
    expect("in JSON", texts(peer, "odd", "--grep", "cleared$"), ["\x1b]0;title\x07\x1b[2Jcleared\r"])
    ours, theirs = pty.openpty()
    subprocess.run(command(peer, "logs", "odd", "-n", "1"), stdout=theirs, check=True, timeout=30)
    expect("on a terminal", os.read(ours, 4096), rb"\x1b]0;title\x07\x1b[2Jcleared\x0d" + b"\r\n")
    os.close(ours)
    os.close(theirs)
    peer.kith("rm", "odd", "--wait")


def a_host_that_does_not_respond_is_named(cluster):
    peer, away = cluster.peers[0], cluster.peers[2]
    away.signal(signal.SIGSTOP)
    try:
        done = peer.kith("logs", "app", "--all", check=False, timeout=60)
    finally:
        away.signal(signal.SIGCONT)
    expect(done.stderr, ("version" in done.stdout, "warning: h3" in done.stderr, done.returncode), (True, True, 1))


def a_full_disk_stops_no_service():
    """The output that could not be written is a gap, and later output is stored again."""
    with Cluster(1) as cluster:
        peer = cluster.peers[0]
        disk = pathlib.Path(peer.data, "run")
        disk.mkdir(parents=True)
        mount = ["mount", "-t", "tmpfs", "-o", "size=1m,mode=755", "kith-test", disk]
        if subprocess.run(mount, capture_output=True, check=False).returncode:
            raise Skipped("no small disk can be mounted here (needs root)")
        try:
            cluster.start().wait_alive(60)
            (full, awaits_full), (roomy, awaits_room) = gate(cluster, "full"), gate(cluster, "roomy")
            serve(cluster, "writer", "echo before; %s; seq -f %%099.0f 20000; %s; echo; echo after" % (awaits_full, awaits_room))
            wait("the first line", lambda: texts(peer, "writer") == ["before"], 30)
            subprocess.run(["dd", "if=/dev/zero", "of=%s/filler" % disk, "bs=4k", "count=1000"], capture_output=True, check=False)
            full.touch()
            wait("the gap", lambda: sum(r.get("bytes", 0) for r in records(peer, "writer", "--all")) > 1990000, 30)
            (disk / "filler").unlink()
            roomy.touch()
            wait("later output", lambda: texts(peer, "writer", "-n", "1") == ["after"], 30)
            done = peer.kith("logs", "writer", "--all", check=False)
            if not done.stdout.startswith("before\n") or "disk was full" not in done.stderr:
                raise Failed("%r, %r" % (done.stdout[:50], done.stderr))
            expect("restarts", [i["restarts"] for i in peer.ask("instances")], [0])
        finally:
            cluster.stop_hard()
            subprocess.run(["umount", "--lazy", disk], check=False)


def main():
    with Cluster(3) as cluster:
        cluster.start().wait_alive(60)
        return story(*on(cluster, a_crash_loop_keeps_its_cause, services_are_merged_and_filtered, former_instances_are_found_on_any_host,
                         the_retention_is_kept_and_the_gap_is_named, a_slow_reader_gets_all_or_an_error, following_includes_new_instances,
                         odd_output_arrives_whole_and_harmless, a_host_that_does_not_respond_is_named), a_full_disk_stops_no_service)


if __name__ == "__main__":
    finish(main)
