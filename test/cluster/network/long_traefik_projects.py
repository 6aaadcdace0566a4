#!/usr/bin/python3
"""A stack whose Traefik is a project of its own, with TOML and the file provider. Traefik itself reads the same files."""
import base64
import contextlib
import http.client
import json
import os
import pathlib
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import Failed, expect_in, finish, on, story, wait  # noqa: E402
from drivers.pebble import Pebble  # noqa: E402
from drivers.traefik import describe_container, mock_docker, start_traefik  # noqa: E402
from long_traefik import PORTS, UNVERIFIED, describe_echo, start_echo  # noqa: E402
from networked import NetworkedCluster, socket_in  # noqa: E402
from proxied import provide_haproxy  # noqa: E402
from traefik_label_sets import BCRYPT, HOST, OWN, PLAIN, SECURE, TWIN, expand  # noqa: E402

# As Windows saves it.
STATIC = """\ufeff# Traefik's own settings
[entryPoints]
  web.address = ":80"
  [entryPoints.websecure]
    address = ':443'
    http = { middlewares = ["hardened@file"] }
[providers]
  docker = { endpoint = "ENDPOINT", exposedByDefault = false }
  file.directory = "DIRECTORY/dynamic"
[global]
checkNewVersion = false
sendAnonymousUsage = false
""".replace("\n", "\r\n")
FILES = {
    "dynamic/shared.yml": """http:
  middlewares:
    hardened: {headers: {frameDeny: true, customResponseHeaders: {X-Robots-Tag: noindex}}}
    to-https: {redirectScheme: {scheme: https, permanent: true}}
    guarded: {chain: {middlewares: [hardened, staff]}}
  routers:
    nas: {rule: "Host(`nas.example`) && Method(`GET`)", service: nas}
  services:
    nas: {loadBalancer: {servers: [{url: "http://127.0.0.99:1"}]}}
""",
    "dynamic/sites/files.toml": """[http.middlewares.staff.basicAuth]
users = [
  "%s", # secret
]
[http.routers.files]
rule = '''Host(`files.example`)'''
entryPoints = ["web"]
middlewares = ["guarded"]
service = "files"
[[http.services.files.loadBalancer.servers]]
url = "http://files:9000/"
""" % BCRYPT,
    "dynamic/README.md": "Traefik reads only YAML and TOML: {{"}
PROXY_LABELS = expand("", ["M.lan.ipallowlist.sourcerange=192.0.2.0/24", "R.dashboard.rule=Host(`traefik.example`)",
                           "R.dashboard.service=api@internal", "R.upgrade.rule=Host(`up.example`)", "R.upgrade.entrypoints=web",
                           "R.upgrade.middlewares=to-https@file"])
CORS = "M.~.headers.accesscontrol"
SETS = {
    "files": [],
    "moved": [*SECURE, *TWIN, "R.~-http.middlewares=to-https@file"],
    "up": SECURE,
    "office": [*PLAIN, "R.~.middlewares=lan"],
    "cors": [*PLAIN, OWN, CORS + "alloworiginlist=https://a.example,https://b.example", CORS + "allowmethods=GET,PUT", CORS + "maxage=100",
             CORS + r"alloworiginlistregex=^https://[a-z]+\.c\.example$", CORS + "allowheaders=X-Token", CORS + "exposeheaders=ETag",
             CORS + "allowcredentials=true", "M.~.headers.addvaryheader=true"],
    "public": [*PLAIN, OWN, CORS + "alloworiginlist=*", CORS + "maxage=5"],
    "wild": [r"R.~.rule=HostRegexp(`^([a-z]+\.)?wild\.example$`)", "R.~.entrypoints=web"],
    "rest": ["R.~.rule=PathPrefix(`/`)", "R.~.entrypoints=web", "R.~.priority=1"],
    "api": ["R.~.rule=PathPrefix(`/shared-api`)", "R.~.entrypoints=web", "R.~.priority=23"],
    "cloud": [*PLAIN, "R.~.middlewares=~,~-b", r"M.~.redirectregex.regex=http://(.*)/.well-known/(?:card|cal)dav",
              "M.~.redirectregex.permanent=true",
              "M.~.redirectregex.replacement=http://${1}/remote.php/dav", "M.~-b.redirectregex.regex=http://(.*)/.well-known/webfinger",
              "M.~-b.redirectregex.replacement=http://${1}/index.php/webfinger"],
    "sso": [*PLAIN, OWN, "M.~.forwardauth.address=http://files:9000/verify?from=sso", "M.~.forwardauth.addAuthCookiesToResponse=session"],
}
ORIGINS = [{}, *({"Origin": "https://" + name} for name in ("b.example", "x.c.example", "a.example.net"))]
LOGIN = {"Authorization": "Basic " + base64.b64encode(b"ann:secret").decode()}
REQUESTS = [
    *((80, "GET", name + ".example", "/a?b", headers) for name in ("files", "moved", "up", "office", "sso") for headers in ({}, LOGIN)),
    *((443, "GET", name + ".example", "/", {}) for name in ("moved", "up")),
    *((80, method, name + ".example", "/", {**origin, **more}) for name in ("cors", "public") for origin in ORIGINS
      for method, more in (("GET", {}), ("OPTIONS", {}), ("OPTIONS", {"Access-Control-Request-Method": "PUT"}))),
    *((80, "GET", name, path, {}) for name in ("wild.example", "a.wild.example", "unknown.example", "cors.example", "192.0.2.1")
      for path in ("/", "/shared-api/a")),
    *((80, "GET", "cloud.example", "/.well-known/" + name, {}) for name in ("caldav", "webfinger", "other"))]
