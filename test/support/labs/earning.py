"""A real cluster that earns: what test/cluster/add_ons/test_earn.py and scripts/bench earn share."""
import json
import os
import subprocess
import time
import urllib.error
import urllib.request
from typing import Any, Optional

from cluster import Cluster, Peer, wait
from mock_nodes import CONTRACT, MockNode
from web import url

PATIENCE_S = 60


def token(peer: Peer) -> str:
    with open(os.path.join(peer.data, "http.token"), encoding="ascii") as file:
        return file.read().strip()


def http(peer: Peer, method: str, path: str, body: Optional[str] = None) -> Any:
    """The answer as Python values; None for 404."""
    headers = {"Authorization": "Bearer " + token(peer)}
    request = urllib.request.Request(url(peer, path), body.encode() if body else None, headers, method=method)
    try:
        with urllib.request.urlopen(request, timeout=PATIENCE_S) as answer:
            return json.load(answer)
    except urllib.error.HTTPError as e:
        if e.code == 404:
            return None
        raise


def key(peer: Peer, name: str) -> Any:
    return http(peer, "GET", f"/v1/kv/kith/earn/{name}?raw")


def use_own_secrets(cluster: Cluster) -> None:
    """Each host has a folder of its own for them, though all are on this machine."""
    os.environ["KITH_EARN_DIR"] = os.path.join(cluster.folder, "secrets", "${addr}")


def put_secret(peer: Peer, name: str, text: str, mode: int = 0o600) -> None:
    folder = os.path.join(peer.cluster.folder, "secrets", peer.addr)
    os.makedirs(folder, exist_ok=True)
    with open(os.open(os.path.join(folder, name), os.O_WRONLY | os.O_CREAT | os.O_TRUNC, mode), "w", encoding="ascii") as file:
        file.write(text + "\n")
    os.chmod(os.path.join(folder, name), mode)


def write_accounts(peer: Peer, accounts: dict[str, dict[str, str]]) -> None:
    """Several at once, as a program would."""
    settings = key(peer, "settings") or {}
    for number, (name, account) in enumerate(accounts.items()):
        settings.setdefault("accounts", {})[name] = {**account, "added": str(int(time.time() * 1000) + number)}
    http(peer, "PUT", "/v1/kv/kith/earn/settings", json.dumps(settings))


def account_of(node: MockNode, **more: str) -> dict[str, str]:
    own = {"streamr": {"rpc": node.url + "/rpc", "contract": CONTRACT}, "grass": {"undocumented": "accept"}}.get(node.protocol, {})
    return {"protocol": node.protocol, "url": node.url, **own, **more}


def polled(peer: Peer, *names: str) -> dict[str, Any]:
    """The accounts of the status, once it tells of a poll of each of these."""
    def look() -> Any:
        found = {a["account"]: a for a in (key(peer, "status") or {}).get("accounts", [])}
        return all(found.get(name, {}).get("polled") for name in names) and found
    accounts: dict[str, Any] = wait(f"a poll of {', '.join(names)}", look, PATIENCE_S, 0.1)
    return accounts


def apply(peer: Peer, text: str) -> None:
    http(peer, "PUT", "/api/v1/services", text)


def services(peer: Peer) -> dict[str, Any]:
    return {s["name"]: s for s in http(peer, "GET", "/api/v1/services")}


def wait_counts(peer: Peer, counts: dict[str, int]) -> None:
    """They are wanted, run and are healthy, and no others."""
    def look() -> bool:
        found = services(peer)
        return all(found.get(name, {}).get(field) == n for field in ("count", "running", "healthy") for name, n in counts.items())
    wait(f"the counts {counts}", look, PATIENCE_S, 0.05)


def begin_move(peer: Peer, *words: str) -> "subprocess.Popen[str]":
    return subprocess.Popen([peer.cluster.program("kith"), "-a", peer.socket, "earn", "move", *words], stdin=subprocess.DEVNULL,
                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def decider(cluster: Cluster) -> tuple[Peer, int]:
    """Its host, and the pid of kith-earn there."""
    asked = cluster.running()[0]
    name = key(asked, "status")["decider"]
    pid = next(i["pid"] for i in http(asked, "GET", "/api/v1/instances?service=kith-earn&state=running") if i["node_name"] == name)
    return next(p for p in cluster.peers if p.name == name), pid


def pool(name: str, count: int, fails_from: int = 1000, more: str = "") -> str:
    """A service whose slots from `fails_from` on never get healthy."""
    return (f"service: {name}\ncount: {count}\nrun: {{exec: [sleep, '3600']}}\nstop: {{after: off}}\n{more}\n"
            + (f"check: {{exec: [test, '${{slot}}', -lt, '{fails_from}'], every: 1s, timeout: 5s}}\n" if fails_from < 1000 else ""))
