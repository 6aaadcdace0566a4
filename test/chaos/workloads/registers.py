"""Keys that are read and written through the majority."""
from __future__ import annotations

import base64
import collections
import json
import random
import time
from collections.abc import Iterator
from typing import Any

from lab import HOSTS, NOT_SENT, now, wait
from linearizability import ABSENT, Operation, TooComplex, is_linearizable
from workload import Request, Workload

KEY_LIFE_S = 30  # new keys keep each history short


def encode(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def decode(text: str | None) -> str:
    return base64.b64decode(text or "").decode()


def verb(name: str, key: str, **fields: Any) -> dict[str, Any]:
    """One operation of a transaction."""
    return {"KV": {"Verb": name, "Key": key, **fields}}


class Register(Workload):
    """Compare-and-set, conditional deletes, transactions and consistent reads are linearizable."""
    name = "register"
    consistent_reads, plain_writes = True, False

    def set_up(self) -> None:
        self.seen: dict[tuple[int, str], tuple[str, int]] = {}  # the value and index that a client last read

    def read(self, host: int, key: str) -> None:
        transaction = self.consistent_reads and random.random() < 0.3
        if transaction:
            request = self.http("read", host, "PUT", "/v1/txn", [verb("get", key)], key=key)
        else:
            request = self.http("read", host, "GET", f"/v1/kv/{key}{'?consistent' * self.consistent_reads}", key=key)
        if request.ok:
            row = json.loads(request.text)["Results"][0]["KV"] if transaction else json.loads(request.text)[0]
            self.seen[host, key] = decode(row["Value"]), row["ModifyIndex"]
        elif request.status == 404 or (request.status == 409 and "no such key" in request.text):
            self.seen[host, key] = ABSENT, 0
        else:
            return
        request.notes["value"] = self.seen[host, key][0]

    def step(self, client: int) -> None:
        time.sleep(random.uniform(0, 0.2))
        key = f"{self.name}/{int(now() / KEY_LIFE_S) - (random.random() < 0.2)}-{random.randrange(2)}"
        choice, value = random.random(), str(next(self.numbers))
        if (client, key) not in self.seen or choice < 0.35:
            self.read(client, key)
            return
        expected, index = self.seen.pop((client, key))
        if self.plain_writes and choice < 0.6:
            self.http("write", client, "PUT", f"/v1/kv/{key}", value, key=key, value=value)
        elif choice < 0.39:
            self.http("write", client, "PUT", "/v1/txn", [verb("set", key, Value=encode(value)), verb("get", key)], key=key, value=value)
        elif choice < 0.45 and expected != ABSENT:
            self.http("delete", client, "DELETE", f"/v1/kv/{key}?cas={index}", key=key, value=ABSENT, expected=expected)
        else:
            self.http("cas", client, "PUT", f"/v1/kv/{key}?cas={index}", value, key=key, value=value, expected=expected)

    @staticmethod
    def operation(request: Request) -> Operation | None:
        """None: it had no effect. Status 500 guarantees that, so a read of such a write is a violation."""
        if "value" not in request.notes or request.status in (NOT_SENT, 500):
            return None
        succeeded = True if request.kind == "read" else request.text != "false" if request.ok else None
        kind: Any = request.kind
        return Operation(kind, request.notes["value"], request.notes.get("expected", ABSENT), succeeded, request.call, request.answer)

    def check(self) -> Iterator[str]:
        for key in {request.notes["key"] for request in self.history}:  # a final read finds lost writes
            self.read(random.choice(HOSTS), key)
        histories = collections.defaultdict(list)
        for request in self.history:
            if operation := self.operation(request):
                histories[request.notes["key"]].append(operation)
        for key, history in histories.items():
            try:
                if not is_linearizable(history):
                    yield f"the {len(history)} operations on {key} are not linearizable"
            except TooComplex:
                if not self.is_control:
                    yield f"the history of {key} is too complex to check"


class StaleRegister(Register):
    """Control: reads without `consistent` may be stale."""
    name, is_control, consistent_reads = "stale-register", True, False


class PlainRegister(Register):
    """Control: plain writes bypass the majority."""
    name, is_control, plain_writes = "plain-register", True, True


class Bank(Workload):
    """Transactions move units between accounts. Every consistent read of all accounts has the same sum."""
    name = "bank"
    ACCOUNTS, BALANCE = 4, 100

    def set_up(self) -> None:
        accounts = [verb("set", f"bank/{k}", Value=encode(str(self.BALANCE))) for k in range(self.ACCOUNTS)]
        if not wait(lambda: self.lab.http(HOSTS[0], "PUT", "/v1/txn", accounts)[0] == 200, 30):
            raise RuntimeError("the accounts cannot be created")

    def step(self, client: int) -> None:
        time.sleep(random.uniform(0, 0.6))
        request = self.http("read", client, "GET", "/v1/kv/bank/?recurse&consistent")
        rows = json.loads(request.text) if request.ok else []
        if request.status in (200, 404):
            request.notes["sum"] = sum(int(decode(row["Value"])) for row in rows)
        if len(rows) == self.ACCOUNTS:
            amount = random.randint(1, 9)
            self.http("transfer", client, "PUT", "/v1/txn",
                      [verb("cas", row["Key"], Index=row["ModifyIndex"], Value=encode(str(int(decode(row["Value"])) + change)))
                       for row, change in zip(random.sample(rows, 2), (amount, -amount))])

    def check(self) -> Iterator[str]:
        for request in self.history:
            if request.notes.get("sum") not in (None, self.ACCOUNTS * self.BALANCE):
                yield f"h{request.host} read the sum {request.notes['sum']} at {request.call:.2f}"