REFUSED = [
    ({"labels": expand("a", [HOST, "R.~.entrypoints=metrics"])}, "x-kith.traefik.entrypoints"),
    ({"labels": {"traefik.enable": "true", "traefik.frontend.rule": "Host:a.example"}}, "write it for Traefik 2 or 3"),
    ({"labels": expand("a", [r"R.~.rule=HostRegexp(`^a[0-9]+\.example$`)"])}, "list the names with Host()"),
    ({"labels": expand("a", [HOST, "R.~.middlewares=gone@file"])}, "define it in x-kith.traefik.labels"),
    ({"labels": expand("a", [HOST]), "network_mode": "service:vpn"}, "put the labels on vpn")]


def write_proxy(directory, endpoint, files_host):
    proxy = {"image": "traefik:v3", "ports": ["80:80", "443:443"], "labels": PROXY_LABELS,
             "volumes": ["./traefik.toml:/etc/traefik/traefik.toml", f"./dynamic:{directory}/dynamic",
                         "/var/run/docker.sock:/var/run/docker.sock"]}
    for name, text in {"traefik.toml": STATIC, "compose.yaml": json.dumps({"services": {"traefik": proxy}}), **FILES}.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_bytes(text.replace("ENDPOINT", endpoint).replace("DIRECTORY", str(directory))
                                       .replace("//files:", f"//{files_host}:").encode())
    return directory


def write_stack(lab, services):
    path = pathlib.Path(lab.folder, "sites/compose.yaml")
    path.parent.mkdir(exist_ok=True)
    path.write_text(json.dumps({"x-kith": {"traefik": {"project": "../proxy"}}, "services": services}, indent=1).replace("$", "$$"))
    return str(path)


def observe(lab, address, port, method, host, path, headers):
    with socket_in(lab.outside, seconds=30) as plain, contextlib.closing(http.client.HTTPConnection(host)) as connection:
        try:
            plain.connect((address, port))
            connection.sock = UNVERIFIED.wrap_socket(plain, server_hostname=host) if port == 443 else plain
            connection.request(method, path, headers=headers)
            response = connection.getresponse()
            compared = ("access-control-", "location", "www-authenticate", "set-cookie")
            if response.status != 301:  # Kith has one route for HTTP and HTTPS, so its redirect has these too
                compared += ("x-frame-options", "x-robots-tag")
            shown = sorted((name.lower(), value) for name, value in response.headers.items() if name.lower().startswith(compared))
            return response.status, response.read() if response.status == 200 else None, shown
        except (OSError, http.client.HTTPException) as e:
            raise Failed(f"{host}:{port} at {address}: {e!r}") from e


def the_others_are_refused_with_a_remedy(lab):
    """Another entry point, Traefik 1, a pattern that is no wildcard, an unknown middleware, and the network of another service."""
    for keys, remedy in REFUSED:
        done = lab.peers[0].kith("compose", "config", "-f", write_stack(lab, {"a": {"image": "a", **keys}, "vpn": {"image": "a"}}),
                                 check=False)
        expect_in("the refusal", remedy, done.stderr)


def the_responses_are_the_same(lab):
    """The status, the backend, and the headers of redirects, logins, cookies and CORS. A redeploy needs none of the files."""
    def compare():
        seen = [(request, *(observe(lab, address, *request) for address in (lab.peers[0].addr, lab.outside_address)))
                for request in REQUESTS]
        differences = ["%s\n  Kith    %s\n  Traefik %s" % one for one in seen if one[1] != one[2] or one[2][0] in (404, 502)]
        if differences:
            raise Failed("\n".join(differences))
        return True

    for name in ("moved", "up"):
        lab.ca.resolve(name + ".example", lab.peers[0].addr)
    path = write_stack(lab, {name: describe_echo(lab, name, expand(name, lines)) for name, lines in SETS.items()})
    lab.peers[0].kith("deploy", "-f", path, timeout=300)
    lab.peers[0].kith(*lab.ca.enable_words())
    wait("equal responses", compare, 120, 1)
    os.rename(os.path.join(lab.folder, "proxy"), os.path.join(lab.folder, "gone"))
    expect_in("a redeploy", "unchanged", lab.peers[0].kith("redeploy", "-p", "sites"))


def main():
    with NetworkedCluster(1) as lab, Pebble(lab.outside, lab.outside_address, lab.folder) as lab.ca, contextlib.ExitStack() as exits:
        provide_haproxy(lab.folder)
        lab.peers[0].prefix = lab.ca.resolver_prefix()
        containers = [describe_container("traefik", "127.0.0.1", [80], PROXY_LABELS)]
        for n, (name, lines) in enumerate(SETS.items(), 1):  # without Docker, no DNS server knows the services
            labels = expand(name, [line.replace("//files:", "//127.0.0.1:") for line in lines])
            containers.append(describe_container(name, f"127.0.0.{n}", PORTS, labels))
        endpoint = exits.enter_context(mock_docker(lab.outside, containers)).partition("=")[2]
        write_proxy(pathlib.Path(lab.folder, "proxy"), endpoint, "files")
        real = write_proxy(pathlib.Path(lab.folder, "real"), endpoint, "127.0.0.1")
        exits.enter_context(start_echo(lab, SETS))
        exits.enter_context(start_traefik(lab, lab.outside, f"--configfile={real}/traefik.toml"))
        lab.start().wait_alive(90)
        return story(*on(lab, the_others_are_refused_with_a_remedy, the_responses_are_the_same))


if __name__ == "__main__":
    finish(main)
