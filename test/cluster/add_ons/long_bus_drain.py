#!/usr/bin/python3
"""A drain moves a server of the message bus to a fourth host."""
import json
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import expect, expect_not_in, finish, on, story, wait  # noqa: E402
from gateway_lab import GatewayLab  # noqa: E402


def a_server_moves_with_its_messages(lab: GatewayLab) -> None:
    """The drain waits until the server has moved, and the bus keeps its messages."""
    lab.begin(servers=4)
    lab.kith_on_host("bus", "queue", "create", "mail")
    lab.kith_on_host("bus", "send", "mail", "before")
    host = lab.instances("kith-nats")[0]["node_name"]
    expect_not_in("the drain", "stays", lab.kith_on_host("host", "drain", host, "--wait", "--timeout", "3m", timeout=200))
    expect_not_in("the hosts of the servers", host, [i["node_name"] for i in lab.instances("kith-nats") if i["pid"]])
    lab.wait_healthy(120, services=["kith-nats"])
    lab.kith_on_host("bus", "send", "mail", "after")
    found = wait("the queue", lambda: json.loads(lab.kith_on_host("-o", "json", "queue", "mail")), 60)
    expect("its messages", found["messages"], 2)


def main() -> int:
    with GatewayLab(4) as lab:
        return story(*on(lab, a_server_moves_with_its_messages))


if __name__ == "__main__":
    finish(main)
