"""Jobs and results on the hosts of gateway_lab.py."""
import concurrent.futures
import pathlib
from typing import Any, Callable, Iterable

from cluster import Failed, expect, wait
from drivers.nats import Nats
from gateway_lab import Client, GatewayLab, Response
from networked import inside

# Tells the service web of its stack about each run, so that the record outlasts the worker.
WORKER = """
import http.client, http.server, json, os, time

class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        job = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        body = json.dumps({**job, "label": os.environ["LABEL"]}).encode()
        for _ in range(120):  # The network fails on a dying host, and that must not be the handler's own failure.
            try:
                record = http.client.HTTPConnection("web", 8000, timeout=60)
                record.request("POST", "/echo", body)
                record.getresponse().read()
                break
            except OSError as e:
                print("cannot record a run:", e, flush=True)
                time.sleep(1)
        time.sleep(job.get("sleep", 0))
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass

http.server.ThreadingHTTPServer(("", 8000), Handler).serve_forever()
"""


def recording_worker(lab: GatewayLab, label: str, replicas: int = 1, **extension: Any) -> dict[str, Any]:
    """A service whose handler returns its job with `label`, after the job's `sleep`. A stop breaks its requests at once."""
    service = lab.service(replicas=replicas, label=label, **extension)
    service["command"] = ["python3", "-c", WORKER]
    if "scale" in extension:
        del service["deploy"]
    return service


def in_parallel(work: Callable[[Any], Any], items: Iterable[Any], threads: int = 16) -> list[Any]:
    with concurrent.futures.ThreadPoolExecutor(threads) as pool:
        return list(pool.map(work, items))


def submit(client: Client, path: str, body: Any, headers: dict[str, str] | None = None) -> str:
    """Returns the id of the accepted job or call."""
    response = client.post(path, body, headers)
    id_ = str(response.json["id"])
    expect("the acceptance", (response.status, response.headers["Location"]), (202, "/results/" + id_))
    return id_


def await_result(client: Client, id_: str, seconds: float = 60) -> Response:
    """Waits while the result is pending, or the bus is unavailable."""
    def look() -> Response | None:
        response = client.get("/results/%s?wait=10s" % id_)
        if response.status == 202 or b'"no_bus"' in response.body:
            raise Failed("status %d: %r" % (response.status, response.body))
        return response
    found: Response = wait("the result of " + id_, look, seconds)
    return found


def connect_to_bus(lab: GatewayLab) -> Nats:
    """With the operator's key."""
    peer, directory = lab.running()[0], pathlib.Path(lab.folder, "bus-key")
    if not directory.exists():
        lab.kith_on_host("messages", str(directory))
    with inside(lab.host(peer)):
        return Nats(peer.addr + ":4222", (directory / "messages.nk").read_text().strip(), (directory / "messages-ca.pem").read_text())


def ask_jetstream(lab: GatewayLab, api: str, /, **body: Any) -> Any:
    """Connects for each request, because the server closes a connection whose client leaves its pings unanswered."""
    with connect_to_bus(lab) as bus:
        return bus.stream(api, **body)
