"""Servers on loopback that answer in the documented formats of Storj, Golem, Streamr and Grass, with made-up earnings."""
import datetime
import http.server
import json
import threading
import time
import urllib.parse
from decimal import Decimal, InvalidOperation
from typing import Any, Callable, Optional

PROTOCOLS = ("golem", "grass", "storj", "streamr")
FAULTS = ("none", "401", "429", "500", "garbage", "silent", "slow")  # the last: its body comes a byte at a time
CONTRACT = "0x" + "ab" * 20
BEFORE = Decimal(12)  # what each has earned when it starts
SILENT_S = 60


def amount(text: str) -> Decimal:
    try:
        found = Decimal(text)
    except InvalidOperation as e:
        raise ValueError(text) from e
    if not found.is_finite() or found < 0:
        raise ValueError(text)
    return found


def now() -> datetime.datetime:
    return datetime.datetime.now(datetime.timezone.utc)


def storj(node: "MockNode", path: str, _: bytes) -> Any:
    cents = float(node.earned() * 100)
    before = (now().replace(day=1) - datetime.timedelta(days=1)).strftime("%Y-%m")
    if path.startswith("/api/heldamount/paystubs/"):
        return [{"satelliteId": "1sat", "period": before, "held": 2000000, "owed": 6000000, "paid": 6000000, "distributed": 6000000}]
    return {
        "/api/sno/": {"nodeID": f"1mock{node.server_address[1]}", "wallet": CONTRACT, "upToDate": True, "quicStatus": "OK",
                      "satellites": [{"id": "1sat", "url": "satellite.invalid:7777", "disqualified": None, "suspended": None}],
                      "diskSpace": {"used": 3 * 10**12, "available": 8 * 10**12}, "bandwidth": {"used": 10**11, "available": 0}},
        "/api/sno/satellites": {"storageDaily": None, "bandwidthDaily": None, "egressSummary": 6 * 10**10, "audits": [
            {"auditScore": float(node.score), "suspensionScore": 1, "onlineScore": 0.998, "satelliteName": "satellite.invalid:7777"}]},
        "/api/sno/estimated-payout": {"currentMonth": {"heldRate": 25, "payout": cents * 0.75, "held": cents * 0.25},
                                      "previousMonth": {"heldRate": 25, "payout": 600, "held": 200}, "currentMonthExpectations": 0},
        "/api/heldamount/held-history": [{"satelliteID": "1sat", "totalHeld": 2000000, "totalDisposed": 0}],
    }.get(path)


def golem(node: "MockNode", path: str, _: bytes) -> Any:
    identity = f"0x{node.server_address[1]:040x}"

    def invoice(glm: Decimal, status: str, platform: str = "erc20-polygon-glm") -> dict[str, Any]:
        return {"invoiceId": status + platform, "issuerId": identity, "recipientId": CONTRACT, "paymentPlatform": platform,
                "timestamp": now().strftime("%Y-%m-%dT%H:%M:%S.%fZ"), "amount": f"{glm:.18f}", "status": status}
    return {
        "/me": {"identity": identity, "name": "provider", "role": "manager"},
        "/payment-api/v1/invoices": [invoice(BEFORE, "SETTLED"), invoice(node.earned() - BEFORE, "ACCEPTED"),
                                     invoice(BEFORE, "REJECTED"), invoice(BEFORE, "SETTLED", "erc20-hoodi-tglm")],
        "/payment-api/v1/payments/status": [],
        "/activity-api/v1/activity": ["one", "two"],
        "/net-api/v2/net/status": {"nodeId": identity, "sessions": 4},
    }.get(path)


