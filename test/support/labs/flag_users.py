"""An application with users, for the test and the benchmark of feature flags: it asks by OFREP, and reports by HTTP."""
import http.client
import json
import os
import random
from typing import Any

from cluster import Failed, Peer
from web import PORT


class Application:
    """One connection to the daemon of its host."""

    def __init__(self, peer: Peer) -> None:
        self.connection = http.client.HTTPConnection(peer.addr, PORT, timeout=30)
        with open(os.path.join(peer.data, "http.token"), encoding="ascii") as file:
            self.token = {"Authorization": "Bearer " + file.read().strip()}

    def call(self, method: str, path: str, body: Any = None, headers: dict[str, str] | None = None) -> tuple[int, Any, Any]:
        """Status, JSON and headers."""
        self.connection.request(method, path, body if isinstance(body, str) or body is None else json.dumps(body), headers or {})
        answer = self.connection.getresponse()
        text = answer.read()
        return answer.status, json.loads(text) if text else None, answer.headers

    def value(self, flag: str, user: str = "") -> Any:
        """None while the flag is not there."""
        return self.call("POST", "/ofrep/v1/evaluate/flags/" + flag, {"context": {"targetingKey": user}})[1].get("value")

    def serve(self, flag: str, users: list[str], errors: float, dice: random.Random) -> set[str]:
        """A request of each user. With the flag on, twice as many fail. Returns those who had it on."""
        had = {user for user in users if self.value(flag, user)}
        reports = [{"user": user, "failed": dice.random() < errors * (2 if user in had else 1)} for user in users]
        status, answer, _ = self.call("POST", "/api/v1/flags/%s/reports" % flag, reports, self.token)
        if status != 200:
            raise Failed("reports are refused: %s" % answer)
        return had
