#!/usr/bin/python3
"""Backups through faults: killed daemons, targets that are away or full, wrong passwords, SFTP and S3."""
import concurrent.futures
import contextlib
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from addresses import loopback_net  # noqa: E402
from backup_lab import Backups, audit, commits  # noqa: E402
from cluster import Cluster, Skipped, expect, expect_in, finish, on, story, wait  # noqa: E402
from fetch import from_conda, sshd_command  # noqa: E402

NET = loopback_net()
SSHD = 'mount --bind "$0/passwd" /etc/passwd && mount -t tmpfs none /run && mkdir -m 755 /run/sshd && exec "$@"'

# Counts in two files, of which one is mapped, so that its time rarely changes. It answers checks, and ignores SIGTERM.
COUNTER = r"""
import mmap, os, signal, socket, sys, threading, time
os.chdir(sys.argv[1])
signal.signal(signal.SIGTERM, signal.SIG_IGN)
def serve(server):
    while True:
        with server.accept()[0] as client:
            client.recv(1000)
            client.sendall(b"HTTP/1.0 200 OK\r\n\r\n")
threading.Thread(target=serve, args=[socket.create_server((sys.argv[2], int(sys.argv[3])))], daemon=True).start()
mapped, written = (os.open(name, os.O_RDWR | os.O_CREAT, 0o644) for name in ("mapped", "acknowledged"))
os.ftruncate(mapped, 12)
memory = mmap.mmap(mapped, 12)
for n in range(int(os.pread(written, 12, 0) or 0) + 1, 10 ** 9):  # the count must rise across a restart, too
    memory[:] = b"%012d" % n
    os.pwrite(written, b"%012d" % n, 0)
    time.sleep(0.002)
"""


def counter(lab, backup="", more=""):
    return lab.write("counter.yaml", 'service: counter\nrun: {exec: [/usr/bin/python3, %s, "${data}", "${addr}", "${port.http}"]}\n'
                     "ports: {http: auto}\nstop: {grace: 8s}\nmin_up: 100ms\nplace: {require: {node.hostname: h2}}\n"
                     "backup: {to: %s%s}\n%s" % (lab.write("counter.py", COUNTER), lab.target, backup, more))


def back_up(lab, service, *flags):
    return re.search(r"saved as snapshot (\w+)", lab.kith("backups", "run", service, *flags))[1]


def is_stopped(pid):
    return pathlib.Path("/proc/%d/stat" % pid).read_text().rpartition(")")[2].split()[0] == "T"


def goes_on(data):
    count = commits(data)
    wait("the service to go on", lambda: commits(data) > count, 60)


@contextlib.contextmanager
def wrapped(program, first):
    """The hosts run this shell command before that program. /usr/local/bin is the test's own."""
    path = pathlib.Path("/usr/local/bin", program)
    path.write_text('#!/bin/sh\n%s\nexec %s "$@"\n' % (first, shutil.which(program)))
    path.chmod(0o755)
    try:
        yield
    finally:
        path.unlink()


def slow_capture(lab):
    return wrapped("rsync", 'while grep -q ") T " /proc/%d/stat; do sleep 0.05; done' % lab.instance("counter")["pid"])


def writes_through_mmap_are_captured(lab):
    """A mapped file is as current as the others, although its size and time say that it has not changed."""
    lab.kith("apply", counter(lab))
    lab.await_state("counter", "ok")
    for _ in range(2):
        copy = lab.extract("counter", back_up(lab, "counter")) / "data"
        expect_in("how far the mapped file is ahead", int((copy / "mapped").read_bytes()) - commits(copy), (0, 1))


def a_pause_is_bounded_and_fails_no_check(lab):
    """After `pause` the service goes on, and the backup fails. Its liveness check does not count meanwhile."""
    liveness = "liveness: {http: /, port: http, every: 200ms, timeout: 3s, fail: 2, start_period: 1m}\n"  # which its first success ends
    lab.kith("apply", counter(lab, ", pause: 12s", liveness), "--wait")
    pid, last = lab.instance("counter")["pid"], lab.status("counter")["snapshot"]
    with slow_capture(lab):
        lab.refusal("raise backup.pause", "backups", "run", "counter")
    goes_on(lab.data("counter"))
    expect("the process and the last backup", (lab.instance("counter")["pid"], lab.status("counter")["snapshot"]), (pid, last))


