"""Locks and the sessions that hold them."""
from __future__ import annotations

import collections
import dataclasses
import itertools
import json
import random
import time
from collections.abc import Iterator
from typing import Any, ClassVar

from lab import HOSTS, now
from workload import Request, Workload


@dataclasses.dataclass
class Tenure:
    acquired: Request
    given_up: float  # when the release was sent
    guarded: float  # when the last transaction was sent that found the lock held
    renewed: float  # when the last successful renewal was sent


class Locks(Workload):
    """No session gets a lock while another may rely on it. These sessions end only by their TTL."""
    name = "locks"
    session: ClassVar[dict[str, Any]] = {"TTL": "4s", "LockDelay": "0s", "Checks": []}
    safe_s = 4.0  # after a renewal was sent
    tenures_s: tuple[float, ...] = (0.2, 0.5, 1, 3, 8, 15)
    share_at_home = 0.7  # of a holder's requests; the others go to any host
    lock_count = 1
    heeds_expiry = True  # a holder gives up once its own host reports that the session has ended

    def hold(self, client: int, key: str, session: str) -> None:
        end = now() + random.choice(self.tenures_s)
        while now() < end and not self.stop.wait(0.25):
            host = client if random.random() < self.share_at_home else random.choice(HOSTS)
            renewal = self.http("renew", host, "PUT", f"/v1/session/renew/{session}", session=session)
            if self.heeds_expiry and renewal.status == 404 and host == client:
                return
            if random.random() < 0.4:
                guard = {"KV": {"Verb": "check-session", "Key": key, "Session": session}}
                self.http("guard", host, "PUT", "/v1/txn", [guard], session=session)

    def step(self, client: int) -> None:
        created = self.http("create", client, "PUT", "/v1/session/create", self.session)
        if not created.ok:
            time.sleep(0.5)
            return
        session = created.notes["session"] = json.loads(created.text)["ID"]
        for _ in range(6):
            key = f"{self.name}-{random.randrange(self.lock_count)}"
            if self.http("acquire", client, "PUT", f"/v1/kv/{key}?acquire={session}", session=session, key=key).text == "true":
                self.hold(client, key, session)
                self.http("release", client, "PUT", f"/v1/kv/{key}?release={session}", session=session)
                break
            if self.stop.wait(random.uniform(0.2, 0.6)):
                break
        self.http("destroy", client, "PUT", f"/v1/session/destroy/{session}", session=session)

    def tenures(self) -> Iterator[Tenure]:
        sessions = collections.defaultdict(list)
        for request in self.history:
            sessions[request.notes.get("session")].append(request)
        for requests in sessions.values():
            if acquired := next((r for r in requests if r.kind == "acquire" and r.text == "true"), None):
                yield Tenure(acquired, min(r.call for r in requests if r.kind in ("release", "destroy")),
                             max((r.call for r in requests if r.kind == "guard" and r.ok), default=0),
                             max(r.call for r in requests if r.kind in ("create", "renew") and r.ok))

    def summary(self) -> dict[str, int]:
        return {"tenures": len(list(self.tenures()))}

    def check(self) -> Iterator[str]:
        for first, second in itertools.permutations(self.tenures(), 2):
            at = second.acquired.answer
            is_same_lock = first.acquired.notes["key"] == second.acquired.notes["key"]
            if is_same_lock and first.acquired.answer < second.acquired.call and at < first.given_up:
                who = f"h{second.acquired.host} got the lock at {at:.2f}, and the holder at h{first.acquired.host}"
                if first.guarded > at:
                    yield f"{who} still held it {first.guarded - at:.2f} s later"
                elif first.renewed + self.safe_s > at:
                    yield f"{who} had renewed its session at {first.renewed:.2f}"


class HealthLocks(Locks):
    """The same with sessions that also end with their host. Then LockDelay protects the holder."""
    name, safe_s = "health-locks", 3.0
    session = {"TTL": "10s", "LockDelay": "3s"}


class OverconfidentLocks(Locks):
    """Control: a holder relies on its lock for much longer than the TTL."""
    name, is_control, safe_s = "overconfident-locks", True, 60.0
    # A session expires only if a partition cuts off its holder for long enough. So most hosts hold a lock at any time.
    tenures_s, share_at_home, heeds_expiry = (20,), 1.0, False
    clients, lock_count = [*HOSTS] * 3, 8
