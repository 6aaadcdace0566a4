"""A call through the bus's HTTP gateway beside a request through the mesh, from one container to the same handler on another host."""
from __future__ import annotations

import time

from bench_rows import Rows
from cluster import wait
from gateway_lab import PORT, Client, GatewayLab
from proxied import provide_haproxy

TIMES = 300
BODY = b'{"cups": 14}'


def time_us(client: Client, path: str) -> float:
    """Each request has its own connection, as with Python's urllib."""
    began = time.perf_counter()
    response = client.post(path, BODY)
    took = time.perf_counter() - began
    assert response.status == 200, response
    return took * 1e6


def http_calls(rows: Rows, rounds: int) -> None:
    with GatewayLab(2) as lab:
        provide_haproxy(lab.folder)
        lab.begin()
        function = {"path": "/echo", "input": {"type": "object"}, "output": {"type": "object"}}
        lab.deploy("shop", {"web": lab.service(on=1, wants=["shop-api"], env={"API": "${mesh.shop-api}"}),
                            "api": lab.service(on=2, ports={"http": PORT}, mesh="http", functions={"echo": function})})
        gateway = lab.client("shop-web")
        address, _, port = lab.execute("shop-web", "printenv", "API").strip().partition(":")
        mesh = Client(gateway.place, address, int(port))
        wait("the mesh", lambda: mesh.post("/echo", BODY).json, 60)
        row = rows.row("between two hosts", "a call by HTTP", "us", must=5, versus="request through the mesh")
        for _ in range(TIMES * rounds):  # by turns, so that both meet the same neighbours
            row.peer_values.append(time_us(mesh, "/echo"))
            row.kith_values.append(time_us(gateway, "/call/echo"))
