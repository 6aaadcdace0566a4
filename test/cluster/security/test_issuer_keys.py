#!/usr/bin/python3
"""How a host refreshes an issuer's keys. The issuer here counts requests and can fail; long_sso.py has a real one."""
import concurrent.futures
import json
import os
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
from addresses import loopback_net  # noqa: E402
from cluster import Cluster, expect, finish, on, story, wait  # noqa: E402
from test_access import ask, write  # noqa: E402
from test_access_consul import Issuer, Visit  # noqa: E402

NET = loopback_net()
FETCH_APART_S = 2


class CountedVisit(Visit):
    def do_GET(self):
        issuer = self.server
        issuer.responsive.wait(60)
        if self.path != "/keys":
            super().do_GET()
            return
        issuer.fetches += 1
        self.answer(200, issuer.body or issuer.key_set(), **{"Cache-Control": "public, max-age=%d" % issuer.max_age_s})


def rotate(issuer):
    """Replaces the only key, and returns an ID token that is signed with the new one."""
    from cryptography.hazmat.primitives.asymmetric import ed25519
    issuer.keys = {"EdDSA": ed25519.Ed25519PrivateKey.generate()}
    return issuer.id_token("EdDSA")


def apply_issuer(cluster, name, **keys):
    text = {"issuer": name, "url": cluster.issuer.url, "client": "kith", "claims": [{"claim": "sub", "is": "*", "roles": ["viewer"]}]}
    cluster.peers[0].kith("issuer", "apply", write(cluster, "issuer.yaml", json.dumps({**text, **keys})))


def login(cluster, token, name="company"):
    status, _, text = ask(cluster.peers[0], "POST", "/api/v1/login", None, json.dumps({"issuer": name, "id_token": token}))
    return status, text


def pinned_keys_are_not_refreshed(cluster):
    """With `keys` in its file, only those are trusted."""
    issuer = cluster.issuer
    token = rotate(issuer)
    apply_issuer(cluster, "pinned", keys=json.dumps(issuer.key_set()))
    statuses = [login(cluster, one, "pinned")[0] for one in (rotate(issuer), token)]
    expect("a new key, the pinned one, and fetches", (statuses, issuer.fetches), ([403, 200], 0))


def unknown_keys_cause_few_fetches(cluster):
    """Invalid tokens share fetches, and do not keep out a valid one whose key is new."""
    issuer = cluster.issuer
    apply_issuer(cluster, "company")
    forged, before, began = issuer.id_token("ES256", issuer.stranger), issuer.fetches, time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(20) as pool:
        expect("statuses", set(pool.map(lambda _: login(cluster, forged)[0], range(20))), {403})
    expect("right after a rotation", login(cluster, rotate(issuer))[0], 200)
    fetches = issuer.fetches - before
    expect("%d fetches" % fetches, fetches <= 1 + (time.monotonic() - began) / FETCH_APART_S, True)
    expect("with a known key", (login(cluster, issuer.id_token("EdDSA"))[0], issuer.fetches), (200, before + fetches))


def a_withdrawn_key_expires(cluster):
    """After the issuer's max-age, although no token has a new key."""
    cluster.issuer.max_age_s = 1
    token = rotate(cluster.issuer)
    expect("before", login(cluster, token)[0], 200)
    rotate(cluster.issuer)
    wait("its refusal", lambda: login(cluster, token)[0] == 403, 30, poll_s=0.5)


def known_keys_outlast_a_failing_issuer(cluster):
    """It publishes no keys, and then hangs while the daemon restarts."""
    issuer, peer = cluster.issuer, cluster.peers[0]
    token = issuer.id_token("EdDSA")
    issuer.body = {"keys": []}
    status, text = login(cluster, rotate(issuer))
    expect(text, (status, "cannot fetch the issuer's keys" in text), (403, True))
    expect("the known key", login(cluster, token)[0], 200)
    issuer.responsive.clear()
    peer.kill()
    peer.start()
    cluster.wait_alive(60)
    wait("the issuer's row", lambda: "company" in ask(peer, "GET", "/api/v1/login")[2], 30)
    expect("after a restart", login(cluster, token)[0], 200)
    issuer.responsive.set()
    peer.kith("issuer", "rm", "company")
    wait("its saved keys to be removed", lambda: not os.listdir(os.path.join(peer.data, "issuers")), 30)


def main():
    with Issuer((NET + ".9", 0)) as issuer, Cluster(1, net=NET) as cluster:
        issuer.RequestHandlerClass, issuer.fetches, issuer.max_age_s, issuer.body = CountedVisit, 0, 3600, None
        issuer.responsive = threading.Event()
        issuer.responsive.set()
        cluster.issuer = issuer
        cluster.start().wait_alive(60)
        return story(*on(cluster, pinned_keys_are_not_refreshed, unknown_keys_cause_few_fetches, a_withdrawn_key_expires,
                         known_keys_outlast_a_failing_issuer))


if __name__ == "__main__":
    finish(main)
