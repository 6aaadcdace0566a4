"""A mock of Cloudflare's API v4 next to a Pebble, whose DNS server gets the records.

It follows https://developers.cloudflare.com/api/: List Zones, and List, Create and Delete DNS Record.
"""
import json
import re
import ssl
import subprocess
import urllib.parse
import uuid
from typing import Any

from drivers.pebble import Handler, Pebble

HOST = "api.cloudflare.com"
EMAIL, GLOBAL_KEY = "ops@shop.example", "credential-global"
READ, EDIT = "Zone Read", "DNS Write"
TOKENS = {"credential-both": {READ, EDIT}, "credential-read": {READ}, "credential-edit": {EDIT}}


class ApiHandler(Handler):
    api: "Cloudflare"

    def succeed(self, result: Any) -> None:
        body = {"success": True, "errors": [], "messages": [], "result": result}
        if isinstance(result, list):
            body["result_info"] = {"page": 1, "per_page": 100, "count": len(result), "total_count": len(result), "total_pages": 1}
        self.answer(200, [("Content-Type", "application/json")], json.dumps(body).encode())

    def refuse(self, status: int, code: int, message: str) -> None:
        body = {"success": False, "errors": [{"code": code, "message": message}], "messages": [], "result": None}
        self.answer(status, [("Content-Type", "application/json")], json.dumps(body).encode())

    def permissions(self) -> set[str]:
        if (self.headers["X-Auth-Email"], self.headers["X-Auth-Key"]) == (EMAIL, GLOBAL_KEY):
            return {READ, EDIT}
        return TOKENS.get(self.headers.get("Authorization", "").removeprefix("Bearer "), set())

    def create(self, record: dict[str, Any]) -> None:
        if record["type"] != "TXT" or not record["name"].endswith("." + self.api.zone) or not 60 <= record["ttl"] <= 86400:
            self.refuse(400, 1004, "DNS Validation Error")
            return
        record["id"] = uuid.uuid4().hex
        self.api.records[record["id"]] = record
        self.ca.dns("set-txt", host=record["name"] + ".", value=record["content"].strip('"'))
        self.succeed(record)

    def do_POST(self) -> None:
        body, url = self.rfile.read(int(self.headers["Content-Length"] or 0)), urllib.parse.urlsplit(self.path)
        api, query = self.api, dict(urllib.parse.parse_qsl(url.query))
        match = re.fullmatch(r"/client/v4/zones/%s/dns_records(?:/(\w+))?" % api.zone_id, url.path)
        api.on_request()
        if not self.permissions():
            self.refuse(403, 9109, "Invalid access token")
        elif url.path == "/client/v4/zones":
            visible = READ in self.permissions() and query.get("name", api.zone) == api.zone
            self.succeed([{"id": api.zone_id, "name": api.zone, "status": "active"}] if visible else [])
        elif not match or EDIT not in self.permissions():
            self.refuse(403, 10000, "Authentication error")
        elif self.command == "POST":
            self.create(json.loads(body))
        elif self.command == "GET":
            self.succeed([r for r in list(api.records.values()) if all(query.get(k, r[k]) == r[k] for k in ("type", "name", "content"))])
        else:
            self.ca.dns("clear-txt", host=api.records.pop(match[1])["name"] + ".")
            self.succeed({"id": match[1]})

    do_GET = do_DELETE = do_POST


class Cloudflare:
    """An account with one zone. Clients must trust `certificate`."""

    def __init__(self, ca: Pebble, zone: str) -> None:
        self.zone, self.zone_id = zone, uuid.uuid4().hex
        self.records: dict[str, dict[str, Any]] = {}
        self.on_request: Any = lambda: None
        self.certificate = ca.directory / "cloudflare.pem"
        subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=mock -keyout cloudflare.key"
                       " -out cloudflare.pem -addext subjectAltName=DNS:" + HOST,
                       shell=True, cwd=ca.directory, capture_output=True, check=True)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(self.certificate, ca.directory / "cloudflare.key")
        ca.serve(443, tls, type("Bound", (ApiHandler,), {"api": self}))
        ca.resolve(HOST, ca.address)
