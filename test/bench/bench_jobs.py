"""Jobs by HTTP with three servers of the bus: from the first request until the last result is stored. Root only."""
from __future__ import annotations

import os
import selectors
import time

from bench_rows import Rows
from cluster import expect, wait
from drivers.nats import Nats
from gateway_lab import Client, GatewayLab
from job_lab import connect_to_bus

JOBS = int(os.environ.get("KITH_JOBS", "10000"))
CONNECTIONS = 128
JOB_US = 1000
BODY = b'{"text":"%s"}' % (b"x" * 189)
REQUEST = b"POST /queue/work HTTP/1.1\r\nHost: bus\r\nContent-Length: %d\r\n\r\n%s" % (len(BODY), BODY)
# It and the client use bare sockets, since Python's HTTP modules would take most of the time.
WORKER = r"""
import socket
server = socket.create_server(("", 8000), backlog=1024)
while True:
    with server.accept()[0] as connection:
        while (data := connection.recv(65536)) and not data.endswith(b"}"):
            pass
        if data:
            connection.sendall(b"HTTP/1.0 200 OK\r\nContent-Length: 2\r\n\r\n{}")
"""


def enqueue(client: Client) -> None:
    connections = [client.connect() for _ in range(min(CONNECTIONS, JOBS))]
    with selectors.DefaultSelector() as selector:
        for connection in connections:
            selector.register(connection.sock, selectors.EVENT_READ, (connection.sock, bytearray()))
            connection.sock.sendall(REQUEST)
        sent, accepted = len(connections), 0
        while accepted < JOBS:
            for key, _ in selector.select():
                sock, response = key.data
                data = sock.recv(65536)
                expect("the connection is open", bool(data), True)
                response += data
                if response.endswith(b"}\n"):
                    expect("the response %r" % response, response[9:12], b"202")
                    response.clear()
                    accepted += 1
                    if sent < JOBS:
                        sock.sendall(REQUEST)
                        sent += 1
    for connection in connections:
        connection.close()


def count_results(bus: Nats) -> int:
    return sum(s["state"].get("num_subjects", 0) for s in bus.stream("STREAM.LIST")["streams"]
               if s["config"]["name"].startswith("KITH-RESULTS-"))


def jobs(rows: Rows, rounds: int) -> None:
    with GatewayLab() as lab:
        lab.begin(servers=3)
        worker = lab.service(replicas=3, queues={"work": {"path": "/", "concurrency": 64}})
        lab.deploy("shop", {"web": lab.service(on=1), "worker": {**worker, "command": ["python3", "-c", WORKER]}})
        client = lab.client("shop-web")
        client.get(wait("the queue", lambda: client.post("/queue/work", BODY).headers["Location"], 60) + "?wait=1m").json
        with connect_to_bus(lab) as bus:
            for _ in range(rounds):
                wanted, began = count_results(bus) + JOBS, time.monotonic()
                enqueue(client)
                wait("the results", lambda: count_results(bus) >= wanted, 300, 0.05)
                rows.add("200 B, 3 servers", "a job by HTTP, with its result", "us", (time.monotonic() - began) * 1e6 / JOBS, must=JOB_US)
