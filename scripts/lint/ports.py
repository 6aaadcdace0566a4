#!/usr/bin/python3
"""scripts/lint/ports.py [--write]: the tables of docs/reference/ports.md have all ports of src/lib/base/default_ports.h."""
import os
import re
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
import layers  # noqa: E402

PAGE, HEADER = "docs/reference/ports.md", "src/lib/base/default_ports.h"
TABLE = re.compile(r"(?:^\|.*\n)+", re.M)
# In the order of the page. {NAME} is PORT_NAME, and {+NAME} its distance from PORT_BASE.
TABLES = [
    [
        "port | protocol | purpose | who connects | setting of kithd",
        "{BASE} | TCP | membership and failure detection | all hosts | `--port-base`",
        "{BROADCAST} | TCP | broadcasts | all hosts | `--port-base` plus {+BROADCAST}",
        "{HTTP_API} | TCP | [HTTP API](http-api.md), Consul's API, dashboard and metrics | local programs, monitoring | `--http`. "
        "Default: `--port-base` plus {+HTTP_API}",
        "{DNS} | TCP, UDP | [DNS](dns.md), without authentication | local programs, resolvers | `--dns`. Default: `--port-base` plus "
        "{+DNS}",
        "{CLIENT} | TCP | state sync, transfers of data and images, and `kith -a HOST` | all hosts, remote clients, CI | `--port-base`"
        " plus {+CLIENT}",
        "{BRIDGE} | TCP | [bridges](../guides/multi-cluster/peering.md). Open only while there is one | gateways of other clusters | "
        "`--port-base` plus {+BRIDGE}",
        "{RELAY} | TCP | [calls through gateways](../guides/multi-cluster/peering.md#calls-through-gateways). Open only while services"
        " use them | gateways of other clusters | the bridge's port plus 1",
        "{WEBSOCKET} and up | TCP | the daemon's ports over WebSocket, only with `--bind ws://ADDR` | all hosts | default: "
        "{+WEBSOCKET} above the TCP ports",
    ],
    [
        "port | protocol | purpose | who connects | setting",
        "{MESH} | TCP | [mesh](../concepts/service-mesh.md) addresses, on 127.77.X.Y | local programs | fixed",
        "{MESH_TLS} | TCP | mesh traffic between hosts, with mutual TLS | all hosts | fixed",
        "{WIREGUARD} | UDP | WireGuard for [private networks](../concepts/networking.md) | all hosts | `kithd --network-port`. "
        "`--port-base` does not move it",
        "{VXLAN} | UDP | [clients of published ports](../concepts/networking.md#published-ports), inside WireGuard. Open only while a "
        "port is published | all hosts, on the interface `kithw*` only | fixed",
        "{RESOLVER} | TCP, UDP | DNS for containers on private networks | containers of the same host | fixed",
        "{BUS_GATEWAY} | TCP | the [gateway of the message bus](../add-ons/http-gateway.md), while a service uses it | "
        "services of the same host | fixed",
        "{PRIVATE_API} | TCP | the [HTTP API for containers](http-api.md#from-a-container) | containers of the same host | fixed",
        "{INGRESS}, {INGRESS_TLS} | TCP | the [ingress](../guides/deploy/ingress.md). Open only while a service has an ingress name, "
        "and {INGRESS_TLS} once there is a certificate | your users, and the CA for [HTTPS](../guides/deploy/https.md) | `kith ingress"
        " set`, or `kithd --ingress`",
    ],
    [
        "ports | purpose | setting",
        "{SERVICE_FIRST} to {SERVICE_LAST} | assigned to services with `ports: {{NAME: auto}}` | `kithd --ports`",
        "{PUBLISHED_FIRST} to {PUBLISHED_LAST} | assigned to [published ports](../concepts/networking.md) without a number | none",
    ],
    [
        "port | purpose | who connects",
        "{BUS} | NATS clients, with TLS | services, and `kith`",
        "`route`, assigned from {SERVICE_FIRST} to {SERVICE_LAST} | replication between the servers | the other hosts of the bus",
        "`http`, assigned from {SERVICE_FIRST} to {SERVICE_LAST} | NATS's monitor, below a secret path | Kith's health checks and "
        "metrics",
        "{BUS_MQTT} | MQTT with TLS, if enabled | devices",
        "{BUS_WEBSOCKET} | WebSocket with TLS, if enabled | browsers",
    ],
]


def rewritten(page: str, header: str) -> str:
    """KeyError: a row has a port that the header lacks, or the other way round."""
    ports = {name: int(value) for name, value in re.findall(r"^#define PORT_(\w+) +(\d+)", header, re.M)}
    for name in ports:
        if not any("{%s}" % name in row for table in TABLES for row in table):
            raise KeyError(name)
    values = ports | {"+" + name: port - ports["BASE"] for name, port in ports.items()}
    tables = ("".join("| %s |\n" % row for row in (head, " | ".join(["---"] * len(head.split(" | "))), *rows)) for head, *rows in TABLES)
    return TABLE.sub(lambda _: next(tables).format_map(values), page)


def check(page: str, header: str) -> list[str]:
    try:
        return [] if rewritten(page, header) == page else [f"{PAGE}: the tables are not current"]
    except KeyError as name:
        return [f"PORT_{name.args[0]} is only in one of {HEADER} and scripts/lint/ports.py"]


if __name__ == "__main__":
    if sys.argv[1:] == ["--write"]:
        text = rewritten(layers.read(layers.ROOT, PAGE), layers.read(layers.ROOT, HEADER))
        with open(os.path.join(layers.ROOT, PAGE), "w", encoding="utf-8") as out:
            out.write(text)
    layers.finish(check(layers.read(layers.ROOT, PAGE), layers.read(layers.ROOT, HEADER)), "Run scripts/lint/ports.py --write")
