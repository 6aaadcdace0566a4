#!/usr/bin/python3
"""Deploys a service, scales it, and prints its endpoints. See docs/guides/integrate/api-clients.md."""
import json
import os
import sys
import urllib.error
import urllib.request
from typing import Any

API = os.environ.get("KITH_URL", "http://127.0.0.1:5486") + "/api/v1"
HEADERS = {"Authorization": "Bearer " + os.environ["KITH_TOKEN"], "Content-Type": "application/json"}
SERVICE = "hello-py"
COUNT = 2


def call(method: str, path: str, body: Any = None) -> tuple[Any, str]:
    """Returns the response's JSON and its index."""
    request = urllib.request.Request(API + path, json.dumps(body).encode() if body else None, HEADERS, method=method)
    try:
        with urllib.request.urlopen(request, timeout=90) as response:
            return json.load(response), response.headers.get("X-Kith-Index", "")
    except urllib.error.HTTPError as response:
        sys.exit("{code}: {text}".format(**json.load(response)["error"]))


def change(method: str, path: str, body: Any) -> None:
    """A change takes effect asynchronously. This waits for its outcome."""
    accepted, _ = call(method, path, body)
    command, _ = call("GET", f"/commands/{accepted['command']}?wait=1m")
    if command["state"] != "done":
        sys.exit(f"the command {command['id']} has the state {command['state']}")


change("PUT", "/services", {"service": SERVICE, "ports": {"http": "auto"}, "run": {"exec": ["/bin/sleep", "infinity"]}})
change("POST", f"/services/{SERVICE}/scale", {"count": COUNT})

# A blocking query returns when the result differs from the one with that index.
endpoints, index = call("GET", f"/services/{SERVICE}/endpoints?passing")
while len(endpoints) != COUNT:
    endpoints, index = call("GET", f"/services/{SERVICE}/endpoints?passing&index={index}&wait=1m")
for endpoint in endpoints:
    print("{node_name} {addr}:{port}".format(**endpoint))
