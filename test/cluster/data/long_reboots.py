#!/usr/bin/python3
"""long_reboots.py [STEP...]: `kith host reboot` on three servers, under visitors who honour DNS and a client of PostgreSQL.

Debian's knot serves the name. The test plays each server's init system.
"""
import contextlib
import http.client
import http.server
import json
import os
import signal
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from sync_lab import Client, Shop, enter_namespaces, run_steps, started_hosts  # noqa: E402

import app_images  # noqa: E402
from cluster import Failed, expect, expect_in, finish, wait  # noqa: E402
from dns_visitors import Visitors  # noqa: E402
from knot_server import KnotServer, fetch_knot  # noqa: E402
from proxied import debian_haproxy  # noqa: E402
from servers import NETWORK  # noqa: E402

NAME, SWITCH, TTL_S = "shop.example", f"{NETWORK}.254", 10
SITES = {"single": 1, "triple": 3}  # and their replicas
ROUND_S = 900


def visit_sites(address):
    for site in SITES:
        try:
            with contextlib.closing(http.client.HTTPConnection(address, timeout=20)) as connection:
                connection.request("GET", "/", headers={"Host": f"{site}.{NAME}"})
                expect(site, connection.getresponse().status, 200)
        except (OSError, http.client.HTTPException) as error:
            raise Failed(f"{site}: {error!r}") from error


def start_clients(shop):
    """The client of the database reconnects to the address that was visited last."""
    def visit(address):
        client.options["host"] = address
        visit_sites(address)

    client = Client(shop.servers[0].address)
    return Visitors(shop.knot, NAME, visit), client


class Webhook(http.server.BaseHTTPRequestHandler):
    bodies = []

    def do_POST(self):
        self.bodies.append(self.rfile.read(int(self.headers["Content-Length"])).decode())
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


def halt(server):
    expect(f"kithd on {server.name} exits", server.stop_daemon(signal.SIGINT), True)
    server.power_off(sync=True)


def read_status(shop):
    """Whatever its exit status."""
    try:
        return shop.hosts.kith("status")
    except Failed as error:
        return str(error)


def play_init(shop, is_over, stays_away=False):
    """Reboots the servers that have the order, until is_over(). Returns their names."""
    rebooted = []

    def look():
        for server in filter(lambda server: server.has_reboot_order(), shop.servers):
            expect("the working servers", shop.working(), shop.servers)
            expect(f"{server.name} is in DNS at its reboot", server.address in shop.knot.addresses(NAME), False)
            rebooted.append(server.name)
            halt(server)
            wait("the planned absence in the status", lambda gone=server: f"{gone.name} is rebooting" in read_status(shop), 30, 0.5)
            if not stays_away:
                shop.reboot(server)
        with contextlib.suppress(Failed):
            return is_over()

    deadline = time.monotonic() + ROUND_S
    while not look():
        expect("the round ends in time", time.monotonic() < deadline, True)
        time.sleep(1)
    return rebooted


def find_round(shop):
    return max((row for row in shop.hosts.query("operations") if row["kind"] == "reboot"), key=lambda row: row["id"])


def run_round(shop, *words, stays_away=False):
    """Returns the servers that have rebooted, and the operation."""
    shop.hosts.kith("reboot", *words, "--detach", via=shop.servers[0])
    rebooted = play_init(shop, lambda: find_round(shop)["state"] in ("succeeded", "failed"), stays_away)
    return rebooted, find_round(shop)


def await_all_records(shop):
    wait("a record for each server", lambda: shop.knot.addresses(NAME) == {server.address for server in shop.servers}, 120, 0.5)


def deploy_sites(shop):
    file = shop.hosts.directory / "sites.yaml"
    file.write_text(json.dumps({"name": "sites", "services": {site: {
        "image": f"oci:{app_images.layout('python')}:python", "command": ["python3", "-m", "http.server", "-d", "/srv", "8000"],
        "init": True, "restart": "always", "expose": [8000], "deploy": {"replicas": replicas},
        "healthcheck": {"test": ["CMD", "bash", "-c", "</dev/tcp/127.0.0.1/8000"], "start_period": "1m", "start_interval": "1s"},
        "x-kith": {"ingress": {"host": f"{site}.{NAME}", "port": 8000}}} for site, replicas in SITES.items()}}))
    shop.hosts.kith("deploy", "-f", str(file), "--timeout", "8m")


