"""A client of the message bus, as small as tests and benchmarks need it: NATS's protocol over TLS, with an nkey."""
from __future__ import annotations

import base64
import binascii
import functools
import json
import os
import shutil
import socket
import ssl
import subprocess
import tempfile
from typing import Any, NamedTuple

from cluster import Failed
from fetch import fetched

_PKCS8 = bytes.fromhex("302e020100300506032b657004220420")  # before the seed of an Ed25519 key: RFC 8410


def _openssl(seed: str, *words: str, given: bytes = b"") -> bytes:
    """Python's own library has no Ed25519, and Debian has openssl."""
    raw = base64.b32decode(seed + "=" * (-len(seed) % 8))[2:34]
    with tempfile.NamedTemporaryFile() as key, tempfile.NamedTemporaryFile() as text:
        key.write(_PKCS8 + raw)
        key.flush()
        text.write(given)
        text.flush()
        done = subprocess.run(["openssl", *words, *(["-in", text.name, "-inkey", key.name] if given else ["-in", key.name])],
                              capture_output=True, check=False)
    if done.returncode:
        raise Failed("openssl: " + done.stderr.decode())
    return done.stdout


def _signed(seed: str, nonce: str) -> str:
    found = _openssl(seed, "pkeyutl", "-sign", "-keyform", "DER", "-rawin", given=nonce.encode())
    return base64.urlsafe_b64encode(found).decode().rstrip("=")


@functools.cache
def _user(seed: str) -> str:
    """The public half, as NATS writes it."""
    key = bytes([20 << 3]) + _openssl(seed, "pkey", "-inform", "DER", "-pubout", "-outform", "DER")[-32:]
    return base64.b32encode(key + binascii.crc_hqx(key, 0).to_bytes(2, "little")).decode().rstrip("=")


def server_program(folder: str) -> str:
    """Debian's nats-server, or the program $KITH_NATS, as a copy in a cluster's folder. One that runs cannot be copied over."""
    there = os.path.join(folder, "nats-server")
    if not os.path.exists(there):
        shutil.copy(os.environ.get("KITH_NATS") or fetched(["nats-server"], "usr/sbin/nats-server"), there)
    return there


def monitor_url(peer: Any, server: dict[str, Any]) -> str:
    """The secret URL that the monitor's pages are below, of an instance of kith-nats."""
    path = peer.kith("exec", server["id"], "cat", "monitor.conf").split('"')[1]
    return "http://%s:%d%s" % (server["addr"], server["ports"]["http"], path)


def is_acknowledgement(payload: bytes) -> bool:
    """Of a stream. Version 2.10 calls a message a duplicate, with the number 0, while its first copy is not stored yet."""
    says = json.loads(payload) if payload else {}
    return bool(says.get("seq")) and "error" not in says


def with_program(service_file: str, folder: str) -> str:
    """The file of kith-nats, for a host on which the package is not installed."""
    return service_file.replace(" nats-server,", " %s," % server_program(folder))


class Refused(Failed):
    """What the server says of a wrong key, or of a subject that is not allowed."""


class Message(NamedTuple):
    """What came."""
    subject: str
    reply: str
    payload: bytes
    headers: bytes


