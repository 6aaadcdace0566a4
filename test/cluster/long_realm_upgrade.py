#!/usr/bin/python3
"""A stack and its standby cluster keep running while their hosts are upgraded from release 0.4.0, in $KITH_BUILD_0_4_0.

The stack has releases with a migration, stored variables, routes, standby copies, a snapshot and a backup."""
import base64
import contextlib
import hashlib
import http.client
import os
import shutil
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support/labs"))
import images  # noqa: E402
from cluster import ROOT, Skipped, eventually, expect, finish, wait  # noqa: E402
from networked import socket_in  # noqa: E402
from proxied import provide_haproxy  # noqa: E402
from sites import PATIENCE_S, Sites  # noqa: E402

NEW_BUILD = os.environ.get("KITH_BUILD") or os.path.join(ROOT, "build")
LOGIN = {"Authorization": "Basic " + base64.b64encode(b"staff:word").decode()}
PAGE = "#!/bin/sh\nprintf 'Content-Type: text/plain\\n\\n'\necho $(cat /version) $PASSWORD $(wget -qO- http://db/row)\n"
COMPOSE = """name: shop
services:
  migrate:
    image: app:%(version)s
    command: "true"
  web:
    image: app:%(version)s
    command: httpd -f -p 0.0.0.0:80 -h /srv
    restart: always
    expose: [80]
    deploy: {replicas: 2}
    environment: {PASSWORD: "${PASSWORD}"}
    depends_on: {migrate: {condition: service_completed_successfully}}
    x-kith:
      ingress:
        - {host: shop.example, path: /admin, strip_prefix: /admin, basic_auth: staff}
        - {host: www.shop.example, redirect_to: shop.example}
  db:
    image: app:1
    command: httpd -f -p 0.0.0.0:80 -h /rows
    restart: always
    volumes: ["rows:/rows"]
    x-kith:
      place: {require: {role: worker}}
      data: {copies: 1, every: 3s}
      backup: {to: %(backups)s, every: 744h}
volumes: {rows: {}}
secrets: {staff: {file: ./staff}}
"""


def deploy(site, version):
    layout, backups = site.directory / "layout", site.directory / "backups"
    files = {"srv": None, "srv/cgi-bin": None, "srv/cgi-bin/page": PAGE, "version": version}
    images.write_image(str(layout), "app", [images.layer(files)], {"Env": ["PATH=/bin"], "StopSignal": "SIGKILL"})
    site.run("push", f"oci:{layout}:app", "--as", "app:" + version, "-p", "shop")
    shutil.rmtree(layout)
    backups.mkdir(exist_ok=True)
    (site.directory / "staff").write_bytes(b"staff:{SHA}" + base64.b64encode(hashlib.sha1(b"word").digest()))
    (site.directory / "compose.yaml").write_text(COMPOSE % {"version": version, "backups": backups})
    site.run("deploy", "-f", str(site.directory / "compose.yaml"))


def request(sites, peer, name, headers):
    """The body of a page, or the status of another response."""
    with socket_in(sites.outside, seconds=20) as plain, contextlib.closing(http.client.HTTPConnection(name)) as connection:
        try:
            plain.connect((peer.addr, 80))
            connection.sock = plain
            connection.request("GET", "/admin/cgi-bin/page", headers=headers)
            response = connection.getresponse()
            return response.read().decode().strip() if response.status == 200 else response.status
        except (OSError, http.client.HTTPException) as e:
            return repr(e)


def await_page(sites, name, text):
    eventually("the page in " + name, sites[name].running(), lambda peer: request(sites, peer, "shop.example", LOGIN), text, PATIENCE_S)
    for peer in sites[name].running():
        expect("a visit without the password", request(sites, peer, "shop.example", {}), 401)
        expect("the redirect", request(sites, peer, "www.shop.example", {}) in (301, 302, 307, 308), True)


def write_row(sites, text):
    """Returns when the standby host and the standby cluster have it."""
    wait("a write", lambda: sites["eu"].shell("shop-db", f"echo {text} >/rows/row") == "", PATIENCE_S, 0.5)
    sites["eu"].await_pass("shop_rows")
    sites["us"].await_copy("shop")