def prepare(shop):
    expect_in("without systemd", "cannot reboot its host", shop.refusal("reboot", "--all"))
    for server in shop.servers:
        server.allow_reboots()
        server.stop_daemon()
        server.start_daemon()
    shop.hosts.await_voters()
    shop.deploy()
    deploy_sites(shop)
    shop.hosts.kith("alerts", "add", "pager", f"http://{SWITCH}:8080/")
    shop.hosts.kith("secret", "set", shop.knot.SECRET_NAME, str(shop.knot.secret_file))
    shop.hosts.kith("ingress", "dns", NAME, *shop.knot.flags(), "--ttl", f"{TTL_S}s",
                    *(f"--address={server.name}={server.address}" for server in shop.servers))
    await_all_records(shop)


def all_hosts_reboot_in_turn(shop):
    """No commit is lost, no request fails, nobody is paged, and the replicas are spread again."""
    shop.await_protection()
    expect("the plan", shop.hosts.kith("reboot", "--all", "--dry-run", via=shop.servers[0]).count("\n"), 1)
    visitors, client = start_clients(shop)
    began, paged = time.monotonic(), len(Webhook.bodies)
    rebooted, operation = run_round(shop, "--all")
    expect("the result", (operation["error"] or "", sorted(rebooted), rebooted[-1:]), ("", ["h1", "h2", "h3"], ["h1"]))
    expect("the records", shop.knot.addresses(NAME), {server.address for server in shop.servers})
    hosts = [row["node_name"] for row in shop.hosts.query("instances", "sites-triple") if row["state"] == "running"]
    expect("the hosts of three replicas", sorted(set(hosts)), ["h1", "h2", "h3"])
    outage_s = shop.settle(client)
    visitors.finish()
    expect("alerts", Webhook.bodies[paged:], [])
    print(f"   {time.monotonic() - began:.0f} s, {visitors.served * len(SITES)} requests, {len(client.acknowledged)} commits, "
          f"at most {outage_s:.1f} s between two")


def a_host_that_stays_away_stops_the_round(shop):
    """The other hosts do not reboot, the name stays theirs, and the webhook gets an alert."""
    shop.await_protection()
    visitors, client = start_clients(shop)
    (name,), operation = run_round(shop, "--all", "--timeout", "90s", stays_away=True)
    expect_in("the error", f"{name} has not returned", operation["error"])
    wait("the alert", lambda: any("reboot-stopped" in body for body in Webhook.bodies), 90, 0.5)
    expect_in("the status", f"{name} has shut down, and is missing", shop.refusal("status"))
    expect("the records", shop.knot.addresses(NAME), {server.address for server in shop.working()})
    shop.reboot(shop.named(name))
    await_all_records(shop)
    shop.await_protection()
    expect("further orders", [server.name for server in shop.servers if server.has_reboot_order()], [])
    shop.settle(client)
    visitors.finish()
    shop.hosts.kith("operations", "cancel", operation["id"])
    wait("the end of the alert", lambda: "reboot-stopped" not in json.dumps(shop.hosts.query("alerts")), 120, 1)


def a_cancelled_round_restores_dns(shop):
    """The host gets its record back, and does not reboot."""
    shop.await_protection()
    operation = shop.hosts.kith("reboot", "h2", "--detach").strip()
    wait("the removal of its record", lambda: shop.named("h2").address not in shop.knot.addresses(NAME), 60, 0.1)
    shop.hosts.kith("operations", "cancel", operation)
    await_all_records(shop)
    expect("the order", shop.named("h2").has_reboot_order(), False)


def the_window_reboots_a_host_that_needs_it(shop):
    """The file of unattended-upgrades appears in the status, which still succeeds, until the window opens."""
    shop.await_protection()
    previous = {row["id"] for row in shop.hosts.query("operations")}
    shop.named("h3").shell("touch /run/reboot-required")
    wait("the notice", lambda: "kith host reboot" in shop.hosts.kith("status"), 120, 1)
    minute = time.gmtime(time.time() + 70).tm_min
    expect_in("the window", "first opens in", shop.hosts.kith("reboot", "window", f"{minute} * * * *", "--for", "30m"))
    rebooted = play_init(shop, lambda: find_round(shop)["id"] not in previous and find_round(shop)["state"] == "succeeded")
    expect("the servers", rebooted, ["h3"])
    shop.hosts.kith("reboot", "window", "off")


def main():
    app_images.layout("python")
    fetch_knot()
    debian_haproxy()
    enter_namespaces(15)
    with started_hosts(ingress=True) as hosts, KnotServer(hosts.directory, SWITCH) as knot:
        threading.Thread(target=http.server.ThreadingHTTPServer((SWITCH, 8080), Webhook).serve_forever, daemon=True).start()
        shop = Shop(hosts, 15)
        shop.knot = knot
        prepare(shop)
        return run_steps(shop, all_hosts_reboot_in_turn, a_host_that_stays_away_stops_the_round, a_cancelled_round_restores_dns,
                         the_window_reboots_a_host_that_needs_it)


if __name__ == "__main__":
    finish(main)
