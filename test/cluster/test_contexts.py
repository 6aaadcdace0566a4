#!/usr/bin/python3
"""Contexts and ssh:// addresses, through two real sshd processes on loopback. test/systemd/test_remote_setup.py has whole hosts."""
import json
import os
import pathlib
import re
import shutil
import socket
import subprocess
import sys
import urllib.request

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
from cluster import Cluster, Failed, Skipped, expect, expect_in, finish, on, story, wait  # noqa: E402
from fetch import sshd_command  # noqa: E402

PORT = 2222
# sshd gets its own users, and the directory that it separates privileges in.
SSHD = 'mount --bind "$0/passwd" /etc/passwd && mount -t tmpfs none /run && mkdir -m 755 /run/sshd && exec "$@"'
SERVICE = """service: web
run: {exec: [/bin/sh, -c, "echo started; exec /usr/bin/python3 -m http.server --bind ${addr} ${port.http}"]}
ports: {http: auto}
check: {tcp: http}
"""


class Lab(Cluster):
    def __init__(self):
        super().__init__(2)
        self.home = pathlib.Path(self.folder)
        self.servers = []
        self.environment = {"PATH": "%s/bin:/usr/bin:/bin" % self.folder, "HOME": self.folder}

    def start_ssh(self):
        sshd = sshd_command()
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", self.home / "key"], check=True)
        (self.home / "passwd").write_text("tester:*:0:0::%s:/bin/sh\nsshd:*:65534:65534::/:/bin/false\n" % self.folder)
        (self.home / "known").write_text("* " + (self.home / "key.pub").read_text())
        (self.home / "config").write_text(
            "".join("Host %s\n HostName %s\n" % (peer.name, peer.addr) for peer in self.peers)
            + "Host *\n User tester\n Port {1}\n BatchMode yes\n IdentityFile {0}/key\n UserKnownHostsFile {0}/known\n"
            .format(self.folder, PORT))
        (self.home / "bin").mkdir()
        (self.home / "bin/ssh").write_text('#!/bin/sh\nexec %s -F %s/config "$@"\n' % (shutil.which("ssh"), self.folder))
        (self.home / "bin/ssh").chmod(0o755)
        for peer in self.peers:
            config = self.home / (peer.name + ".sshd")
            config.write_text("ListenAddress {1}:{2}\nHostKey {0}/key\nAuthorizedKeysFile {0}/key.pub\nStrictModes no\nPidFile none\n"
                              "SetEnv PATH={3} KITH_ADDR={4}\nForceCommand printf 'login noise'; eval $SSH_ORIGINAL_COMMAND\n"
                              .format(self.folder, peer.addr, PORT, os.path.abspath(self.build), peer.socket))
            self.servers.append(subprocess.Popen(["unshare", "--mount", "sh", "-c", SSHD, self.folder, *sshd, "-D", "-q", "-f", config]))
            wait("sshd", lambda p=peer: self.cli("-a", "ssh://" + p.name, "info"), 60, 0.2)

    def stop_hard(self):
        for server in self.servers:
            server.kill()
            server.wait()
        super().stop_hard()

    def cli(self, *words, status=0, data=b"", errors=False, **variables):
        """Standard output; after a failure or with `errors`, standard error."""
        done = subprocess.run([self.program("kith"), *words], input=data, capture_output=True, timeout=120, check=False,
                              env={**self.environment, **variables})
        if done.returncode != status:
            raise Failed("kith %s: status %d: %s" % (" ".join(words), done.returncode, done.stderr.decode()))
        return done.stderr if status or errors else done.stdout

    def reached(self, *words, **variables):
        return json.loads(self.cli("info", "-o", "json", *words, **variables))["name"]

    def background(self, *words):
        return subprocess.Popen([self.program("kith"), *words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, env=self.environment)


def contexts(lab):
    """Flags come before variables, and both before the current context"""
    lab.cli("context", "create", "one", "ssh://h1")
    lab.cli("context", "create", "two", "ssh://tester@%s:%d" % (lab.peers[1].addr, PORT))
    lab.cli("context", "use", "one")
    expect("list", [(c["name"], c["current"]) for c in json.loads(lab.cli("context", "ls", "-o", "json"))], [("one", True), ("two", False)])
    second = lab.peers[1].socket
    expect("hosts", [lab.reached(), lab.reached("--context", "two"), lab.reached(KITH_CONTEXT="two"), lab.reached(KITH_ADDR=second),
                     lab.reached("-a", second), lab.reached("--context", "one", KITH_ADDR=second)], ["h1", "h2", "h2", "h2", "h2", "h1"])
    expect_in("an unknown one", b"no context three", lab.cli("info", "--context", "three", status=1))
    lab.cli("context", "create", "one", "ssh://h2", status=1)
    lab.cli("context", "create", "../x", "ssh://h2", status=1)


def keys(lab):
    """A context has its own keys, uses the next TCP address, and keeps the cluster's keys unless forced"""
    lab.cli("context", "create", "tcp", lab.address(9), lab.peers[1].addr)
    directory = json.loads(lab.cli("context", "show", "tcp", "-o", "json"))["directory"]
    shutil.copytree(lab.operator, directory, dirs_exist_ok=True)
    expect("host", lab.reached("--context", "tcp"), "h2")
    expect_in("refusal", b"back it up", lab.cli("context", "rm", "tcp", status=1))
    lab.cli("context", "rm", "tcp", "--force")
    expect("directory", os.path.exists(directory), False)
    expect_in("setup beside other keys", b"in no context", lab.cli("setup", "ssh://h1", "--dir", lab.operator, status=1))


def bad_addresses(lab):
    """An address never becomes an option or shell text, and host keys are checked"""
    for address in ("ssh://-oProxyCommand=x", "ssh://h1;id", "ssh://$(id)@h1", "ssh://h1:0", "ssh://h1:65536", "ssh://", "ssh://[::1"):
        expect_in(address, b"is not an address", lab.cli("-a", address, "info", status=1))
    known = (lab.home / "known").read_text()
    (lab.home / "known").write_text("")
    errors = lab.cli("info", status=1)
    (lab.home / "known").write_text(known)
    expect_in("an unknown key", b"Host key verification failed", errors)


def streams(lab):
    """apply, exec, logs -f, forward and probe work over ssh"""
    lab.cli("apply", "--wait", "-", data=SERVICE.encode())
    data = os.urandom(3 << 20)
    expect("3 MiB through exec", lab.cli("exec", "web", "--", "cat", data=data) == data, True)
    lab.cli("probe")
    port = json.loads(lab.cli("endpoints", "web", "-o", "json"))[0]["port"]
    with lab.background("logs", "-f", "web") as logs, lab.background("forward", "web", "0:%d" % port) as forward:
        try:
            expect_in("the first line", b"started", logs.stdout.readline())
            with socket.create_connection(("127.0.0.1", int(forward.stdout.readline().split()[0].split(b":")[1])), 60) as connection:
                connection.sendall(b"GET /marker HTTP/1.0\r\n\r\n")
                expect("response", connection.makefile("rb").read(12), b"HTTP/1.0 404")
            expect("a later line", any(b"/marker" in line for line in logs.stdout), True)
        finally:
            logs.kill()
            forward.kill()


def download(lab):
    """`kith backup --download` writes the file on this side, and leaves none on the host"""
    path = lab.home / "state"
    lab.cli("kv", "put", "marker", "in-the-backup")
    result = json.loads(lab.cli("backup", "--download", path, "-o", "json"))
    expect("size and mode", (path.stat().st_size, path.stat().st_mode & 0o777), (result["bytes"], 0o600))
    expect("it has the key", b"in-the-backup" in path.read_bytes(), True)
    expect_in("a missing directory", b"cannot write", lab.cli("backup", "--download", lab.home / "absent/state", status=1))
    written = set(re.findall(rb"/var/tmp/kith-state-\w+", lab.cli("events")))
    expect("the host's directories", [os.path.exists(directory) for directory in written], [False, False])


def remote_backup(lab):
    """`kith backup` names the host that writes the file, or fails to"""
    expect_in("a success", b"on the host h1", lab.cli("backup", lab.home / "remote-state", errors=True))
    expect_in("a failure", b"on the host h2", lab.cli("-a", "ssh://h2", "backup", "/proc/none/state", status=1))
    expect("on the host itself", lab.cli("-a", lab.peers[0].socket, "backup", lab.home / "local-state", errors=True), b"")


def authors(lab):
    """The audit log names the person behind ssh, and that name revokes the tokens that they created"""
    lab.cli("audit", "on")
    lab.cli("token", "create", "of-ada", "--role", "viewer", USER="ada")
    wait("her name", lambda: b"ada (unverified)" in lab.cli("audit", "h1"), 60)
    lab.cli("token", "create", "of-her-login", "--role", "viewer", USER="admin")
    response = lab.cli("key", "revoke", "ada", USER="bob")
    expect_in("the revocation", b"API tokens revoked: of-ada.", response)
    expect_in("the tokens to review", b"of-her-login (by admin)", response)
    expect_in("the second revocation", b"API tokens revoked: of-her-login", lab.cli("key", "revoke", "admin", USER="bob"))


def dashboard(lab):
    """`kith dashboard` signs in through a tunnel, or without one on the host, and revokes its token"""
    for flags in ([], ["-a", lab.peers[0].socket]):
        with subprocess.Popen([lab.program("kith"), *flags, "dashboard", str(lab.http_port)], stderr=subprocess.PIPE, text=True,
                              env={**lab.environment, "BROWSER": "true", "USER": "ann"}) as command:
            try:
                expect_in("the first line", "signs you in", command.stderr.readline())
                page, ticket = command.stderr.readline().split("#token=")
                expect("it is the host's own port", ":%d/" % lab.http_port in page, bool(flags))
                with urllib.request.urlopen(page + "session", ticket.encode(), 60) as response:
                    expect("the host", json.load(response)["name"], "h1")
                expect("the tokens", [token["name"] for token in lab.peers[0].ask("token", "list")], ["ann"])
            finally:
                command.terminate()
            expect_in("the end", "signed out", command.stderr.read())
        expect("the tokens afterwards", lab.peers[0].ask("token", "list"), [])


def next_host(lab):
    """A context uses the next host when one is down, and refuses commands that are about one host"""
    lab.cli("context", "create", "one", "ssh://h1", "ssh://h2", "--force")
    expect_in("leave", b"acts on one host", lab.cli("leave", status=2))
    lab.peers[0].kill()
    expect_in("the error", b"kithd is not running", lab.cli("-a", "ssh://h1", "info", status=1))
    expect("host", lab.reached(), "h2")
    expect("tried first from now on", (lab.home / ".config/kith/contexts/one/last-host").read_text(), "ssh://h2")


def main():
    if not shutil.which("ssh") or os.getuid() or subprocess.run(["unshare", "--mount", "true"], check=False).returncode:
        raise Skipped("it needs openssh-client, root and mount namespaces")
    with Lab() as lab:
        with socket.create_server(("127.0.0.1", 0)) as free:
            lab.http_port = free.getsockname()[1]
        lab.peers[0].start("--http", "127.0.0.1:%d" % lab.http_port)
        lab.peers[1].start()
        lab.wait_alive(60)
        lab.start_ssh()
        return story(*on(lab, contexts, keys, bad_addresses, streams, download, remote_backup, dashboard, authors, next_host))


if __name__ == "__main__":
    finish(main)
