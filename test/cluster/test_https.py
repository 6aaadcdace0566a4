#!/usr/bin/python3
"""Automatic HTTPS on two hosts, with pebble as the CA: the first certificate, wildcards, own certificates, and bad input."""
import glob
import os
import pathlib
import ssl
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support/labs"))
from api_client import kith_as  # noqa: E402
from cluster import expect, finish, on, story, wait  # noqa: E402
from drivers.pebble import PROVIDER_PORT, HttpsLab  # noqa: E402
from networked import inside  # noqa: E402
from scrape import samples, series  # noqa: E402

CHALLENGE = "/.well-known/acme-challenge/" + "t" * 32


def point(lab, *names):
    for name in names:
        lab.ca.resolve(name, *[p.addr for p in lab.peers])


def await_answer(lab, wanted, name, **options):
    def look():
        expect("the answers", [lab.get(p, name, **options) for p in lab.peers], [wanted] * len(lab.peers))
        return True

    wait("%s answers %s" % (name, wanted), look, 60)


def refusal(lab, *words):
    done = lab.peers[0].kith(*words, check=False)
    expect("kith %s fails" % " ".join(words), done.returncode != 0, True)
    return done.stderr


def set_secret(lab, name, text):
    path = pathlib.Path(lab.folder, "secret")
    path.write_text(text)
    lab.peers[0].kith("secret", "set", name, str(path))
    path.unlink()


def nothing_is_ordered_without_the_terms(lab):
    """Before the terms are accepted a site has HTTP only, and `kith why` says what to run."""
    point(lab, "shop.example")
    lab.site("shop", "shop.example")
    await_answer(lab, (200, "shop"), "shop.example")
    expect("the hint", "kith certs enable" in lab.peers[0].kith("why", "shop"), True)
    expect("the refusal", "--accept-terms" in refusal(lab, *[w for w in lab.ca.enable_words() if w != "--accept-terms"]), True)
    expect("a bad address", "e-mail" in refusal(lab, "certs", "enable", "../x", "--accept-terms", "--ca", lab.ca.url), True)
    expect("port 443", ["Refused" in lab.ca.handshake(p.addr, "shop.example") for p in lab.peers], [True, True])
    expect("the state and the orders", (lab.certificates()["shop.example"]["state"], lab.ca.orders), ("off", []))


def a_name_is_enough(lab):
    """A missing lego is reported. Once it is installed, one order gives every host the certificate and the redirect."""
    lab.peers[0].kith(*lab.ca.enable_words())
    lab.await_state("shop.example", "failing", "apt install lego")
    lab.install_lego()
    expect("the issuer", "Pebble" in lab.await_state("shop.example", "valid")["issuer"], True)
    await_answer(lab, (200, "shop"), "shop.example", secure=True)
    await_answer(lab, (308, "https://shop.example/a?b=c"), "shop.example", path="/a?b=c")
    expect("the orders", lab.ca.orders, ["shop.example"])
    wait("the metric", lambda: lab.peers[1].ask("info")["counters"].get("https.certificates") == 1, 60)


def several_names_and_the_redirect(lab):
    """Each name gets a certificate. Addresses and names without a dot stay on HTTP. The redirect can be turned off."""
    point(lab, "a.example", "www.a.example")
    lab.site("several", {"host": ["a.example", "WWW.a.example.", "intranet", "192.0.2.1"], "redirect": False})
    for name in ("a.example", "www.a.example"):
        await_answer(lab, (200, "several"), name, secure=True)
        await_answer(lab, (200, "several"), name)
    lab.await_state("intranet", "off", "without a dot")
    lab.await_state("192.0.2.1", "off", "IP address")
    forwarded = {"X-Forwarded-Proto": "https"}
    await_answer(lab, (308, "https://shop.example/"), "shop.example", headers=forwarded)
    lab.peers[0].kith("ingress", "set", "--trusted-proxies", lab.ca.address)
    await_answer(lab, (200, "shop"), "shop.example", headers=forwarded)
    await_answer(lab, (308, "https://shop.example/"), "shop.example", headers={"X-Forwarded-Proto": "http"})


