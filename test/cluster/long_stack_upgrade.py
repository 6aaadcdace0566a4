#!/usr/bin/python3
"""A stack keeps running while its three hosts are upgraded from release 0.3.0, whose build is in $KITH_BUILD_0_3_0.

The stack has a pushed image, a sealed environment, a certificate, standby copies and a backup."""
import contextlib
import http.client
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support/labs"))
import images  # noqa: E402
from cluster import Failed, Skipped, eventually, expect, expect_in, finish, on, story  # noqa: E402
from copy_lab import copy_time_ms, disable_readahead, isolate_mounts, sh  # noqa: E402
from drivers.pebble import Pebble  # noqa: E402
from networked import NetworkedCluster, socket_in  # noqa: E402
from proxied import provide_haproxy  # noqa: E402

NAME = "shop.example"
PATIENCE_S = 240
PROGRAMS = ("kithd", "kith-run", "kith-dns", "kith-init", "kith-image", "kith-backup")
PAGE = '#!/bin/sh\necho "Content-Type: text/plain"\necho\necho "$PASSWORD $(wget -qO- http://db/row)"\n'
COMPOSE = """name: shop
services:
  web:
    image: app:1
    command: httpd -f -p 0.0.0.0:80 -h /srv
    restart: always
    expose: [80]
    deploy: {replicas: 2}
    environment: {PASSWORD: %s}
    x-kith: {ingress: shop.example}
  db:
    image: app:1
    container_name: store
    command: httpd -f -p 0.0.0.0:80 -h /rows
    restart: always
    volumes: ["rows:/rows"]
    x-kith:
      data: {copies: 2, every: 5s}
      backup: {to: %s, every: 744h}
volumes: {rows: {}}
"""


class Shop(NetworkedCluster):
    """The command line is that of the release until `build` is set to `new_build`."""

    def __init__(self, release):
        super().__init__(3)
        self.new_build, self.build = self.build, release
        self.ca = Pebble(self.outside, self.outside_address, self.folder)
        self.backups = pathlib.Path(self.folder, "backups")
        self.backups.mkdir()
        provide_haproxy(self.folder)
        for peer in self.peers:
            install(peer, release)

    def run(self, *words):
        return self.running()[0].kith(*words, timeout=660)

    def deploy(self, password):
        path = pathlib.Path(self.folder, "compose.yaml")
        path.write_text(COMPOSE % (password, self.backups))
        done = self.running()[0].kith("deploy", "-f", str(path), timeout=660, check=False)
        expect(done.stderr, done.returncode, 0)
        return done.stderr

    def page(self, peer):
        with socket_in(self.outside, seconds=20) as plain, contextlib.closing(http.client.HTTPConnection(NAME)) as connection:
            try:
                plain.connect((peer.addr, 443))
                connection.sock = self.ca.trust.wrap_socket(plain, server_hostname=NAME)
                connection.request("GET", "/cgi-bin/page")
                return connection.getresponse().read().decode().strip()
            except (OSError, http.client.HTTPException) as e:
                return repr(e)

    def await_page(self, text):
        eventually("the page", self.running(), self.page, text, PATIENCE_S)

    def volume(self):
        return self.running()[0].ask("volumes")[0]

    def write_row(self, text):
        """Returns when both standbys have it."""
        def copied(peer):
            [volume] = peer.ask("volumes")
            return volume.get("failover"), [copy_time_ms(copy) > since_ms for copy in volume.get("copies", [])]

        self.run("exec", "shop-db", "--", "sh", "-c", "echo %s >/rows/row" % text)
        since_ms = time.time() * 1000
        eventually("current copies", self.peers, copied, ("automatic", [True, True]), PATIENCE_S)

    def processes(self):
        return {instance["id"]: instance["pid"] for service in ("shop-web", "shop-db") for instance in self.instances(service)}


def install(peer, build):
    """Replaces the host's programs by renaming, as dpkg does."""
    directory = pathlib.Path(peer.data + ".bin")
    directory.mkdir(exist_ok=True)
    for name in set(PROGRAMS) & set(os.listdir(build)):
        shutil.copy(os.path.join(build, name), directory / "new")
        (directory / "new").rename(directory / name)
    peer.kithd = str(directory / "kithd")


