"""Three hosts with the message bus, and stacks of Python containers (gateway_app.py) that use its HTTP gateway. Root only.

    with GatewayLab() as lab:
        lab.begin()
        lab.deploy("shop", {"web": lab.service(on=1), "api": lab.service(on=2, functions={"echo": {"path": "/echo"}})})
        lab.client("shop-web").post("/call/echo", {"a": 1}).json
"""
import http.client
import json
import os
import pathlib
from typing import Any, NamedTuple

import app_images
from cluster import Failed, expect, wait
from drivers.nats import with_program
from networked import NetworkedCluster, inside

APP = pathlib.Path(__file__).with_name("gateway_app.py")
NAME = "bus.kith.internal"
PORT = 8000


class Response(NamedTuple):
    status: int
    headers: http.client.HTTPMessage
    body: bytes

    @property
    def json(self) -> Any:
        """The body of a successful response."""
        if self.status // 100 != 2:
            raise Failed("status %d: %s" % (self.status, self.body.decode()))
        return json.loads(self.body)

    def expect_error(self, status: int, code: str, text: str = "") -> None:
        error = json.loads(self.body) if self.status >= 400 else {}
        expect("the response %r" % self.body[:300], (self.status, error.get("code"), text in error.get("error", "")), (status, code, True))


class Client(NamedTuple):
    """Sends requests from a network namespace, such as a container's. Each has its own connection, so threads can share a client."""
    place: str
    address: str
    port: int = 80

    def connect(self, seconds: float = 60) -> http.client.HTTPConnection:
        connection = http.client.HTTPConnection(self.address, self.port, timeout=seconds)
        with inside(self.place):
            connection.connect()
        return connection

    def request(self, method: str, path: str, body: bytes | None = None, headers: dict[str, str] | None = None) -> Response:
        try:
            connection = self.connect()
            try:
                connection.request(method, path, body, headers or {})
                response = connection.getresponse()
                return Response(response.status, response.headers, response.read())
            finally:
                connection.close()
        except (OSError, http.client.HTTPException) as e:
            raise Failed("%s %s: %r" % (method, path, e)) from e

    def post(self, path: str, body: Any = b"", headers: dict[str, str] | None = None) -> Response:
        """A body other than bytes is sent as JSON."""
        return self.request("POST", path, body if isinstance(body, bytes) else json.dumps(body).encode(), headers)

    def get(self, path: str) -> Response:
        return self.request("GET", path)


def escape_dollars(value: Any) -> Any:
    """Compose interpolates values, but not keys such as $ref."""
    if isinstance(value, dict):
        return {key: escape_dollars(item) for key, item in value.items()}
    if isinstance(value, list):
        return [escape_dollars(item) for item in value]
    return value.replace("$", "$$") if isinstance(value, str) else value


def format_yaml(value: Any, indent: str = "") -> str:
    """Mappings are blocks, because Kith limits the nesting of brackets."""
    if not value or not isinstance(value, dict):
        return json.dumps(value, ensure_ascii=False)
    return "".join("\n%s%s: %s" % (indent, format_yaml(key), format_yaml(item, indent + " ")) for key, item in value.items())


def await_bus(cluster: NetworkedCluster) -> None:
    """For hosts with --messages. Gives the servers a program that this machine has."""
    text = wait("the bus", lambda: cluster.running()[0].kith("service", "kith-nats", "--file"), 60)
    cluster.apply(with_program(text, cluster.directory))
    cluster.wait_healthy(120, services=["kith-nats"])


class GatewayLab(NetworkedCluster):
    def __init__(self, peers: int = 3, **options: Any) -> None:
        self.image = "oci:%s:python" % app_images.layout("python")
        self.gateway_address = ""
        super().__init__(peers, **options)

    def begin(self, servers: int = 1) -> None:
        """Starts the hosts. The first `servers` of them, 0, 1 or 3, run the bus."""
        for peer in self.peers:
            peer.start("--tag", "number=%d" % peer.number, *["--messages"] * (peer.number <= servers))
        self.wait_alive(60)
        if servers:
            await_bus(self)

    def kith_on_host(self, *words: str, **options: Any) -> Any:
        """For commands that connect to the bus, such as `kith call` and `kith queue`: only a host reaches its servers."""
        peer = self.running()[0]
        with inside(self.host(peer)):
            return peer.kith(*words, **options)

    def service(self, on: int = 0, replicas: int = 1, label: str = "", **extension: Any) -> dict[str, Any]:
        """A Compose service that runs gateway_app.py, on host number `on` or anywhere. `extension` has keys of x-kith."""
        if on:
            extension["place"] = {"require": {"number": str(on)}}
        return {"image": self.image, "command": ["python3", "-c", APP.read_text()], "expose": [str(PORT)], "stop_signal": "SIGKILL",
                "environment": {"LABEL": label}, "deploy": {"replicas": replicas}, "x-kith": extension}

    def write_project(self, stack: str, services: dict[str, Any], **top: Any) -> str:
        path = pathlib.Path(self.folder, stack, "compose.yaml")
        path.parent.mkdir(exist_ok=True)
        path.write_text(format_yaml(escape_dollars({"services": services, **top})))
        return os.fspath(path)

    def deploy(self, stack: str, services: dict[str, Any], **top: Any) -> str:
        """Waits for the release. `top` has further top-level keys of the file."""
        return str(self.running()[0].kith("deploy", "-f", self.write_project(stack, services, **top), "-p", stack, timeout=300))

    def client(self, service: str) -> Client:
        """Calls the gateway as the first instance of this service, such as shop-web."""
        if not self.gateway_address:
            script = "import socket; print(socket.gethostbyname(%r))" % NAME
            self.gateway_address = self.execute(service, "python3", "-c", script).strip()
        return Client(self.container(self.instances(service)[0]), self.gateway_address)

    def take_seen(self, service: str) -> list[dict[str, Any]]:
        """The requests that the service's handlers have got since the last time: path, body, headers and running."""
        return [r for i in self.instances(service) for r in Client(self.container(i), "127.0.0.1", PORT).get("/seen").json]
