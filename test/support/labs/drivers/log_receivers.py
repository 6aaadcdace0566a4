"""Real receivers of logs, for tests: rsyslog, and journald in a mount namespace of its own."""
import json
import os
import pathlib
import subprocess
from typing import Any, Optional

from cluster import Skipped, wait
from fetch import fetched

Entry = dict[str, Any]
JOURNALD = "/lib/systemd/systemd-journald"
# Its defaults, but for the inputs and the output. mmpstrucdata parses the structured data.
RSYSLOG = """
global(workDirectory="%(directory)s")
module(load="imtcp")
module(load="imudp")
module(load="imuxsock" SysSock.Use="off")
module(load="mmpstrucdata")
template(name="all" type="string" string="%%jsonmesg%%\\n")
ruleset(name="store") {
    action(type="mmpstrucdata")
    action(type="omfile" file="%(directory)s/entries" template="all")
}
input(type="imtcp" address="%(address)s" port="%(port)d" ruleset="store")
input(type="imudp" address="%(address)s" port="%(port)d" ruleset="store")
input(type="imuxsock" socket="%(directory)s/socket" ruleset="store")
action(type="omfile" file="%(directory)s/own")
"""


class Rsyslog:
    """Listens on TCP, UDP and a local socket until stop(), or the end of its context."""

    def __init__(self, directory: str, address: str, port: int = 15514) -> None:
        self.program = fetched(["rsyslog", "libestr0", "libfastjson4", "liblognorm5"], "usr/sbin/rsyslogd")
        self.directory = pathlib.Path(directory, "rsyslog")
        self.directory.mkdir()
        (self.directory / "config").write_text(RSYSLOG % {"directory": self.directory, "address": address, "port": port})
        (self.directory / "entries").touch()
        self.tcp, self.udp, self.unix = f"tcp://{address}:{port}", f"udp://{address}:{port}", f"unix://{self.directory}/socket"
        self.process: Optional[subprocess.Popen[bytes]] = None
        self.start()

    def __enter__(self) -> "Rsyslog":
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def start(self) -> None:
        libraries = next(pathlib.Path(self.program).parents[1].glob("lib/*-linux-*"))
        pid_file = self.directory / "pid"
        self.process = subprocess.Popen([self.program, "-n", "-f", self.directory / "config", "-i", pid_file, "-M", libraries / "rsyslog"],
                                        env={"LD_LIBRARY_PATH": str(libraries)}, stdin=subprocess.DEVNULL)
        wait("rsyslog", pid_file.exists, 30)

    def stop(self) -> None:
        if self.process:
            self.process.terminate()
            self.process.wait(30)
            self.process = None

    def entries(self) -> list[Entry]:
        """By the names of rsyslog's properties; `kith` is the parsed structured data."""
        found = [json.loads(line) for line in (self.directory / "entries").read_bytes().split(b"\n")[:-1]]
        return [{**entry, "kith": ((entry["$!"] or {}).get("rfc5424-sd") or {}).get("kith@32473", {})} for entry in found]


class Journald:
    """Only programs that are started with `prefix` reach it, and they do not reach the machine's own journal."""

    def __init__(self) -> None:
        if os.geteuid() != 0 or not os.path.exists(JOURNALD):
            raise Skipped("journald needs root and the package systemd")
        script = """mount -t tmpfs none /run; mount -t tmpfs none /var/log; mkdir -p /run/systemd/journal /run/systemd/journald.conf.d
            printf '[Journal]\\nStorage=volatile\\nReadKMsg=no\\nAudit=\\nForwardToWall=no\\n' >/run/systemd/journald.conf.d/test.conf
            echo 0123456789abcdef0123456789abcdef >/run/machine-id; mount --bind /run/machine-id /etc/machine-id; exec "$0" """
        self.process = subprocess.Popen(["unshare", "--mount", "--net", "sh", "-ec", script, JOURNALD], stdin=subprocess.DEVNULL)
        self.prefix = ["nsenter", "--mount=/proc/%d/ns/mnt" % self.process.pid]

    def __enter__(self) -> "Journald":
        wait("journald", lambda: self.process.poll() is not None or os.path.exists("/proc/%d/root/run/log/journal" % self.process.pid) and
             os.path.exists("/proc/%d/root/run/systemd/journald.conf.d/test.conf" % self.process.pid), 30)
        if self.process.poll() is not None:
            raise Skipped("journald cannot run in a namespace here")
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.wait()

    def entries(self, *matches: str) -> list[Entry]:
        done = subprocess.run([*self.prefix, "journalctl", "--all", "-o", "json", *matches], capture_output=True, check=True, timeout=30)
        return [json.loads(line) for line in done.stdout.splitlines()]
