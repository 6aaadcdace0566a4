"""HTTP requests and `kith` commands in the name of a token."""
import http.client
import os
import subprocess
from typing import Any, NamedTuple, Optional

from web import PORT


class Response(NamedTuple):
    status: int
    text: str
    headers: Any


def request(peer: Any, method: str, path: str, token: Optional[str] = None, body: Optional[bytes] = None,
            headers: Optional[dict[str, str]] = None, port: int = PORT) -> Response:
    """Does not read the body of an event stream."""
    connection = http.client.HTTPConnection(peer.addr, port, timeout=120)
    try:
        connection.request(method, path, body, {**({"Authorization": "Bearer " + token} if token else {}), **(headers or {})})
        response = connection.getresponse()
        endless = response.getheader("Content-Length") is None
        return Response(response.status, "" if endless else response.read().decode(errors="replace"), response.headers)
    finally:
        connection.close()


def owner_token(peer: Any) -> str:
    with open(os.path.join(peer.data, "http.token"), encoding="utf-8") as file:
        return file.read().strip()


def kith_as(peer: Any, token: Optional[str], *words: str, text: str = "") -> "subprocess.CompletedProcess[str]":
    """Without a token, as the owner of the socket. Standard error is a part of `stdout`."""
    env = {**os.environ, "KITH_DIR": os.path.join(peer.cluster.folder, "no-keys"), **({"KITH_TOKEN": token} if token else {})}
    return subprocess.run([peer.cluster.program("kith"), "-a", peer.addr if token else peer.socket, *words], input=text, env=env,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8", timeout=120, check=False)