def a_name_that_points_elsewhere(lab):
    """Nothing is ordered until every address leads to the cluster."""
    lab.ca.resolve("late.example", lab.peers[0].addr, lab.ca.address)
    lab.site("late", "late.example")
    lab.await_state("late.example", "pending", "its address %s does not answer" % lab.ca.address)
    await_answer(lab, (200, "late"), "late.example")
    expect("an order", "late.example" in lab.ca.orders, False)
    point(lab, "late.example")
    await_answer(lab, (200, "late"), "late.example", secure=True)


def a_ca_that_is_down_or_limits_the_rate(lab):
    """Both are reported with the next attempt. The time that the CA names is kept, and the site goes on serving."""
    point(lab, "busy.example")
    lab.ca.intercept = lambda path: (503, {"type": "urn:ietf:params:acme:error:serverInternal", "detail": "maintenance", "status": 503})
    lab.site("busy", "busy.example")
    lab.await_state("busy.example", "failing", "No order was placed")
    asked, until = [], time.time() + 7200
    limit = {"type": "urn:ietf:params:acme:error:rateLimited", "status": 429,
             "detail": time.strftime("too many certificates, retry after %Y-%m-%d %H:%M:%S UTC: see the limits", time.gmtime(until))}
    lab.ca.intercept = lambda path: (asked.append(path) or (429, limit)) if path == "/order-plz" else None
    lab.peers[0].kith("certs", "retry")
    found = lab.await_state("busy.example", "failing", "too many certificates")
    expect("the next attempt", found["next_attempt"][:16], time.strftime("%Y-%m-%dT%H:%M", time.gmtime(until + 60)))
    expect("a retry", "limited the rate" in refusal(lab, "certs", "retry", "busy.example"), True)
    await_answer(lab, (200, "busy"), "busy.example")
    lab.ca.intercept = lambda path: None
    lab.peers[0].kith("certs", "retry", "busy.example", "--force")
    await_answer(lab, (200, "busy"), "busy.example", secure=True)
    expect("refused orders", len(asked), 1)


def a_wildcard(lab):
    """It covers one label and needs the DNS challenge. Wrong credentials are reported."""
    lab.site("any", "*.a.example")
    lab.await_state("*.a.example", "off", "kith certs dns")
    set_secret(lab, "dns", "wrong-password\n")
    lab.peers[0].kith("certs", "dns", "httpreq", "--secret", "HTTPREQ_PASSWORD=dns", "--env", "HTTPREQ_USERNAME=user", "--no-dns-check",
                      "--env", "HTTPREQ_ENDPOINT=http://%s:%d" % (lab.ca.address, PROVIDER_PORT), "--env", "HTTPREQ_POLLING_INTERVAL=1")
    expect("the provider's error", "unknown login" in lab.await_state("*.a.example", "failing", "credentials")["message"], True)
    expect("removing the secret", "DNS challenge" in refusal(lab, "secret", "rm", "dns"), True)
    set_secret(lab, "dns", "right-password\n")
    lab.peers[0].kith("certs", "retry")
    await_answer(lab, (200, "any"), "x.a.example", secure=True)
    await_answer(lab, (308, "https://x.a.example/"), "x.a.example")
    await_answer(lab, (200, "several"), "www.a.example", secure=True)
    expect("two labels", lab.get(lab.peers[0], "x.y.a.example")[0], 404)


