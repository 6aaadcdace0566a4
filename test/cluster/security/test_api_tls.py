#!/usr/bin/python3
"""The HTTP API over TLS."""
import contextlib
import http.client
import os
import socket
import ssl
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
from cluster import Cluster, expect, finish, on, story  # noqa: E402
from web import PORT  # noqa: E402
from websocket import PING, PONG, WebSocket  # noqa: E402


def a_request_gets_its_response(cluster):
    """The certificate is the given one."""
    with contextlib.closing(http.client.HTTPSConnection(cluster.address(1), PORT, context=cluster.trust, timeout=60)) as connection:
        connection.request("GET", "/metrics")
        expect("the status", connection.getresponse().status, 200)


def a_websocket_carries_frames(cluster):
    """The daemon writes these to the TLS session itself."""
    address = cluster.address(1)
    connection = cluster.trust.wrap_socket(socket.create_connection((address, PORT), 60), server_hostname=address)
    with contextlib.closing(WebSocket(connection, "/api/v1/changes")) as client:
        expect("the status", client.status, 101)
        client.send(PING, b"hello")
        expect("the reply", client.control(PONG), b"hello")


def main():
    with Cluster(1, secure=False) as cluster:
        address, certificate, key = cluster.address(1), cluster.folder + "/http.pem", cluster.folder + "/http.key"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj", "/CN=h1",
                        "-addext", "subjectAltName=IP:" + address, "-out", certificate, "-keyout", key], capture_output=True, check=True)
        cluster.trust = ssl.create_default_context(cafile=certificate)
        cluster.start("--insecure", "--http", f"https://{address}:{PORT}", "--http-cert", certificate, "--http-key", key).wait_alive(60)
        return story(*on(cluster, a_request_gets_its_response, a_websocket_carries_frames))


if __name__ == "__main__":
    finish(main)
