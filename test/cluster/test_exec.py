#!/usr/bin/python3
"""`kith exec`: programs beside an instance, asked for at another host; in its folder, or its container, also when that has moved."""
import os
import pty
import re
import signal
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support/labs"))
import images  # noqa: E402
from cluster import Cluster, expect, expect_in, finish, on, story, wait  # noqa: E402

PLAIN = """
service: plain
run: {exec: [sleep, "1000"]}
env: {COLOUR: "dark blue"}
"""
BOXED = """
service: boxed
run: {image: "oci:%s:web", exec: [sleep, "1000"]}
env: {COLOUR: "dark blue"}
volumes: [{data: /data}]
"""


def command(cluster, *words):
    """At the peer that does not have the instance, if there is one."""
    return [cluster.program("kith"), "-a", cluster.asked.socket, "exec", *words]


def run(cluster, *words, given=b""):
    done = subprocess.run(command(cluster, *words), input=given, capture_output=True, timeout=60, check=False)
    return done.returncode, done.stdout, done.stderr


def place(cluster, text, name):
    path = os.path.join(cluster.folder, name + ".yaml")
    with open(path, "w", encoding="utf-8") as f:
        f.write(text)
    cluster.peers[0].kith("apply", path)
    cluster.wait_healthy(60)
    node = cluster.peers[0].ask("instances", name)[0]["node_name"]
    cluster.asked = next(p for p in cluster.peers if p.name != node)
    wait("the other host to know it", lambda: [i for i in cluster.asked.ask("instances", name) if i["state"] == "running"], 30)


def command_lines():
    found = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            with open("/proc/%s/cmdline" % pid, "rb") as f:
                found.append(f.read())
        except OSError:
            pass
    return found


def it_is_a_program(cluster, name):
    """Variables, input, output, errors and exit status are its own."""
    expect("its words", run(cluster, name, "--", "sh", "-c", "echo $COLOUR; echo wrong >&2; exit 3"), (3, b"dark blue\n", b"wrong\n"))
    much = os.urandom(300000)
    status, out, _ = run(cluster, name, "--", "cat", given=much)
    expect("what cat gives back", (status, out == much), (0, True))
    status, _, errors = run(cluster, name, "--", "no-such-program")
    expect("a program that is not there", (status, b"no-such-program" in errors), (127, True))


def with_other_settings(cluster, name):
    """-u, -e and -w replace the instance's user, variables and directory."""
    os.environ["PASSED"] = "on"
    flags = ("-iT", "-e", "COLOUR=red", "-e", "COLOUR=a=b,c", "-e", "PASSED", "-e", "EMPTY=", "-e", "ABSENT", "-w", "/etc")
    script = "echo $COLOUR $PASSED ${EMPTY-unset} ${ABSENT-unset} $(pwd) $(cat); exit 3"
    expect("its settings", run(cluster, *flags, name, "--", "sh", "-c", script, given=b"input"),
           (3, b"a=b,c on unset /etc input\n", b""))
    for flag in ("-u", "-w"):
        status, _, errors = run(cluster, flag, "/absent", name, "true")
        expect("a wrong %s: %s" % (flag, errors), (status, b"/absent" in errors), (127, True))
    if os.geteuid() == 0:
        script = "echo $COLOUR $(id -u) $(id -G) $(grep CapEff /proc/self/status)"
        expect("another user", run(cluster, "-u", "daemon", name, "--", "sh", "-c", script),
               (0, b"dark blue 1 1 CapEff: 0000000000000000\n", b""))
        expect("root", run(cluster, "-u", "0", name, "--", "id", "-u"), (0, b"0\n", b""))
    nothing_stays(cluster, "-eA=b", name)
    it_is_a_terminal(cluster, "-it", "-eA=b", name)


def nothing_stays(cluster, *target):
    """What it has started ends with it, and it ends with the one who wanted it."""
    expect("one that leaves something", run(cluster, *target, "--", "sh", "-c", "sleep 76543 & exit 0")[0], 0)
    process = subprocess.Popen(command(cluster, *target, "--", "sleep", "76544"), stdin=subprocess.DEVNULL)
    wait("it to run", lambda: b"sleep\x0076544\0" in command_lines(), 30)
    process.send_signal(signal.SIGINT)
    expect("its status", process.wait(30), 130)
    wait("both to be gone", lambda: not any(re.search(rb"^sleep\0007654", one) for one in command_lines()), 30)