def a_killed_daemon_leaves_nothing_paused(lab):
    """The service goes on without kithd, long before its limit, and the next backup succeeds."""
    lab.kith("apply", counter(lab, ", pause: 1h"), "--wait")
    lab.await_state("counter", "ok")
    pid, peer, data = lab.instance("counter")["pid"], lab.holder("counter"), lab.data("counter")
    with slow_capture(lab):
        lab.kith("backups", "run", "counter", "--detach")
        wait("the pause", lambda: is_stopped(pid), 120)
        peer.kill()
        goes_on(data)
    peer.start()
    lab.cluster.wait_alive(60)
    wait("the outcome", lambda: "restarted" in lab.status("counter")["result"], 60)
    back_up(lab, "counter")


def a_killed_restic_leaves_no_lock(lab):
    """No other host could remove its lock for 30 minutes, so backups would fail after a move, a reboot or a takeover."""
    peer, locks, endless = lab.holder("counter"), lab.target / "counter/locks", lab.directory / "endless"
    os.mkfifo(endless)
    hang = 'case " $* " in *" backup "*) echo $$ >%s.pid; exec %s "$1" "$2" backup --stdin <>%s;; esac'
    for kill in (lambda: os.kill(int(endless.with_suffix(".pid").read_text()), signal.SIGKILL), peer.kill):
        with wrapped("restic", hang % (endless, shutil.which("restic"), endless)):
            lab.kith("backups", "run", "counter", "--detach")
            wait("the lock", lambda: list(locks.glob("?" * 64)), 120)
            kill()
            wait("the removal of the lock", lambda: not list(locks.iterdir()), 30)
        if not peer.process:
            peer.start()
            lab.cluster.wait_alive(60)
        wait("the outcome", lambda: lab.status("counter")["outcome"] == "failed", 60)
        back_up(lab, "counter")


def a_killed_daemon_completes_a_restore(lab):
    """kithd dies while it waits for the service to stop. The next one replaces the data before the service starts."""
    peer, data = lab.holder("counter"), lab.data("counter")
    (data / "later").write_text("")
    lab.kith("restore", "counter", "--detach")
    wait("the stop", lambda: "stopping" in [i["state"] for i in peer.ask("instances", "counter")], 120)
    lab.refusal("under way", "backups", "run", "counter")
    peer.kill()
    peer.start()
    lab.cluster.wait_alive(60)
    wait("the outcome", lambda: lab.status("counter")["outcome"] == "succeeded", 120)
    goes_on(lab.data("counter"))
    expect("the later file", (data / "later").exists(), False)
    lab.kith("rm", "counter")


def a_hanging_host_cancels_a_restore(lab):
    """After the command has reported the host as down, its restore does not replace what was written meanwhile."""
    lab.kith("apply", lab.bank("hangs", str(lab.target), "place: {require: {node.hostname: h2}}\n"))
    status = lab.await_state("hangs", "ok")
    expect("the snapshot's time", [s["time"] for s in lab.cluster.peers[0].ask("backups", "ls", "hangs")], [status["saved"]])
    lab.refusal("no slot 7", "restore", "hangs/7")
    pid, peer, gate = lab.instance("hangs")["pid"], lab.holder("hangs"), lab.directory / "gate"
    with wrapped("restic", "until test -e %s; do sleep 0.1; done" % gate), concurrent.futures.ThreadPoolExecutor() as pool:
        refused = pool.submit(lab.refusal, "its host is down", "restore", "hangs")
        lab.await_state("hangs", "restoring")
        peer.signal(signal.SIGSTOP)
        try:
            gate.touch()
            refused.result()
        finally:
            peer.signal(signal.SIGCONT)
    lab.cluster.wait_alive(60)
    wait("the outcome", lambda: "cancelled" in lab.status("hangs")["result"], 60)
    expect("the process", lab.instance("hangs")["pid"], pid)
    lab.kith("rm", "hangs")


