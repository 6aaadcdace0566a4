"""An OTLP/HTTP receiver for tests. It decodes with the protobuf definitions of OpenTelemetry's npm package.

Items are returned as flat dictionaries in the order of their arrival, with the field names of OTLP's JSON encoding. Ids
are hexadecimal, times are integers, and attributes and bodies are plain values. Only accepted requests contribute items.
"""
import base64
import json
import os
import subprocess
from typing import Any, Iterator, Optional, Sequence

from cluster import Failed, Skipped
from fetch import from_npm

Item = dict[str, Any]
PACKAGE = "@opentelemetry/otlp-transformer"
SERVER = os.path.join(os.path.dirname(os.path.abspath(__file__)), "otlp_receiver.js")


def definitions() -> str:
    directory = from_npm("otlp", PACKAGE + "@0.205.0", "protobufjs")  # the latest release has no definitions
    return os.path.join(directory, "node_modules", PACKAGE, "build/src/generated/root.js")


def missing() -> Optional[str]:
    """Why a receiver cannot run on this machine."""
    try:
        definitions()
    except Skipped as e:
        return str(e)
    return None


def plain_value(value: Item) -> Any:
    if "intValue" in value:
        return int(value["intValue"])
    if "bytesValue" in value:
        return base64.b64decode(value["bytesValue"])
    return next(iter(value.values()), None)


def plain_item(item: Item) -> Item:
    plain: Item = {**item, "attributes": {a["key"]: plain_value(a["value"]) for a in item.get("attributes", [])}}
    for key, value in item.items():
        if key in ("traceId", "spanId", "parentSpanId"):
            plain[key] = base64.b64decode(value).hex()
        elif key.endswith("UnixNano") or key in ("asInt", "count"):
            plain[key] = int(value)
        elif key == "body":
            plain[key] = plain_value(value)
    return plain


class Receiver:
    """Listens until stop(), or the end of its context. `tls` is the files of a key and its certificate."""

    def __init__(self, directory: str, address: str, port: int = 14318, tls: Sequence[str] = ()) -> None:
        self.directory = os.path.join(directory, f"otlp-{address}-{port}")
        self.url = f"{'https' if tls else 'http'}://{address}:{port}"
        self.command = ["node", SERVER, definitions(), self.directory, address, str(port), *tls]
        self.process: Optional[subprocess.Popen[bytes]] = None
        self.received: list[Item] = []
        self.offset = 0
        os.makedirs(self.directory, exist_ok=True)
        self.respond()
        self.start()

    def __enter__(self) -> "Receiver":
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def start(self) -> None:
        self.process = subprocess.Popen(self.command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        if not self.process.stdout or not self.process.stdout.readline():
            self.stop()
            raise Failed(f"the OTLP receiver cannot listen at {self.url}")

    def stop(self) -> None:
        """What it has received is kept."""
        if self.process:
            self.process.communicate()
            self.process = None

    def respond(self, status: int = 200, retry_after: int = 0, hang: bool = False, rejected: int = 0, message: str = "") -> None:
        """How the following requests are answered. `rejected` makes a success partial."""
        path = os.path.join(self.directory, "response.json")
        with open(path + ".new", "w", encoding="utf-8") as file:
            json.dump({"status": status, "retry_after": retry_after, "hang": hang, "rejected": rejected, "message": message}, file)
        os.replace(path + ".new", path)

    def requests(self) -> list[Item]:
        """Each has a path, headers, a time, and the status of its response (0: none). Failed if one could not be decoded."""
        with open(os.path.join(self.directory, "requests.jsonl"), "a+b") as file:
            file.seek(self.offset)
            for line in file:
                if line.endswith(b"\n"):
                    self.offset += len(line)
                    self.received.append(json.loads(line))
                else:
                    break
        for request in self.received:
            if "error" in request:
                raise Failed(f"a request to {request['path']} cannot be decoded: {request['error']}")
        return list(self.received)

    def items(self, signal: str, field: str) -> Iterator[Item]:
        for request in self.requests():
            for group in request.get("message", {}).get("resource" + signal, []):
                resource = plain_item(group["resource"])["attributes"]
                for scope in group.get("scope" + signal, []):
                    yield from ({**plain_item(item), "resource": resource} for item in scope.get(field, []))

    def logs(self) -> list[Item]:
        return list(self.items("Logs", "logRecords"))

    def spans(self) -> list[Item]:
        return list(self.items("Spans", "spans"))

    def points(self) -> list[Item]:
        """Data points, each with the name and unit of its metric, its type (gauge, sum or histogram), and its value."""
        found = []
        for metric in self.items("Metrics", "metrics"):
            kind = next(k for k in ("gauge", "sum", "histogram") if k in metric)
            shared: Item = {**metric, **metric[kind], "type": kind}
            del shared[kind]
            for point in map(plain_item, shared.pop("dataPoints")):
                found.append({**shared, **point, "value": point.get("asInt", point.get("asDouble"))})
        return found
