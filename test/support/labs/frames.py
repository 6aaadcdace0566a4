"""How long a page in Chromium keeps its processor, piece by piece: what a person sees as a page that stands still. Read out of the
browser's own trace, in time of the processor, so that other work on the machine does not count."""
import json
import socket
import urllib.request
from typing import Any
from urllib.parse import urlsplit

from drivers.browser import Browser
from websocket import TEXT, WebSocket

CATEGORIES = ["disabled-by-default-devtools.timeline"]
PAGE = "CrRendererMain"  # the thread that runs scripts, lays out and paints


class Frames:
    """Use as a context. Not for more than some 20 s at once: the browser keeps what it traces in memory."""

    def __init__(self, browser: Browser) -> None:
        address = browser.driver.capabilities["goog:chromeOptions"]["debuggerAddress"]
        with urllib.request.urlopen("http://%s/json/version" % address, timeout=10) as answer:
            url = urlsplit(json.load(answer)["webSocketDebuggerUrl"])
        self.socket = WebSocket(socket.create_connection((url.hostname, url.port), 30), url.path)
        self.longest_ms: list[float] = []  # from the longest on, known at the end

    def ask(self, method: str, **params: Any) -> None:
        self.socket.send(TEXT, json.dumps({"id": 1, "method": method, "params": params}).encode())

    def __enter__(self) -> "Frames":
        self.ask("Tracing.start", transferMode="ReportEvents", traceConfig={"includedCategories": CATEGORIES})
        self.socket.frame()
        return self

    def __exit__(self, *_: object) -> None:
        self.ask("Tracing.end")
        events: list[dict[str, Any]] = []
        while True:
            message = json.loads(self.socket.frame()[1])
            if message.get("method") == "Tracing.tracingComplete":
                break
            events += message.get("params", {}).get("value", [])
        self.socket.close()
        pages = {(e["pid"], e["tid"]) for e in events if e["name"] == "thread_name" and e["args"]["name"] == PAGE}
        self.longest_ms = sorted((e.get("tdur", 0) / 1000 for e in events
                                  if e["name"] == "RunTask" and (e["pid"], e["tid"]) in pages), reverse=True)