def the_release_runs_the_stack(shop):
    """Release 0.3.0 serves the stack by HTTPS, copies its volume and backs it up."""
    shop.ca.resolve(NAME, *(peer.addr for peer in shop.peers))
    disable_readahead(shop)
    shop.start().wait_alive(PATIENCE_S)
    expect("the versions", {peer.ask("info")["version"] for peer in shop.peers}, {"0.3.0"})
    shop.run(*shop.ca.enable_words())
    shop.run("backups", "init")
    images.write_image(shop.layout, "app", [images.layer({"srv": None, "srv/cgi-bin": None, "srv/cgi-bin/page": PAGE})],
                       {"Env": ["PATH=/bin"], "StopSignal": "SIGKILL"})
    shop.run("push", "oci:%s:app" % shop.layout, "--as", "app:1", "-p", "shop")
    shutil.rmtree(shop.layout)
    shop.deploy("sealed")
    shop.write_row("backed-up")
    shop.run("backups", "run", "shop-db")
    shop.await_page("sealed backed-up")


def a_token_does_not_hide_the_old_version(shop):
    """The release would ignore a new key, so the new command line does not send it."""
    path, token = pathlib.Path(shop.folder, "swap.yaml"), pathlib.Path(shop.folder, "ci.token")
    path.write_text("name: shop\nservices: {swap: {image: 'app:1', command: 'true', mem_limit: 64m, memswap_limit: 128m}}")
    shop.run("token", "create", "ci", "--role", "admin", "--out", str(token))
    done = subprocess.run([os.path.join(shop.new_build, "kith"), "-a", shop.peers[0].socket, "deploy", "-f", str(path)], check=False,
                          env={**os.environ, "KITH_TOKEN": token.read_text().strip()}, capture_output=True, text=True, timeout=PATIENCE_S)
    expect(done.stderr, (done.returncode, "do not support limits.swap_bytes" in done.stderr), (1, True))


def hosts_are_upgraded_in_turn(shop):
    """Containers keep their processes, the certificate stays, and copies continue between the versions."""
    processes, serial = shop.processes(), shop.ca.handshake(shop.peers[0].addr, NAME)
    shop.build = shop.new_build
    for peer in shop.peers:
        install(peer, shop.build)
        peer.signal(signal.SIGTERM)
        peer.wait_end(PATIENCE_S)
        peer.start()
        shop.wait_alive(PATIENCE_S)
        expect("the version of " + peer.name, peer.ask("info")["version"], shop.kith("--version").split()[1])
        shop.write_row("after-" + peer.name)
        shop.await_page("sealed after-" + peer.name)
        if peer is shop.peers[0]:
            expect_in("a deploy", "warning: deploys make no releases until the host h", shop.deploy("sealed"))
    expect("the processes", shop.processes(), processes)
    eventually("the certificate", shop.peers, lambda peer: shop.ca.handshake(peer.addr, NAME), serial)


def the_same_file_changes_nothing(shop):
    """The new version deploys the unchanged Compose file without a restart."""
    processes = shop.processes()
    expect("the last line", shop.deploy("sealed").splitlines()[-1], "web: https://%s/" % NAME)
    expect_in("a file, by container_name", "after-", shop.run("exec", "store", "--", "cat", "/rows/row"))
    expect("the processes", shop.processes(), processes)


def stored_data_opens(shop):
    """New containers start from the old image and sealed environment, and the old backup is restored."""
    shop.run("restart", "shop-web", "--wait", "--timeout", "%ds" % PATIENCE_S)
    shop.run("restore", "shop-db")
    shop.await_page("sealed backed-up")
    shop.run("backups", "run", "shop-db")


def a_standby_takes_over(shop):
    """After another deploy, the stack survives the loss of the volume's host."""
    shop.deploy("changed")
    shop.write_row("last")
    home = next(peer for peer in shop.peers if peer.name == shop.volume()["host"])
    shop.hosts.silence(home.number)
    home.kill_host()
    shop.await_page("changed last")


def main():
    release = os.environ.get("KITH_BUILD_0_3_0")
    if not release:
        raise Skipped("$KITH_BUILD_0_3_0 is not set")
    images.need("restic", "lego")
    isolate_mounts()
    with Shop(release) as shop, shop.ca:
        # All daemons stay in this mount namespace, so that their pools outlive a restart.
        sh("mount", "--bind", str(shop.ca.directory / "resolv.conf"), "/etc/resolv.conf")
        try:
            return story(*on(shop, the_release_runs_the_stack, a_token_does_not_hide_the_old_version, hosts_are_upgraded_in_turn,
                             the_same_file_changes_nothing, stored_data_opens, a_standby_takes_over))
        finally:
            shop.stop_hard()
            for peer in shop.peers:
                with contextlib.suppress(Failed):
                    sh("umount", "--lazy", os.path.join(peer.data, "data/_pool"))


if __name__ == "__main__":
    finish(main)