def a_daemon_stays(cluster, name):
    """As in Docker, a daemon outlives the command. RabbitMQ needs the one that its health check may have started."""
    script = "busybox setsid sh -c 'touch /data/up; exec sleep 76555' >/dev/null 2>&1 & sleep 76556 & until [ -e /data/up ]; do :; done"
    expect("the command", run(cluster, name, "--", "sh", "-c", script)[0], 0)
    wait("the end of the background job", lambda: not any(b"sleep" in one and b"76556" in one for one in command_lines()), 30)
    wait("the daemon", lambda: b"sleep\x0076555\0" in command_lines(), 10)


def it_is_a_terminal(cluster, *target):
    """On a terminal it is one there, with its size and Ctrl-C."""
    pid, master = pty.fork()
    if pid == 0:
        words = command(cluster, *target, "--", "sh", "-c", "stty size 2>/dev/null; test -t 0 && echo terminal $TERM; cat; echo after $?")
        os.execv(words[0], words)
    seen = b""

    def read(what):
        nonlocal seen
        until = time.monotonic() + 30
        while what not in seen and time.monotonic() < until:
            seen += os.read(master, 4096)
        expect_in("%r on the terminal" % what, what, seen)

    read(b"terminal xterm")
    os.write(master, b"typed\r")
    read(b"typed\r\ntyped")
    os.write(master, b"\x03")
    _, status = os.waitpid(pid, 0)
    expect("its status", os.waitstatus_to_exitcode(status), 130)


def beside_a_process(cluster):
    """Beside a process: its user, folder and variables; asked for at another host."""
    place(cluster, PLAIN, "plain")
    for step in (it_is_a_program, nothing_stays, it_is_a_terminal, with_other_settings):
        step(cluster, "plain")
    expect("its folder", run(cluster, "plain/0", "--", "pwd")[1].endswith(b"/data/plain/0\n"), True)


def one_after_another(cluster):
    """Programs that have ended do not count against the host's limit of 256 sessions."""
    for n in range(270):
        expect("program %d" % n, run(cluster, "plain", "--", "true")[::2], (0, b""))


def while_the_service_scales(cluster):
    """A session continues when its service gets a second instance. The name alone then means the first replica."""
    with subprocess.Popen(command(cluster, "plain", "--", "cat"), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, bufsize=0) as process:
        process.stdin.write(b"before\n")
        expect("the first line", process.stdout.readline(), b"before\n")
        cluster.peers[0].kith("scale", "plain", "2")
        wait("the second replica", lambda: run(cluster, "plain/1", "--", "true")[0] == 0, 30)
        expect("the directory", run(cluster, "plain", "--", "pwd"), run(cluster, "plain/0", "--", "pwd"))
        expect("the rest and the status", (process.communicate(b"after\n", 30)[0], process.returncode), (b"after\n", 0))


def an_interrupted_upload(cluster):
    """An upload that is interrupted leaves the existing file as it was, and a complete one replaces its content."""
    kith = [cluster.program("kith"), "-a", cluster.asked.socket]
    expect("the file", run(cluster, "plain/0", "--", "sh", "-c", "mkdir in; echo old >in/real; ln -s real in/file")[0], 0)
    with subprocess.Popen([*kith, "cp", "/dev/stdin", "plain/0:in/file"], stdin=subprocess.PIPE, bufsize=0) as process:
        process.stdin.write(bytes(1 << 20))  # more than the pipes hold, so a part has arrived
        process.terminate()
        expect("its status", process.wait(30), -signal.SIGTERM)
    wait("its shell to exit", lambda: not any(b"\0in/file\0" in one for one in command_lines()), 20)  # silence takes 30 s
    listing = ("plain/0", "--", "sh", "-c", "cd in; echo *; head -c 9 real")
    expect("after the interruption", run(cluster, *listing)[1], b"file real\nold\n")
    subprocess.run([*kith, "cp", "/dev/stdin", "plain/0:in/file"], input=b"new\n", timeout=60, check=True)
    expect("after a complete upload", run(cluster, *listing)[1], b"file real\nnew\n")