def processes(site):
    return {i["id"]: i["pid"] for service in ("shop-web", "shop-db") for i in site.ask("instances", service) if i["pid"]}


def releases(site):
    return [(release["id"], release["state"], release["drift"]) for release in site.ask("releases", "-p", "shop")]


def the_release_runs_the_stack(sites):
    """Release 0.4.0 makes two releases, a backup and a snapshot, and copies the stack to the other cluster."""
    eu, us = sites["eu"], sites["us"]
    expect("the versions", {peer.ask("info")["version"] for peer in eu.peers + us.peers}, {"0.4.0"})
    eu.run("backups", "init")
    us.run("secret", "set", "backup-password", os.path.join(eu.operator, "backup-password"))
    eu.run("env", "set", "-p", "shop", "PASSWORD=stored")
    deploy(eu, "1")
    deploy(eu, "2")
    sites.create_realm("shop", "eu", "us", "--every", "3s")
    write_row(sites, "backup")
    eu.run("backups", "run", "shop-db")
    write_row(sites, "snapshot")
    sites.backup, sites.snapshot = eu.ask("backups", "shop-db")[0]["snapshot"], eu.ask("volume", "snapshot", "shop_rows")[0]["id"]
    await_page(sites, "eu", "2 stored snapshot")


def hosts_are_upgraded_in_turn(sites):
    """Containers keep their processes, routes keep their protection, and both kinds of copy continue between the versions."""
    eu, us = sites["eu"], sites["us"]
    before = processes(eu), releases(eu), releases(us)
    for peer in (eu.peers[1], us.peers[0], eu.peers[0], eu.peers[2], us.peers[1]):
        site, row = peer.cluster, f"{peer.cluster.name}-{peer.name}"
        site.build = NEW_BUILD
        peer.signal(signal.SIGTERM)
        peer.wait_end(PATIENCE_S)
        peer.start()
        site.wait_alive(PATIENCE_S)
        expect("the version of " + row, peer.ask("info")["version"], site.kith("--version").split()[1])
        write_row(sites, row)
        await_page(sites, "eu", "2 stored " + row)
    expect("the processes and releases", (processes(eu), releases(eu), releases(us)), before)
    eu.run("deploy", "-f", str(eu.directory / "compose.yaml"))
    expect("the processes after a deploy of the same file", processes(eu), before[0])


def stored_data_open(sites):
    """The snapshot and the backup are restored, and the first release returns and takes a new variable."""
    eu = sites["eu"]
    eu.run("volume", "restore", "shop_rows", sites.snapshot)
    await_page(sites, "eu", "2 stored snapshot")
    eu.run("restore", "shop-db", "--snapshot", sites.backup)
    await_page(sites, "eu", "2 stored backup")
    eu.run("release", "rollback", "1", "-p", "shop")
    await_page(sites, "eu", "1 stored backup")
    eu.run("env", "set", "-p", "shop", "PASSWORD=changed")
    await_page(sites, "eu", "1 changed backup")


def both_standbys_take_over(sites):
    """The volume's host loses power, and then the other cluster takes the stack."""
    eu = sites["eu"]
    write_row(sites, "last")
    home = eu.named(eu.await_protected("shop_rows", "automatic")["host"])
    sites.hosts.silence(eu.first + home.number)
    home.lose_power()
    await_page(sites, "eu", "1 changed last")
    sites.hosts.heal(eu.first + home.number)
    home.start()
    eu.wait_alive(PATIENCE_S)
    sites["us"].take_over("shop")
    await_page(sites, "us", "1 changed last")


def main():
    if not (release := os.environ.get("KITH_BUILD_0_4_0")):
        raise Skipped("$KITH_BUILD_0_4_0 is not set")
    images.need("restic", "nft")
    with Sites(builds={"eu": release, "us": release}, eu=3, us=2) as sites:
        provide_haproxy(sites["eu"].folder)
        sites.start()
        sites.bridge("eu", "us")
        return sites.play(the_release_runs_the_stack, hosts_are_upgraded_in_turn, stored_data_open, both_standbys_take_over)


if __name__ == "__main__":
    finish(main)
