"""The program of gateway_lab.py's containers. It uses only Python's standard library, as an application would.

Each POST path is a handler. GET /seen returns the requests that have arrived, and forgets them.
"""
import http.server
import json
import os
import socket
import threading
import time
import uuid
from typing import Any

seen: list[dict[str, Any]] = []
lock = threading.Lock()
running = 0


class Handler(http.server.BaseHTTPRequestHandler):
    def respond(self, status: int, body: bytes) -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self) -> None:
        with lock:
            found = seen[:] if self.path == "/seen" else []
            del seen[:len(found)]
        self.respond(200, json.dumps(found).encode())

    def do_POST(self) -> None:
        global running
        body = self.rfile.read(int(self.headers["Content-Length"]))
        with lock:
            running += 1
            seen.append({"path": self.path, "body": body.decode("latin-1"), "headers": dict(self.headers), "running": running})
        try:
            response = self.handle_body(body)
        finally:
            with lock:
                running -= 1
        if response:
            self.respond(*response)

    def handle_body(self, body: bytes) -> tuple[int, bytes] | None:
        """/echo returns the body. Other paths obey its keys: sleep (seconds), drop (attempts without a response), status, result."""
        if self.path.startswith("/echo"):
            return 200, body
        order = json.loads(body)
        time.sleep(order.get("sleep", 0))
        if int(self.headers.get("Kith-Attempt", 1)) <= order.get("drop", 0):
            return None
        who = {"host": socket.gethostname(), "label": os.environ.get("LABEL", ""), "run": str(uuid.uuid4())}
        return order.get("status", 200), json.dumps(order.get("result", who)).encode()

    def log_message(self, *_: Any) -> None:
        pass


if __name__ == "__main__":
    http.server.ThreadingHTTPServer(("", 8000), Handler).serve_forever()