class Nats:
    """A connection. `server`: ADDR:PORT or tls://ADDR:PORT. Without a seed and an authority it is in the clear."""

    def __init__(self, server: str, seed: str = "", authority: str = "", name: str = "$operator", timeout: float = 30) -> None:
        host, port = server.split("//")[-1].rsplit(":", 1)
        self.inbox = "_INBOX.%s.%s" % (name, os.urandom(6).hex())
        self.buffer = b""
        self.got: list[Message] = []
        plain = socket.create_connection((host, int(port)), timeout)
        self.socket: socket.socket = plain
        info = json.loads(self._line().split(b" ", 1)[1])
        self.version = tuple(int(number) for number in info["version"].split(".")[:2])
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if authority:
            self.socket = ssl.create_default_context(cadata=authority).wrap_socket(plain, server_hostname=host)
        who = {"nkey": _user(seed), "sig": _signed(seed, info["nonce"])} if seed else {}
        self._send("CONNECT %s\r\n" % json.dumps({
            "verbose": False, "pedantic": False, "tls_required": bool(authority), "headers": True, "protocol": 1, "no_responders": True,
            "lang": "python", "version": "1", **who}))
        self.flush()
        self.subscribe(self.inbox + ".*")

    def __enter__(self) -> Nats:
        return self

    def __exit__(self, *_: object) -> None:
        self.socket.close()

    def _send(self, text: str | bytes) -> None:
        self.socket.sendall(text.encode() if isinstance(text, str) else text)

    def _more(self) -> None:
        """All that has come: TLS hands out a record at a time, and servers write one for each few words."""
        more = self.socket.recv(65536)
        if not more:
            raise Refused("the server has closed the connection")
        self.buffer += more
        if isinstance(self.socket, ssl.SSLSocket):
            timeout = self.socket.gettimeout()
            self.socket.settimeout(0)
            try:
                while more:
                    more = self.socket.recv(65536)
                    self.buffer += more
            except ssl.SSLWantReadError:
                pass
            finally:
                self.socket.settimeout(timeout)

    def _line(self) -> bytes:
        while b"\r\n" not in self.buffer:
            self._more()
        line, self.buffer = self.buffer.split(b"\r\n", 1)
        return line

    def _take(self) -> str:
        """Reads one thing that the server says; its first word. Messages go to `got`."""
        words = self._line().decode().split()
        if words[0] == "PING":
            self._send("PONG\r\n")
        elif words[0] == "-ERR":
            raise Refused(" ".join(words[1:]))
        elif words[0] in ("MSG", "HMSG"):
            size = int(words[-1])
            while len(self.buffer) < size + 2:
                self._more()
            head = int(words[-2]) if words[0] == "HMSG" else 0
            plain = words[:-1] if words[0] == "MSG" else words[:-2]
            self.got.append(Message(words[1], plain[3] if len(plain) > 3 else "", self.buffer[head:size], self.buffer[:head]))
            self.buffer = self.buffer[size + 2:]
        return words[0]

    def flush(self) -> None:
        """All that was sent before is taken, or Refused."""
        self._send("PING\r\n")
        wrong = None
        while True:
            try:
                if self._take() == "PONG":
                    break
            except Refused as e:
                if "Permissions" not in str(e):
                    raise
                wrong = e
        if wrong:
            raise wrong

    def subscribe(self, subject: str) -> None:
        self._send("SUB %s %d\r\n" % (subject, binascii.crc32(subject.encode())))

    def publish(self, subject: str, payload: bytes, reply: str = "", times: int = 1) -> None:
        self._send(b"PUB %s %s%d\r\n%s\r\n" % (subject.encode(), reply.encode() + b" " if reply else b"", len(payload), payload) * times)

    def publish_once(self, subject: str, payload: bytes, reply: str, id_: str) -> None:
        """A stream keeps one message of an id, however often it is sent within the stream's window."""
        head = b"NATS/1.0\r\nNats-Msg-Id: %s\r\n\r\n" % id_.encode()
        self._send(b"HPUB %s %s %d %d\r\n%s%s\r\n" % (subject.encode(), reply.encode(), len(head), len(head) + len(payload), head, payload))

    def next(self) -> Message:
        while not self.got:
            self._take()
        return self.got.pop(0)

    def request(self, subject: str, payload: bytes = b"") -> Message:
        reply = "%s.%s" % (self.inbox, os.urandom(6).hex())
        self.publish(subject, payload, reply)
        while True:
            for message in self.got:
                if message.subject == reply:
                    self.got.remove(message)
                    return message
            self._take()

    def stream(self, what: str, **body: Any) -> dict[str, Any]:
        """A request to JetStream: `what` is the end of its subject."""
        says: dict[str, Any] = json.loads(self.request("$JS.API." + what, json.dumps(body).encode()).payload)
        if "error" in says:
            raise Refused(says["error"]["description"])
        return says
