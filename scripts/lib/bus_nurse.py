"""Does for tests what docs/message-bus.md asks of people who run nats-server 2.9.10.

After a reload its servers may leave requests about streams unanswered that come by another one, until the next reload.
"""
from __future__ import annotations

import contextlib
import os
import signal
import threading

from cluster import Cluster, Failed
from nats import Nats

EVERY_S = 2
ANSWER_S = 3


class Nurse(threading.Thread):
    """Asks each server about all streams now and then, and sends SIGHUP to all when one gives no answer."""

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(daemon=True)
        self.cluster = cluster
        self.over = threading.Event()
        self.reloads = 0

    def __enter__(self) -> Nurse:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.over.set()
        self.join()
        if self.reloads:
            print("the servers of the bus were sent SIGHUP %d times" % self.reloads, flush=True)

    def read(self, name: str) -> str:
        with open(os.path.join(self.cluster.folder, name), encoding="utf-8") as f:
            return f.read().strip()

    def is_silent(self, address: str) -> bool:
        with Nats(address + ":4222", self.read("messages.nk"), self.read("messages-ca.pem"), timeout=ANSWER_S) as client:
            try:
                for name in client.stream("STREAM.NAMES")["streams"] or []:
                    client.request("$JS.API.STREAM.INFO." + name)
            except TimeoutError:
                return True
        return False

    def look(self) -> None:
        servers = [i for i in self.cluster.running()[0].ask("instances", "kith-nats") if i["state"] == "running"]
        if any(self.is_silent(server["addr"]) and self.is_silent(server["addr"]) for server in servers):
            self.reloads += 1
            for server in servers:
                os.kill(server["pid"], signal.SIGHUP)

    def run(self) -> None:
        while not self.over.wait(EVERY_S):
            with contextlib.suppress(Failed, OSError, ValueError, IndexError):  # it is not there yet, or being killed
                self.look()
