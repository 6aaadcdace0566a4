"""HashiCorp's Nomad as scripts/bench failover has it: three servers and five clients with their defaults, on loopback addresses.

Started as a program, in a network namespace of its own, since an agent looks for clouds' addresses while it starts:

    nomad.py PROGRAM FOLDER host|leader     seconds from the end of a host until the first replacement runs
"""
import json
import os
import signal
import subprocess
import sys
import time
import urllib.error
import urllib.request
from typing import Any, Callable

SERVERS, CLIENTS = 3, 5
NET = "127.9.0"
WAIT_S = 60
GONE_S = 420  # a client that went with the leader is waited for by 5 minutes
CONFIG = """
name = "n%(n)d"
data_dir = "%(folder)s/n%(n)d"
bind_addr = "%(addr)s"
disable_update_check = true
log_level = "ERROR"
addresses { http = "%(addr)s" }
advertise {
  http = "%(addr)s"
  rpc = "%(addr)s"
  serf = "%(addr)s"
}
server {
  enabled = %(server)s
  bootstrap_expect = %(servers)d
  server_join { retry_join = [%(join)s] }
}
client {
  enabled = true
  servers = [%(join)s]
  network_interface = "lo"
  options = { "fingerprint.denylist" = "env_aws,env_gce,env_azure,env_digitalocean,consul,vault,cni,bridge" }
}
plugin "raw_exec" { config { enabled = true } }
"""
JOB: dict[str, Any] = {"Job": {
    "ID": "web", "Name": "web", "Type": "service", "Datacenters": ["dc1"],
    "Spreads": [{"Attribute": "${node.unique.name}", "Weight": 100}],
    "TaskGroups": [{"Name": "web", "Count": CLIENTS, "Tasks": [{
        "Name": "web", "Driver": "raw_exec", "Config": {"command": "/usr/bin/sleep", "args": ["1000"]},
        "Resources": {"CPU": 20, "MemoryMB": 10}}]}]}}


def address(n: int) -> str:
    return f"{NET}.{n}"


def ask(n: int, path: str, body: Any = None) -> Any:
    request = urllib.request.Request(f"http://{address(n)}:4646/v1/{path}", None if body is None else json.dumps(body).encode())
    with urllib.request.urlopen(request, timeout=5) as answer:
        return json.load(answer)


def wait(what: str, look: Callable[[], Any], seconds: float) -> Any:
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        try:
            found = look()
            if found:
                return found
        except (OSError, urllib.error.URLError, ValueError):
            pass
        time.sleep(0.05)
    raise SystemExit(f"nomad: waited {seconds} s in vain for {what}")


def start(program: str, folder: str, n: int) -> "subprocess.Popen[bytes]":
    """In a process namespace: what it runs ends with it, as on a host that dies."""
    path = os.path.join(folder, f"n{n}.hcl")
    join = ", ".join(f'"{address(k)}"' for k in range(1, SERVERS + 1))
    with open(path, "w", encoding="ascii") as f:
        f.write(CONFIG % {"n": n, "folder": folder, "addr": address(n), "server": str(n <= SERVERS).lower(),
                          "servers": SERVERS, "join": join})
    with open(os.path.join(folder, f"n{n}.log"), "wb") as log:
        return subprocess.Popen(["unshare", "--pid", "--fork", "--mount-proc", "--kill-child", program, "agent", "-config", path],
                                stdin=subprocess.DEVNULL, stdout=log, stderr=log)


def running(at: int) -> dict[str, str]:
    """Allocations that run, and where."""
    return {a["ID"]: a["NodeName"] for a in ask(at, "job/web/allocations") if a["ClientStatus"] == "running"}


def replaced(program: str, folder: str, what: str) -> float:
    agents = {n: start(program, folder, n) for n in range(1, CLIENTS + 1)}
    try:
        wait("its clients", lambda: sum(n["Status"] == "ready" for n in ask(1, "nodes")) == CLIENTS, WAIT_S)
        ask(1, "jobs", JOB)
        wait("an instance on each", lambda: len(set(running(1).values())) == CLIENTS, WAIT_S)
        leader = next(n for n in range(1, SERVERS + 1) if ask(1, "status/leader").startswith(address(n) + ":"))
        victim = leader if what == "leader" else CLIENTS
        watcher = next(n for n in range(1, SERVERS + 1) if n != victim)
        before = running(watcher)
        begin = time.monotonic()
        agents[victim].kill()
        wait("a replacement", lambda: set(running(watcher)) - set(before), GONE_S)
        return time.monotonic() - begin
    finally:
        for agent in agents.values():
            agent.send_signal(signal.SIGKILL)
            agent.wait()


if __name__ == "__main__":
    print(replaced(*sys.argv[1:4]))
