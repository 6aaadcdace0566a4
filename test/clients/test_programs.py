#!/usr/bin/python3
"""Programs that talk to Consul, unmodified, each for its main job: Consul's own command line, OpenTofu, Traefik and Vault."""

import http.server
import json
import os
import pathlib
import subprocess
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
from addresses import loopback_net  # noqa: E402
from cluster import Cluster, Failed, eventually, expect, expect_in, on, story, wait  # noqa: E402
from fetch import from_conda  # noqa: E402
from foreign import Foreign  # noqa: E402
from web import PORT, get, put  # noqa: E402

NET = loopback_net()
RULE = " || ".join(["Host(`shop.example`)"] + ["Host(`shop%d.example`)" % i for i in range(20)])


def run(*words, **more):
    """What it prints; Failed with its own words when it does not end well."""
    done = subprocess.run(words, capture_output=True, text=True, check=False, timeout=60, **more)
    if done.returncode != 0:
        raise Failed("%s: %s" % (" ".join(words[1:]), (done.stderr or done.stdout).strip()[-500:]))
    return done.stdout


def consuls_own_command_line_works(cluster):
    """consul members, info, kv, services, catalog, lock, maint, watch, event, reload and leave."""
    peer = cluster.peers[2]
    binary = from_conda("consul", "1.7.3")
    env = {**os.environ, "CONSUL_HTTP_ADDR": "%s:%d" % (peer.addr, PORT)}

    def consul(*words, **more):
        return run(binary, *words, env=env, **more)

    members = [line.split()[:7] for line in consul("members").splitlines()[1:]]
    version = get(peer, "/v1/agent/version")[0]["HumanVersion"]
    expect("members", members, [["h%d" % n, "%s.%d:%d" % (NET, n, PORT), "alive", "server", version, "2", "dc1"] for n in (1, 2, 3)])
    expect_in("info", "members = 3", consul("info"))
    consul("kv", "put", "cli/a", "hello")
    expect("kv", consul("kv", "get", "cli/a"), "hello\n")
    consul("kv", "import", "-", input=consul("kv", "export", "cli/").replace("cli/a", "cli/b"))
    expect("imported", consul("kv", "get", "-recurse", "cli/"), "cli/a:hello\ncli/b:hello\n")
    consul("kv", "delete", "-recurse", "cli/")
    path = pathlib.Path(cluster.folder, "service.json")
    path.write_text(json.dumps({"service": {"name": "cli", "port": PORT, "tags": ["a"], "check": {
        "tcp": env["CONSUL_HTTP_ADDR"], "interval": "1s"}}}), encoding="utf-8")
    consul("services", "register", str(path))
    wait("its check passes", lambda: len(get(peer, "/v1/health/service/cli?passing")[0]) == 1, 20)
    expect("catalog", [line.split() for line in consul("catalog", "services", "-tags").splitlines() if "cli" in line], [["cli", "a"]])
    expect("watch", json.loads(consul("watch", "-type=service", "-service=cli"))[0]["Service"]["Tags"], ["a"])
    expect("lock", consul("lock", "cli/lock", "echo locked"), "locked\n")
    expect("semaphore", consul("lock", "-n", "2", "cli/two", "echo locked"), "locked\n")
    consul("maint", "-enable", "-service=cli", "-reason=new disk")
    expect_in("maintenance", "new disk", consul("maint"))
    consul("maint", "-disable", "-service=cli")
    consul("event", "-name=deploy", "v1")
    consul("reload")
    consul("services", "deregister", "-id=cli")
    consul("leave")
    wait("left", lambda: "h3" not in [m["name"] for m in cluster.peers[0].ask("members")], 20)


def opentofu_keeps_its_state(cluster):
    """OpenTofu with the backend "consul": it locks, applies, and finds its state again."""
    binary = from_conda("opentofu", "1.9.1", "tofu")
    folder = pathlib.Path(cluster.folder, "tofu")
    folder.mkdir()
    (folder / "main.tf").write_text("""
terraform {
  backend "consul" {
    address = "%s:%d"
    scheme  = "http"
    path    = "tofu/state"
  }
}
resource "terraform_data" "one" { input = "1" }
output "one" { value = terraform_data.one.output }
""" % (cluster.peers[0].addr, PORT), encoding="utf-8")
    for words in (["init", "-input=false"], ["apply", "-auto-approve"]):
        run(binary, *words, "-no-color", cwd=folder)
    expect("state", run(binary, "output", "-no-color", "-raw", "one", cwd=folder), "1")
    expect("kept", get(cluster.peers[0], "/v1/kv/tofu/?keys")[0], ["tofu/state"])


