"""The webhook that receives the cluster's alerts. It is on the switch, so a partitioned server reaches it too."""
from __future__ import annotations

import contextlib
import http.server
import json
import socketserver
import threading
from collections.abc import Callable, Iterator
from pathlib import Path

from incidents import Notification
from servers import NETWORK
from world import World, now


@contextlib.contextmanager
def serve_webhook(directory: Path, on_alert: Callable[[dict[str, str]], None]) -> Iterator[Path]:
    """Yields the file for `kith alerts rules`. The built-in rules stay as they are."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            for alert in json.loads(self.rfile.read(int(self.headers["Content-Length"])))["alerts"]:
                on_alert(alert)
            self.send_response_only(204)
            self.end_headers()

        def do_GET(self) -> None:
            on_alert({"rule": "heartbeat", "subject": ""})
            self.send_response_only(204)
            self.end_headers()

    with socketserver.ThreadingTCPServer((f"{NETWORK}.254", 0), Handler) as server:
        server.daemon_threads = True  # a sender may lose power in the middle of a request
        threading.Thread(target=server.serve_forever, daemon=True).start()
        rules = directory / "alerts.yaml"
        rules.write_text(json.dumps({"receivers": [{"name": "pager", "webhook": f"http://{NETWORK}.254:{server.server_address[1]}/"}]}))
        try:
            yield rules
        finally:
            server.shutdown()


@contextlib.contextmanager
def receive_alerts(world: World) -> Iterator[None]:
    def record(alert: dict[str, str]) -> None:
        text = f"{alert['rule']} {alert['subject']} {alert['text']}"
        world.seen.notifications.append(Notification(now(), alert["id"], alert["state"] != "over", text))
        world.log(f"ALERT {alert['state']}: {text}")

    with serve_webhook(world.directory, record) as rules:
        world.kith("alerts rules", str(rules))
        yield