def an_upload_that_ends_early(cluster):
    """Input that ends early, as it does when the instance's daemon exits, does not replace an existing file."""
    with tempfile.NamedTemporaryFile() as source:
        source.truncate(1 << 30)
        words = [cluster.program("kith"), "-a", cluster.asked.socket, "cp", source.name, "plain/0:in/file"]
        with subprocess.Popen(words, stderr=subprocess.PIPE) as process:
            try:
                wait("its shell", lambda: any(b"\0in/file\0" in one for one in command_lines()), 30)
            finally:
                source.truncate(0)
            expect_in("the message", b"incomplete", process.communicate(timeout=60)[1])
    expect("the status and the file", (process.returncode, run(cluster, "plain/0", "--", "head", "-c", "9", "in/real")[1]),
           (1, b"new\n"))


def when_the_instance_stops(cluster):
    """A program is killed when its instance stops, as in a container, so it cannot write to data that have moved."""
    words = command(cluster, "plain/1", "--", "sh", "-c", "echo started; sleep 600")
    wait("the second instance", lambda: run(cluster, "plain/1", "--", "true")[0] == 0, 30)
    with subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        try:
            expect("the first line", process.stdout.readline(), b"started\n")
            cluster.peers[0].kith("scale", "plain", "1")
            errors = process.communicate(timeout=30)[1]
        finally:
            process.kill()
    expect("the message and the status", (errors, process.returncode), (b"kith: the instance has stopped\n", 137))


def in_a_container(cluster):
    """In a container: its files and processes."""
    images.need()
    layout = os.path.join(cluster.folder, "layout")
    files = images.layer({"etc/passwd": "root:x:0:0::/:/bin/sh\ndaemon:x:1:1::/:/bin/sh\n", "data": None}, owners={"data": 1000})
    images.write_image(layout, "web", [files], {"Env": ["PATH=/bin"]})
    place(cluster, BOXED % layout, "boxed")
    for step in (it_is_a_program, nothing_stays, a_daemon_stays, it_is_a_terminal, with_other_settings):
        step(cluster, "boxed")
    expect("its files", run(cluster, "boxed", "--", "ls", "/etc")[1], b"hosts\npasswd\nresolv.conf\n")


def after_a_move(cluster):
    """A container goes to the other host with its data, which keep their owner."""
    images.need("rsync")
    expect("a file for it", run(cluster, "boxed", "--", "sh", "-c", "echo kept > /data/file")[0], 0)
    cluster.peers[0].kith("move", "boxed/0", cluster.asked.name)
    wait("it to run there", lambda: [i for i in cluster.peers[0].ask("instances", "boxed")
                                     if i["node_name"] == cluster.asked.name and i["state"] == "running"], 120)
    expect("its file", run(cluster, "boxed", "--", "cat", "/data/file")[1], b"kept\n")
    expect("its folder's owner", run(cluster, "boxed", "--", "stat", "-c", "%u", "/data")[1], b"1000\n")


def who_is_wrong(cluster):
    """What cannot be is said."""
    for words, said in ((["none", "--", "ls"], b"no service none"), (["plain"], b"needs")):
        status, _, errors = run(cluster, *words)
        expect("kith exec %s: %s" % (" ".join(words), errors), status != 0 and (said in errors or status == 2), True)
    for line, said in (("plain grep -i x", b"write -- before 'grep'"), ("-it plain sh", b"not a terminal"), ("-tT plain sh", b"exclude"),
                       ("-w etc plain sh", b"absolute"), ("-e =x plain sh", b"name of a variable")):
        expect_in("kith exec " + line, said, run(cluster, *line.split())[2])
    words = [cluster.program("kith"), "-a", cluster.asked.socket, "forward", "plain/7", "0:80"]
    with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        process.stdout.readline()
        process.kill()
        expect_in("a forward to a missing slot", b"plain/7 is not running", process.stderr.read())


def main():
    with Cluster(2) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        return story(*on(cluster, beside_a_process, one_after_another, while_the_service_scales,
                         an_interrupted_upload, an_upload_that_ends_early, when_the_instance_stops, in_a_container,
                         after_a_move, who_is_wrong))


finish(main)
