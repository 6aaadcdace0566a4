#!/usr/bin/python3
"""Wildcard certificates with Debian's lego and lexicon, from pebble through a mock of Cloudflare, and a dead host in DNS."""
import contextlib
import os
import pathlib
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import expect, expect_in, expect_not_in, finish, on, story, wait  # noqa: E402
from drivers.cloudflare import EMAIL, Cloudflare  # noqa: E402
from drivers.pebble import HttpsLab  # noqa: E402
from fetch import DEBIAN_13  # noqa: E402

WILDCARD = "*.apps.shop.example"
PASSED = "found no problem"


def set_provider(lab, provider, *words, stored=True, **secrets):
    flags = [word for pair in secrets.items() for word in ("--secret", "%s=%s" % pair)]
    done = lab.peers[0].kith("certs", "dns", provider, *flags, *words, "--no-dns-check", "--env", "CLOUDFLARE_POLLING_INTERVAL=1",
                             "--env", "REQUESTS_CA_BUNDLE=%s" % lab.api.certificate, check=False)
    expect("whether it is stored: " + done.stdout + done.stderr, done.returncode == 0, stored)
    return done.stdout + done.stderr


def await_new_serial(lab, former):
    def look():
        serial = lab.ca.handshake(lab.peers[0].addr, "x" + WILDCARD[1:])
        return serial[0] != "!" and serial != former and serial

    return wait("a new certificate", look, 180)


def lego_5_is_refused(lab):
    """The message names the version."""
    (lab.programs / "lego").write_text("#!/bin/sh\necho lego version v5.0.1 linux/amd64\n")
    (lab.programs / "lego").chmod(0o755)
    expect_in("the result", "not tested: Kith cannot use lego 5", set_provider(lab, "cloudflare"))
    lab.peers[0].kith("certs", "dns", "none")
    lab.install_lego()


def a_provider_is_tested_when_it_is_set(lab):
    """Settings that fail do not replace others without --force. No test places an order or leaves a record."""
    zone = "--zone", "shop.example"
    expect_in("a typo", "check its name", set_provider(lab, "cloudfare", stored=False))
    expect_in("a former API", "shut down", set_provider(lab, "hetzner", stored=False, HETZNER_API_KEY="wrong"))
    expect_in("the first settings", "missing: CF_DNS_API_TOKEN", set_provider(lab, "cloudflare"))
    expect_in("a provider of lego", "DO_AUTH_TOKEN", set_provider(lab, "digitalocean", stored=False))
    expect_in("one of lexicon", "complete lego" if DEBIAN_13 else "PORKBUN_SECRET_API_KEY", set_provider(lab, "porkbun", stored=False))
    expect("the provider", lab.peers[0].ask("certs", "settings")["provider"], "cloudflare")
    set_provider(lab, "porkbun", "--force")
    expect_in("complete variables", PASSED, set_provider(lab, "digitalocean", DO_AUTH_TOKEN="wrong"))
    expect_in("a wrong token", "Invalid access token", set_provider(lab, "cloudflare", stored=False, CF_DNS_API_TOKEN="wrong"))
    expect_in("a token that only reads", "status 403", set_provider(lab, "cloudflare", *zone, stored=False, CF_DNS_API_TOKEN="read"))
    expect_in("two tokens", PASSED, set_provider(lab, "cloudflare", *zone, CF_DNS_API_TOKEN="edit", CLOUDFLARE_ZONE_API_TOKEN="read"))
    expect_in("the global key", PASSED, set_provider(lab, "cloudflare", "--env", "CF_API_EMAIL=" + EMAIL, CF_API_KEY="global"))
    expect("orders and records", (lab.ca.orders, lab.api.records), ([], {}))


def a_wildcard_is_issued_and_renewed(lab):
    """With a token for one zone. The token is in no command line and no log."""
    command_lines = []

    def record_command_lines():
        for pid in [pid for peer in lab.peers for pid in lab.processes(peer)]:
            with contextlib.suppress(OSError):
                command_lines.append(pathlib.Path("/proc/%d/cmdline" % pid).read_text())

    set_provider(lab, "cloudflare", CF_DNS_API_TOKEN="both")
    lab.api.on_request = record_command_lines
    lab.site("apps", WILDCARD)
    first = await_new_serial(lab, None)
    lab.peers[0].kith("certs", "retry", WILDCARD, "--force")
    await_new_serial(lab, first)
    expect("the records", lab.api.records, {})
    expect_in("the command lines", "_acme-challenge", "".join(command_lines))
    expect_not_in("command lines and logs", "credential-", "".join(command_lines + [pathlib.Path(p.log).read_text() for p in lab.peers]))


def a_busy_ca_is_no_rate_limit(lab):
    """A retry needs no --force. A failure at the provider is reported in its own words."""
    busy = {"type": "urn:ietf:params:acme:error:rateLimited", "detail": "Service busy; retry later."}
    lab.ca.intercept = lambda path: (503, busy) if path == "/order-plz" else None
    lab.site("other", "*.other.example")
    lab.await_state("*.other.example", "failing", "The CA is busy")
    lab.ca.intercept = lambda path: None
    lab.peers[0].kith("certs", "retry", "*.other.example")
    lab.await_state("*.other.example", "failing", "open no zone")


def a_dead_host_in_dns_delays_no_order(lab):
    """If the order fails, an alert fires and the message names the record."""
    dead = lab.peers[2]
    wait("three voters", lambda: all(p.ask("info")["counters"]["keys.voters_there"] == 3 for p in lab.peers), 120)
    lab.power_off(dead)
    lab.ca.resolve("www.example", *[p.addr for p in lab.peers])
    lab.ca.intercept = lambda path: (400, {"detail": "refused by the test"}) if path == "/order-plz" else None
    lab.site("www", "www.example")
    message = lab.await_state("www.example", "failing", "by the test")["message"]
    expect_in("the message", dead.addr, message)
    expect_in("the message", "to a dead host", message)
    wait("the alert", lambda: ("https-order-failed", "www") in [(a["rule"], a["subject"]) for a in lab.peers[0].ask("alerts")], 120)


def main():
    with HttpsLab(3) as lab:
        lab.api = Cloudflare(lab.ca, "shop.example")
        lab.start().wait_alive(90)
        for name in ("both", "read", "edit", "global", "wrong"):
            path = pathlib.Path(lab.folder, "secret")
            path.write_text("credential-%s\n" % name)
            lab.peers[0].kith("secret", "set", name, str(path))
        lab.peers[0].kith(*lab.ca.enable_words())
        return story(*on(lab, lego_5_is_refused, a_provider_is_tested_when_it_is_set, a_wildcard_is_issued_and_renewed,
                         a_busy_ca_is_no_rate_limit, a_dead_host_in_dns_delays_no_order))


if __name__ == "__main__":
    finish(main)