def a_team_needs_approval_for_the_dns_challenge(lab):
    """A limited token cannot use the cluster's DNS credentials until an administrator has applied the service."""
    peer = lab.peers[0]
    role = kith_as(peer, None, "role", "apply", "-", text='role: team\nrules: [{may: run, on: "service:team"}]\n')
    expect("the role: " + role.stdout, role.returncode, 0)
    token = peer.kith("token", "create", "team", "--role", "team").split()[0]

    def apply(*names):
        with inside(lab.ca.place):
            done = kith_as(peer, token, "apply", lab.site_file("team", list(names)))
        expect("the team's apply: " + done.stdout, done.returncode, 0)

    apply("*.team.example")
    lab.await_state("*.team.example", "off", "an administrator has to apply")
    expect("an order", "*.team.example" in lab.ca.orders, False)
    lab.site("team", "*.team.example")
    await_answer(lab, (200, "team"), "x.team.example", secure=True)
    apply("*.team.example", "*.more.example")
    lab.await_state("*.more.example", "off", "an administrator has to apply")
    expect("the approved name", lab.await_state("*.team.example", "valid")["source"], "dns")


def self_signed(lab, *names, key="ec -pkeyopt ec_paramgen_curve:prime256v1"):
    subprocess.run("openssl req -x509 -newkey %s -nodes -subj /CN=own -keyout own.key -out own.crt -addext subjectAltName=%s"
                   % (key, ",".join("DNS:" + n for n in names)), shell=True, cwd=lab.folder, capture_output=True, check=True)
    return pathlib.Path(lab.folder, "own.crt").read_text(), pathlib.Path(lab.folder, "own.key").read_text()


def dated(lab, first_day, last_day):
    """A chain and key for own.example that are valid between these days from now."""
    days = [time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + day * 86400)) for day in (first_day, last_day)]
    pathlib.Path(lab.folder, "ca.cnf").write_text("[ca]\ndefault_ca=own\n[own]\ndatabase=index\nnew_certs_dir=.\nserial=serial\n"
                                                  "rand_serial=yes\ndefault_md=sha256\npolicy=any\ncopy_extensions=copy\n"
                                                  "[any]\ncommonName=supplied\n")
    script = (": >index && openssl req -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=own -keyout own.key -out own.csr"
              " -addext subjectAltName=DNS:own.example && openssl ca -config ca.cnf -batch -selfsign -keyfile own.key -in own.csr"
              " -startdate %s -enddate %s && cat own.key" % tuple(days))
    return subprocess.run(script, shell=True, cwd=lab.folder, capture_output=True, text=True, check=True).stdout


def a_certificate_of_your_own(lab):
    """It is served only for the service's names. A bad secret is reported, and the former certificate stays."""
    chain, key = self_signed(lab, "own.example", "shop.example")
    trust = ssl.create_default_context(cadata=chain)
    set_secret(lab, "own-tls", ("\ufeffshow info\n\n" + key + "\n" + chain).replace("\n", "\r\n"))
    lab.site("own", {"host": "own.example", "certificate": "own-tls"})
    wait("the handshakes", lambda: all(lab.ca.handshake(p.addr, "own.example", trust)[0] != "!" for p in lab.peers), 60)
    for text, message in ((chain + self_signed(lab, "own.example")[1], "does not belong"), (chain, "no private key"),
                          ("text", "no certificate"),
                          (dated(lab, -9, -1), "expired at"), (dated(lab, 1, 9), "not valid before"),
                          ("".join(self_signed(lab, "other.example")), "not for own.example"),
                          ("".join(self_signed(lab, "own.example", key="rsa:1024")), "too weak")):
        set_secret(lab, "own-tls", text)
        lab.await_state("own.example", "failing", message)
        expect("the former certificate", lab.ca.handshake(lab.peers[1].addr, "own.example", trust)[0] != "!", True)
    await_answer(lab, (200, "shop"), "shop.example", secure=True)
    expect("an order", "own.example" in lab.ca.orders, False)