def a_lost_repository_is_not_created_again(lab):
    """Neither a missing directory nor an empty one gets a new repository. An alert fires, and ends with the next backup."""
    lab.kith("apply", lab.bank("bank", "{to: %s, keep: 2}" % lab.target))
    lab.await_state("bank", "ok")
    pid = lab.instance("bank")["pid"]
    lab.target.rename(lab.directory / "away")
    lab.refusal("has no directory", "backups", "run", "bank")
    lab.target.mkdir()
    lab.refusal("cannot be found", "backups", "run", "bank")
    lab.refusal("no repository", "restore", "bank")
    wait("the alert", lambda: ("backup-failed", "bank") in [(a["rule"], a["subject"]) for a in lab.cluster.peers[0].ask("alerts")], 90)
    lab.target.rmdir()
    (lab.directory / "away").rename(lab.target)
    kept = [back_up(lab, "bank") for _ in range(2)]
    expect("the retention", [s["id"] for s in lab.cluster.peers[0].ask("backups", "ls", "bank")], kept)
    wait("its end", lambda: "backup-failed" not in [a["rule"] for a in lab.cluster.peers[0].ask("alerts")], 120)
    expect("the process", lab.instance("bank")["pid"], pid)


def wrong_passwords_commands_and_damage_change_nothing(lab):
    """Each is reported, and the service keeps its process and its data."""
    pid = lab.instance("bank")["pid"]
    lab.kith("secret", "set", "backup-password", lab.write("wrong", "wrong"))
    lab.refusal("password does not open", "backups", "run", "bank", "--force")
    lab.kith("secret", "set", "backup-password", str(lab.password))
    for command, reason in (("echo no database >&2; exit 3", "no database"), ("head -c 2000000 /dev/zero", "write to a file")):
        lab.kith("apply", lab.bank("bank", "{to: %s, before: {exec: [sh, -c, '%s']}}" % (lab.target, command)))
        lab.await_state("bank", "failed", reason)
    for pack in (lab.target / "bank/data").glob("*/*"):
        if pack.stat().st_size > 100000:
            pack.chmod(0o600)
            pack.write_bytes(bytes(pack.stat().st_size))
    lab.refusal("restic", "restore", "bank")
    goes_on(lab.data("bank"))
    expect("the process", lab.instance("bank")["pid"], pid)
    lab.kith("rm", "bank")


def replicas_share_a_repository(lab):
    """Three that start together create it once, and save at the same time. One of them is restored alone."""
    lab.kith("apply", lab.bank("three", str(lab.target), "count: 3\n"))
    wait("all backups", lambda: [b["state"] for b in lab.cluster.peers[0].ask("backups", "three")] == ["ok"] * 3, 180)
    said = lab.kith("backups", "run", "three")
    expect("the snapshots without a warning in " + said, len(re.findall(r"snapshot \w+\n", said)), 3)
    expect("the repository's keys", len(os.listdir(lab.target / "three/keys")), 1)
    lab.refusal("one slot", "restore", "three", "--snapshot", "0")
    before = {i["slot"]: i["pid"] for i in lab.cluster.peers[0].ask("instances", "three")}
    lab.kith("restore", "three/1")
    wait("one new process", lambda: [str(i["slot"]) for i in lab.cluster.peers[0].ask("instances", "three")
                                     if i["pid"] != before[i["slot"]]] == ["1"], 60)
    lab.kith("rm", "three")


def full_disks_are_reported(lab):
    """A local copy that does not fit is not made. A full target fails the backup."""
    small, peer = lab.directory / "small", lab.cluster.peers[0]
    work = pathlib.Path(peer.data, "data/_backups")
    with contextlib.ExitStack() as mounts:
        for path in (small, work):
            path.mkdir(parents=True, exist_ok=True)
            subprocess.run(["mount", "-t", "tmpfs", "-o", "size=2m", "none", path], check=True)
            mounts.callback(subprocess.run, ["umount", "--lazy", path], check=False)
        lab.kith("apply", lab.bank("tight", "{to: %s, before: {exec: [sh, -c, 'until test -s acknowledged; do sleep 1; done']}}" % small,
                                   "place: {require: {node.hostname: h1}}\n"))
        pid = lab.instance("tight")["pid"]
        lab.await_state("tight", "failed", "not enough disk space")
        subprocess.run(["mount", "-o", "remount,size=100m", work], check=True)
        lab.refusal("no space left", "backups", "run", "tight")
        goes_on(lab.data("tight"))
        expect("the process", lab.instance("tight")["pid"], pid)
        lab.kith("rm", "tight")