def streamr(node: "MockNode", path: str, body: bytes) -> Any:
    if not path.startswith("/rpc"):
        return {"controlLayer": {"neighborCount": 12}, "contentLayer": {"streamParts": []}} if path == "/info" else None
    call = json.loads(body)
    if call["method"] != "eth_call" or call["params"][0]["data"] != "0x2ebd89d1":
        return {"jsonrpc": "2.0", "id": call["id"], "error": {"code": -32000, "message": "execution reverted"}}
    wei = int(node.earned() * 10**18)
    words = [0x60, 0xc0, 10**24, 2, 0xa1, 0xa2, 2, wei // 2, wei - wei // 2] if call["params"][0]["to"] == CONTRACT else []
    return {"jsonrpc": "2.0", "id": call["id"], "result": "0x" + "".join(f"{word:064x}" for word in words)}


def grass(node: "MockNode", path: str, _: bytes) -> Any:
    data = {"/retrieveUser": {"userId": f"mock{node.server_address[1]}", "totalPoints": float(node.earned())},
            "/activeDevices": [{"deviceId": "one", "ipScore": 75, "aggUptime": 86400, "multiplier": 1}]}.get(path)
    return data and {"result": {"data": data}}


ANSWERS: dict[str, Callable[["MockNode", str, bytes], Any]] = {"golem": golem, "grass": grass, "storj": storj, "streamr": streamr}
SCHEMES = {"golem": "Bearer ", "streamr": "bearer "}


class Handler(http.server.BaseHTTPRequestHandler):
    server: "MockNode"

    def log_message(self, *_: Any) -> None:
        pass

    def answer(self, status: int, body: bytes, pause_s: float = 0) -> None:
        try:
            self.send_response(status)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(body)))
            if status == 429:
                self.send_header("Retry-After", "900")
            self.end_headers()
            for piece in [body[at:at + 1] for at in range(len(body))] if pause_s else [body]:
                self.wfile.write(piece)
                time.sleep(pause_s)
        except OSError:
            pass  # whoever asked has lost patience

    def do_GET(self) -> None:
        node, target = self.server, urllib.parse.urlsplit(self.path)
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        brought = self.headers.get("Authorization")
        if target.path == "/mock":
            known = node.change(dict(urllib.parse.parse_qsl(target.query)))
            self.answer(200 if known else 400, b"{}\n" if known else b'{"error": "it takes hourly, fault and score"}\n')
            return
        node.asked.append((time.monotonic(), target.path, brought))
        if node.secret and not target.path.startswith("/rpc") and brought != SCHEMES.get(node.protocol, "") + node.secret:
            self.answer(401, json.dumps({"error": f"{brought} is not the key"}).encode())
        elif node.fault.isdigit():
            self.answer(int(node.fault), b'{"error": "as it was told"}')
        elif node.fault == "silent":
            time.sleep(SILENT_S)
        else:
            found = ANSWERS[node.protocol](node, target.path, body)
            text = json.dumps({"error": "not found"} if found is None else found).encode()
            self.answer(404 if found is None else 200, text[:-3] if node.fault == "garbage" else text, 0.25 * (node.fault == "slow"))

    do_POST = do_GET


class MockNode(http.server.ThreadingHTTPServer):
    """As a context it answers in a thread. `asked`: when, for which path, and with which Authorization."""

    def __init__(self, protocol: str, hourly: Decimal = Decimal(0), secret: str = "", fault: str = "none", port: int = 0):
        super().__init__(("127.0.0.1", port), Handler)
        self.protocol, self.hourly, self.secret, self.fault = protocol, hourly, secret, fault
        self.score = Decimal(1)
        self.url = f"http://127.0.0.1:{self.server_address[1]}"
        self.asked: list[tuple[float, str, Optional[str]]] = []
        self.had, self.since = BEFORE, time.monotonic()

    def __enter__(self) -> "MockNode":
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(self, *_: Any) -> None:
        self.shutdown()
        self.server_close()

    def earned(self) -> Decimal:
        return self.had + self.hourly * Decimal(time.monotonic() - self.since) / 3600

    def change(self, wanted: dict[str, str]) -> bool:
        """False: something of it is not understood, and nothing was changed."""
        try:
            hourly, score = amount(wanted.get("hourly", str(self.hourly))), amount(wanted.get("score", str(self.score)))
        except ValueError:
            return False
        if set(wanted) - {"hourly", "score", "fault"} or wanted.get("fault", "none") not in FAULTS:
            return False
        self.had, self.since = self.earned(), time.monotonic()
        self.hourly, self.score, self.fault = hourly, score, wanted.get("fault", self.fault)
        return True