def an_alert_before_expiry(lab):
    """It fires for the service whose certificate has less than a sixth of its lifetime left."""
    set_secret(lab, "own-tls", dated(lab, -9, 1))
    found = wait("the alert", lambda: [a["subject"] for a in lab.peers[0].ask("alerts") if a["rule"] == "https-expiring"], 60)
    expect("its subjects", found, ["own"])
    with inside("/run/netns/" + lab.hosts.name(lab.peers[0].number)):
        now = samples(lab.peers[0])
    expiry = now[series("kith_certificate_expiry_timestamp_seconds", service="own", name="own.example")]
    failing = now[series("kith_certificate_failing", service="own", name="own.example")]
    expect("the metrics", (0 < expiry - time.time() < 2 * 86400, failing), (True, 0))


def disable_and_enable(lab):
    """After `kith certs disable` nothing is ordered and the certificates stay. The next account orders only what is missing."""
    before = list(lab.ca.orders)
    lab.peers[0].kith("certs", "disable")
    point(lab, "new.example")
    lab.site("new", "new.example")
    lab.await_state("new.example", "off", "kith certs enable")
    await_answer(lab, (200, "new"), "new.example")
    await_answer(lab, (308, "https://shop.example" + CHALLENGE), "shop.example", path=CHALLENGE)
    await_answer(lab, (200, "shop"), "shop.example", secure=True)
    expect("the setting and the orders", (lab.peers[0].ask("certs", "settings")["enabled"], lab.ca.orders), (False, before))
    lab.peers[0].kith(*lab.ca.enable_words())
    await_answer(lab, (200, "new"), "new.example", secure=True)
    expect("the orders", lab.ca.orders, before + ["new.example"])


def a_reload_closes_no_port(lab):
    """No host has taken its own HAProxy for another program on port 443."""
    expect("such hosts", [p.name for p in lab.peers if "cannot listen" in pathlib.Path(p.log).read_text()], [])


def another_https_port(lab):
    """The redirect names the port, unless the client came through NAT or a proxy."""
    lab.peers[0].kith("ingress", "set", "--https-port", "8443")
    await_answer(lab, (200, "shop"), "shop.example", secure=True, port=8443)
    for host, location in ("shop.example", "shop.example:8443"), ("shop.example:80", "shop.example:8443"), ("shop.example:81", "shop.example"):
        await_answer(lab, (308, "https://%s/a?b" % location), "shop.example", path="/a?b", headers={"Host": host})
    await_answer(lab, (308, "https://shop.example/"), "shop.example", headers={"X-Forwarded-For": "192.0.2.9"})


def key_files(peer):
    return glob.glob(peer.data + "/mesh/https-*.pem")


def keys_stay_private(lab):
    """No key is in a log, in the list of secrets, or in a file that another user can read."""
    expect("the secrets", sorted(s["name"] for s in lab.peers[0].ask("secret", "list")), ["dns", "own-tls"])
    for peer in lab.peers:
        log = pathlib.Path(peer.log).read_text()
        expect("keys in the log", ("PRIVATE KEY" in log, "-password" in log), (False, False))
        expect("the modes", {os.stat(f).st_mode & 0o777 for f in key_files(peer)}, {0o600})
        wait("lego's files are removed", lambda p=peer: not os.path.exists(p.data + "/acme"), 60)
    lab.peers[0].kith("ingress", "set", "--hosts", "none")
    wait("no keys on hosts without an ingress", lambda: not any(key_files(p) for p in lab.peers), 60)


def main():
    with HttpsLab(2) as lab:
        lab.start().wait_alive(90)
        return story(*on(lab, nothing_is_ordered_without_the_terms, a_name_is_enough, several_names_and_the_redirect,
                         a_name_that_points_elsewhere, a_ca_that_is_down_or_limits_the_rate, a_wildcard,
                         a_team_needs_approval_for_the_dns_challenge, a_certificate_of_your_own, an_alert_before_expiry,
                         disable_and_enable, a_reload_closes_no_port, another_https_port, keys_stay_private))


if __name__ == "__main__":
    finish(main)