@contextlib.contextmanager
def server(command, port, **options):
    def listens():
        with socket.socket() as s:
            return s.connect_ex((NET + ".9", port)) == 0

    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, **options) as process:
        try:
            wait("the server", listens, 60)
            yield
        finally:
            process.terminate()


def round_trip(lab, service, url, good, wrong, reason):
    lab.kith("secret", "set", service, lab.write("credentials", wrong))
    lab.kith("apply", lab.bank(service, '{to: "%s", credentials: %s}' % (url, service)))
    lab.await_state(service, "failed", reason)
    lab.kith("secret", "set", service, lab.write("credentials", good))
    before = commits(lab.data(service))
    back_up(lab, service)
    lab.kith("stop", service, "--wait")
    lab.kith("restore", service)
    holder = next(p for p in lab.cluster.peers if p.name == lab.status(service)["host"])
    expect("the restored commits", audit(pathlib.Path(holder.data, "data", service, "0")) >= before, True)
    lab.kith("rm", service)


def sftp_is_a_target(lab):
    """OpenSSH's server, with a key from a secret. A server with another host key gets nothing."""
    sshd, home = sshd_command(), lab.directory
    for name in ("key", "other"):
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", home / name], check=True)
    lab.write("passwd", "tester:*:0:0::%s:/bin/sh\nsshd:*:65534:65534::/:/bin/false\n" % home)
    config = lab.write("sshd", "ListenAddress {1}.9:2222\nHostKey {0}/key\nAuthorizedKeysFile {0}/key.pub\nStrictModes no\nPidFile none\n"
                               "Subsystem sftp internal-sftp\n".format(home, NET))
    good, wrong = ((home / "key").read_text() + "[%s.9]:2222 %s" % (NET, (home / name).read_text()) for name in ("key.pub", "other.pub"))
    with server(["unshare", "--mount", "sh", "-c", SSHD, home, *sshd, "-D", "-q", "-f", config], 2222):
        round_trip(lab, "remote", "sftp://tester@%s.9:2222/%s" % (NET, lab.target), good.replace("\n", "\r\n"), wrong, "ost key")


def minio():
    return os.environ.get("KITH_MINIO") or from_conda("minio-server", "2025", "minio")


def s3_is_a_target(lab):
    """MinIO, with keys from a secret."""
    env = {"MINIO_ROOT_USER": "tester", "MINIO_ROOT_PASSWORD": "test-secret", "MINIO_BROWSER": "off", "MINIO_UPDATE": "off",
           "HOME": str(lab.directory), "PATH": os.environ["PATH"]}
    keys = "[default]\naws_access_key_id = tester\naws_secret_access_key = %s\n"
    with server([minio(), "server", "--address", NET + ".9:9000", lab.directory / "s3"], 9000, env=env):
        round_trip(lab, "cloud", "s3:http://%s.9:9000/bucket/kith" % NET, keys % "test-secret", keys % "wrong-secret", "signature")


def main():
    if sys.argv[1:2] != ["--inside"]:
        if subprocess.run(["unshare", "-m", "true"], capture_output=True, check=False).returncode != 0:
            raise Skipped("it needs a mount namespace of its own")
        with contextlib.suppress(Skipped):
            minio()  # now, because the test hides /usr/local/bin, where micromamba may be
        os.execvp("unshare", ["unshare", "-m", sys.executable, __file__, "--inside", *sys.argv[1:]])
    with Cluster(2, net=NET) as cluster:
        lab = Backups(cluster)
        subprocess.run(["mount", "-t", "tmpfs", "none", "/usr/local/bin"], check=True)
        cluster.start().wait_alive(60)
        lab.kith("backups", "init")
        steps = [writes_through_mmap_are_captured, a_pause_is_bounded_and_fails_no_check, a_killed_daemon_leaves_nothing_paused,
                 a_killed_restic_leaves_no_lock, a_killed_daemon_completes_a_restore, a_hanging_host_cancels_a_restore,
                 a_lost_repository_is_not_created_again, wrong_passwords_commands_and_damage_change_nothing,
                 replicas_share_a_repository, full_disks_are_reported, sftp_is_a_target, s3_is_a_target]
        return story(*on(lab, *[s for s in steps if not sys.argv[2:] or s.__name__ in sys.argv[2:]]))


finish(main)