class Named(http.server.BaseHTTPRequestHandler):
    """Answers with its server's name."""

    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(self.server.told.encode())

    def log_message(self, *_):
        pass


def serve(address, port, name):
    server = http.server.ThreadingHTTPServer((address, port), Named)
    server.told = name
    threading.Thread(target=server.serve_forever, daemon=True).start()


def traefik_routes_by_tags(cluster):
    """Traefik's Consul catalog provider routes by long tags, to healthy instances only."""
    peer = cluster.peers[0]
    binary, listen = from_conda("traefik", "3.6.12"), peer.addr + ":18080"
    command = [binary, "--entrypoints.web.address=" + listen, "--providers.consulcatalog=true", "--providers.consulcatalog.watch=true",
               "--providers.consulcatalog.endpoint.address=%s:%d" % (peer.addr, PORT), "--providers.consulcatalog.refreshInterval=1s",
               "--global.checknewversion=false", "--global.sendanonymoususage=false"]
    for i in (1, 2):
        serve(peer.addr, 18080 + i, "s%d" % i)
        body = {"Name": "shop", "ID": "shop%d" % i, "Address": peer.addr, "Port": 18080 + i, "Check": {"TTL": "90s", "Status": "passing"},
                "Tags": ["traefik.enable=true", "traefik.http.routers.shop.rule=" + RULE]}
        expect("registered", put(peer, "/v1/agent/service/register", json.dumps(body))[0], 200)

    def served():
        return {run("curl", "-s", "-m", "5", "-H", "Host: shop7.example", "http://%s/" % listen) for _ in range(8)}

    with Foreign(cluster, "traefik", command, unprivileged=False):
        wait("both serve", lambda: served() == {"s1", "s2"}, 30)
        expect("fails", put(peer, "/v1/agent/check/fail/service:shop1")[0], 200)
        wait("the other one serves", lambda: served() == {"s2"}, 30)


VAULT = """
storage "consul" { address = "%(at)s:%(port)d" }
service_registration "consul" { address = "%(at)s:%(port)d" }
listener "tcp" {
  address     = "%(at)s:8200"
  tls_disable = 1
}
disable_mlock = true
api_addr      = "http://%(at)s:8200"
"""


class Vault:
    """A server and its command line."""

    def __init__(self, cluster, peer, binary):
        path = pathlib.Path(cluster.folder, "vault-%s.hcl" % peer.name)
        path.write_text(VAULT % {"at": peer.addr, "port": PORT}, encoding="utf-8")
        self.server = Foreign(cluster, "vault-" + peer.name, [binary, "server", "-config", str(path)])
        self.binary, self.env = binary, {**os.environ, "VAULT_ADDR": "http://%s:8200" % peer.addr}

    def __call__(self, *words):
        return run(self.binary, *words, env=self.env)


def vault_keeps_its_secrets(cluster):
    """Vault with the storage "consul": of two servers one leads; it is killed, and the other has its secrets."""
    binary = from_conda("vault", "1.21.3")
    one, two = (Vault(cluster, peer, binary) for peer in cluster.peers[:2])
    with one.server, two.server:
        made = json.loads(wait("it answers", lambda: one("operator", "init", "-key-shares=1", "-key-threshold=1", "-format=json"), 30, 1))
        for vault in (one, two):
            vault.env["VAULT_TOKEN"] = made["root_token"]
            vault("operator", "unseal", made["unseal_keys_b64"][0])
        wait("one leads", lambda: one("secrets", "enable", "-path=kv", "kv"), 30, 1)
        one("kv", "put", "kv/a", "x=1")
        expect("registered",
               sorted(t for s in get(cluster.peers[0], "/v1/health/service/vault")[0] for t in s["Service"]["Tags"] if "i" not in t[:1]),
               ["active", "standby"])
        one.server.process.kill()
        begun = time.monotonic()
        wait("the other leads", lambda: json.loads(two("status", "-format=json")).get("is_self"), 90, 1)
        print("after %.0f s" % (time.monotonic() - begun))
        expect("secret", json.loads(two("kv", "get", "-format=json", "kv/a"))["data"], {"x": "1"})


def main():
    with Cluster(3, net=NET, secure=False) as cluster:
        cluster.start("--insecure", "--datacenter", "dc1")
        cluster.wait_alive(60)
        eventually("HTTP", cluster.peers, lambda p: len(get(p, "/api/v1/members")[0]), 3, 20)
        return story(*on(cluster, opentofu_keeps_its_state, traefik_routes_by_tags, vault_keeps_its_secrets,
                         consuls_own_command_line_works))


if __name__ == "__main__":
    sys.exit(main())
