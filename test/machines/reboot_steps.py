"""`kith reboot` with systemd and real kernels, under visitors who honour DNS. Debian's knot serves the name."""
import contextlib
import http.client
import time

import machine_images
import shop
from cluster import Failed, expect
from dns_visitors import Visitors
from knot_server import KnotServer
from lab import OUTSIDE, each, until
from ledger import Ledger
from machine import SLOWDOWN, TIMEOUT_S

TTL_S = 10
SITE = """services:
  web: {image: "web:1", pull_policy: never, init: true, expose: [8000], deploy: {replicas: 2}, x-kith: {ingress: %s}}
  db:
    image: db:1
    pull_policy: never
    ports: ["5432:5432"]
    stop_grace_period: 2m
    healthcheck: {test: pg_isready -h 127.0.0.1 -t 25, interval: 10s, timeout: 30s, start_period: 10m}
    volumes: [rows:/data]
    x-kith: {data: {copies: 1, lease: 20s, max_loss: 10m, failover_wait: 2m}}
volumes: {rows: {}}
""" % shop.NAME


def visit(address):
    """The web server has no index page. An error of the ingress would be 502 or 503."""
    try:
        with contextlib.closing(http.client.HTTPConnection(address, timeout=120)) as connection:
            connection.request("GET", "/", headers={"Host": shop.NAME})
            response = connection.getresponse()
            expect("the response", (response.status, b"The requested URL was not found" in response.read()), (404, True))
    except (OSError, http.client.HTTPException) as error:
        raise Failed(repr(error)) from error


def start_knot(lab):
    """It shares the machines' slow clock, because a TSIG signature is valid for only five minutes."""
    knot = KnotServer(lab.directory, OUTSIDE)
    knot.prefix = ["env", f"LD_PRELOAD={machine_images.slow_clock(SLOWDOWN)}", f"SLOW_CLOCK_START={lab.clock.start}"]
    return lab.clients.enter_context(knot)


def follow_hosts(lab, knot):
    def install(machine):
        lab.use_repository(machine, "dns-" + machine.suite)
        machine.apt("install python3-dnspython", timeout_s=3 * TIMEOUT_S)

    each(install, lab.machines)
    lab.kith("secret", "set", knot.SECRET_NAME, str(knot.secret_file), via=lab.a)
    lab.kith("ingress", "dns", shop.NAME, *knot.flags(), "--ttl", f"{TTL_S}s",
             *(f"--address={machine.name}={machine.address}" for machine in lab.machines), via=lab.a)
    until("a record for each machine", lambda: knot.addresses(shop.NAME) == {machine.address for machine in lab.machines})


def boot_machines_until_end(lab, knot, operation):
    """qemu exits at a reset. Returns the machines that have rebooted, and the operation."""
    rebooted, deadline = [], time.monotonic() + 6 * TIMEOUT_S
    while time.monotonic() < deadline:
        for machine in [machine for machine in lab.machines if machine.qemu.poll() is not None]:
            expect(f"{machine.name} is in DNS at its reboot", machine.address in knot.addresses(shop.NAME), False)
            rebooted.append(machine.name)
            machine.power_off()
            machine.boot()
        with contextlib.suppress(Failed):
            row = next(row for row in lab.query("operations", via=lab.named(rebooted[0]) if rebooted else lab.a) if row["id"] == operation)
            if row["state"] in ("succeeded", "failed"):
                return rebooted, row
        time.sleep(2 * SLOWDOWN)
    raise Failed("the round does not end")


def reboots_in_turn(lab):
    """`kith reboot` reboots each machine through systemd, loses no commit, and fails no request of a stateless service"""
    shop.push_image(lab, "web")
    shop.push_image(lab, "db")
    lab.deploy("shop", SITE)
    knot = start_knot(lab)
    follow_hosts(lab, knot)
    shop.await_copy(lab)
    ledger, visitors = Ledger(lab), Visitors(knot, shop.NAME, visit, pause_s=SLOWDOWN, slowdown=SLOWDOWN)
    lab.clients.callback(visitors.stopped.set)
    rebooted, operation = boot_machines_until_end(lab, knot, lab.kith("reboot", "--all", "--detach", via=lab.a))
    expect("the result", (operation["error"] or "", sorted(rebooted)), ("", ["a", "b", "c"]))
    ledger.expect_no_loss()
    visitors.finish()
    print(f"   {visitors.served} requests")


STEPS = [reboots_in_turn]
