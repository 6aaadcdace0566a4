#!/usr/bin/python3
"""Consul's ACL API, and single sign-on by OpenID Connect with a small issuer that runs here.

KITH_POLICY_SETS: how many sets of policies are drawn (scripts/soak access has many)."""
import base64
import hashlib
import http.server
import json
import os
import random
import subprocess
import sys
import threading
import time
import urllib.parse
import urllib.request
import uuid

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
from addresses import loopback_net  # noqa: E402
from cluster import Cluster, Failed, Skipped, expect, expect_in, finish, on, story  # noqa: E402
from test_access import ask, owner, write  # noqa: E402
from web import PORT  # noqa: E402

NET = loopback_net()
KEYS = ["a", "a/", "a/b", "a/b/", "a/b/c", "a/bc", "b"]


def acl(peer, method, path, body=None, token=None, wanted=200):
    status, _, text = ask(peer, method, "/v1/acl" + path, token or owner(peer), json.dumps(body) if body is not None else None)
    expect(f"{method} {path}: {text}", status, wanted)
    return json.loads(text) if status == 200 else text


def consul_says(rules, key):
    """Consul's documentation: an exact rule, else the longest prefix; of equal ones deny, then write, then read."""
    fits = [((1000 if kind == "key" else len(label)), ["read", "list", "write", "deny"].index(policy), policy)
            for kind, label, policy in rules if label == key or (kind == "key_prefix" and key.startswith(label))]
    return max(fits)[2] if fits else "deny"


def as_text(rules, form):
    if form == "json":
        return json.dumps({kind: [{label: [{"policy": policy}]} for k, label, policy in rules if k == kind] for kind, _, _ in rules})
    return "".join(f'{kind} "{label}" {{\n  policy = "{policy}" # {form}\n}}\n' for kind, label, policy in rules)


def sets_of_policies_decide_as_consul_says(cluster):
    """Drawn sets with deny and nested prefixes, in HCL and JSON, some of them by way of a role."""
    peer, seen = cluster.peers[0], set()
    for key in KEYS:
        ask(peer, "PUT", "/v1/kv/" + key, owner(peer), "v")
    policies = [acl(peer, "PUT", "/policy", {"Name": f"drawn-{i}"})["ID"] for i in range(3)]
    role = acl(peer, "PUT", "/role", {"Name": "drawn", "Policies": [{"Name": "drawn-2"}]})["ID"]
    token = acl(peer, "PUT", "/token", {"Policies": [{"ID": policies[0]}, {"Name": "drawn-1"}], "Roles": [{"ID": role}]})["SecretID"]
    for seed in range(int(os.environ.get("KITH_POLICY_SETS", "100"))):
        rng, rules = random.Random(seed), []
        for i, policy in enumerate(policies):
            own = [(rng.choice(["key", "key_prefix", "key_prefix"]), rng.choice(["", *KEYS]),
                    rng.choice(["read", "write", "write", "deny"]))
                   for _ in range(rng.randint(1, 3))]
            acl(peer, "PUT", "/policy/" + policy, {"Name": f"drawn-{i}", "Rules": as_text(own, rng.choice(["hcl", "json"]))})
            rules += own
        said = {key: consul_says(rules, key) for key in KEYS}
        seen |= set(said.values())
        readable = [key for key in KEYS if said[key] != "deny"]
        status, _, text = ask(peer, "GET", "/v1/kv/?keys", token)
        expect(f"seed {seed}, {rules}: the list", json.loads(text) if status == 200 else [], readable)
        expect(f"seed {seed}, {rules}: read", [key for key in KEYS if ask(peer, "GET", "/v1/kv/" + key, token)[0] == 200], readable)
        written = [key for key in KEYS if ask(peer, "PUT", f"/v1/kv/{key}?cas=0", token, "v")[0] == 200]
        expect(f"seed {seed}, {rules}: write", written, [key for key in KEYS if said[key] == "write"])
    expect("what was seen", seen, {"read", "write", "deny"})


def tokens_live_as_in_consul(cluster):
    """Bootstrap, self, identities, a renamed policy, update, clone and delete; and what is refused."""
    peer = cluster.peers[0]
    expect("bootstrap by anybody", ask(peer, "PUT", "/v1/acl/bootstrap")[0], 403)
    boss = acl(peer, "PUT", "/bootstrap")
    expect("its policy", [p["Name"] for p in boss["Policies"]], ["global-management"])
    expect_in("once", "no longer allowed", acl(peer, "PUT", "/bootstrap", wanted=403))
    rules = 'key_prefix "shop/" { policy = "write" }\nkey "shop/pay" { policy = "read" }'
    policy = acl(peer, "PUT", "/policy", {"Name": "shop", "Rules": rules}, boss["SecretID"])
    secret = str(uuid.uuid4())
    made = acl(peer, "PUT", "/token", {"SecretID": secret, "Policies": [{"Name": "shop"}], "ServiceIdentities": [{"ServiceName": "web"}],
                                       "ExpirationTime": "2100-01-01T02:00:00.5+02:00"})
    expect("until", made["ExpirationTime"], "2100-01-01T00:00:00.000Z")
    expect("self", acl(peer, "GET", "/token/self", token=secret), made)
    expect("for others", acl(peer, "GET", "/token/" + made["AccessorID"])["SecretID"], "<hidden>")
    expect("to nobody", ask(peer, "GET", "/v1/acl/token/" + made["AccessorID"])[0], 403)
    acl(peer, "GET", "/tokens", token=secret, wanted=403)
    expect("its service",
           [ask(peer, "PUT", "/v1/agent/service/register", secret, json.dumps({"Name": n}))[0] for n in ("web", "db")], [200, 403])
    expect("a tree with a key that it only reads", ask(peer, "DELETE", "/v1/kv/shop/?recurse", secret)[0], 403)
    acl(peer, "PUT", "/policy/" + policy["ID"], {"Name": "store", "Rules": rules})
    expect("renamed", acl(peer, "GET", "/policy/name/store")["Rules"], rules)
    expect("it goes on", ask(peer, "PUT", "/v1/kv/shop/cart", secret, "v")[0], 200)
    copy = acl(peer, "PUT", f"/token/{made['AccessorID']}/clone", {"Description": "copy"})
    acl(peer, "PUT", "/token/" + made["AccessorID"], {"Roles": [{"Name": "viewer"}]})
    expect("changed, and its copy", [ask(peer, "PUT", "/v1/kv/shop/cart", t, "v")[0] for t in (secret, copy["SecretID"])], [403, 200])
    expect("by policy", [t["Description"] for t in acl(peer, "GET", "/tokens?policy=" + policy["ID"])], ["copy"])
    acl(peer, "DELETE", "/policy/" + policy["ID"])
    expect("without it", ask(peer, "PUT", "/v1/kv/shop/cart", copy["SecretID"], "v")[0], 403)
    acl(peer, "DELETE", "/token/" + made["AccessorID"])
    expect_in("deleted", "ACL not found", acl(peer, "GET", "/token/self", token=secret, wanted=403))
    for path, body, words in (("/policy", {"Name": "x", "Rules": 'key "a" {\n policy = read }'}, "line 2"),
                              ("/policy", {"Name": "drawn-0"}, "already exists"), ("/policy", {"Name": "a b"}, "letters"),
                              ("/token", {"Policies": [{"Name": "none"}]}, "there is none"), ("/token", {"SecretID": "short"}, "UUID")):
        expect_in(f"{body}", words, acl(peer, "PUT", path, body, wanted=400))


def coded(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


class Issuer(http.server.ThreadingHTTPServer):
    """Logs everybody in as `self.claims`, and holds a client to PKCE."""

    scope = "openid email"

    def __init__(self, address=(NET + ".9", 0)):
        try:
            import jwt
            from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa
        except ImportError as e:
            raise Skipped("no python3-jwt and python3-cryptography: scripts/setup test installs them") from e
        super().__init__(address, Visit)
        self.jwt, self.url, self.asked = jwt, "http://%s:%d" % self.server_address, {}
        self.claims = {"email": "ada@example.com", "groups": ["staff", "shop"]}
        key = rsa.generate_private_key(65537, 2048)
        self.keys = {"RS256": key, "PS256": key, "ES256": ec.generate_private_key(ec.SECP256R1()),
                     "EdDSA": ed25519.Ed25519PrivateKey.generate()}
        self.stranger = ec.generate_private_key(ec.SECP256R1())
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def key_set(self):
        algorithms = self.jwt.algorithms.get_default_algorithms()
        return {"keys": [{**json.loads(algorithms[name].to_jwk(key.public_key())), "kid": name} for name, key in self.keys.items()]}

    def id_token(self, algorithm="RS256", key=None, kid=None, **claims):
        all_claims = {"iss": self.url, "aud": "kith", "sub": "7", "exp": int(time.time()) + 600, **self.claims, **claims}
        return self.jwt.encode({k: v for k, v in all_claims.items() if v is not None}, key or self.keys.get(algorithm), algorithm,
                               {"kid": kid or algorithm})


class Visit(http.server.BaseHTTPRequestHandler):
    def answer(self, status, body, **headers):
        self.send_response(status)
        for name, value in headers.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())

    def do_GET(self):
        issuer, (path, _, query) = self.server, self.path.partition("?")
        if path == "/authorize":
            issuer.asked = dict(urllib.parse.parse_qsl(query))
            back = urllib.parse.urlencode({"code": "a/b c", "state": issuer.asked["state"]})
            self.answer(302, {}, Location=issuer.asked["redirect_uri"] + "?" + back)
        elif path == "/keys":
            self.answer(200, issuer.key_set())
        else:
            self.answer(200, {"issuer": issuer.url, "jwks_uri": issuer.url + "/keys", "authorization_endpoint": issuer.url + "/authorize",
                              "token_endpoint": issuer.url + "/token"})

    def do_POST(self):
        form, asked = dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode())), self.server.asked
        proved = coded(hashlib.sha256(form["code_verifier"].encode()).digest()) == asked["code_challenge"]
        if proved and (form["code"], form["redirect_uri"], asked["scope"]) == ("a/b c", asked["redirect_uri"], self.server.scope):
            self.answer(200, {"id_token": self.server.id_token()})
        else:
            self.answer(400, {"error": "invalid_grant"})

    def log_message(self, *_):
        pass


def log_in(cluster, folder):
    """`kith login`, with this test as the browser. Its exit status, and what it says."""
    peer = cluster.peers[0]
    command = [cluster.program("kith"), "login", f"http://{peer.addr}:{PORT}", "--dir", folder, "--timeout", "60s"]
    with subprocess.Popen(command, env={**os.environ, "BROWSER": "true"}, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
        said = process.stdout.readline() + process.stdout.readline()
        if "/authorize?" not in said:
            raise Failed("kith login: " + said)
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(said.split()[-1], timeout=30).close()
        said = process.stdout.read()
    return process.returncode, said


def people_log_in_by_their_issuer(cluster):
    """In the browser, and by Consul's acl/login; ID tokens of every wrong kind are refused."""
    peer, folder = cluster.peers[0], os.path.join(cluster.folder, "ada")
    with Issuer() as issuer:
        claims = [{"claim": "email", "is": "*@example.com", "roles": ["viewer"]}, {"claim": "groups", "is": "ops", "roles": ["operator"]}]
        text = {"issuer": "company", "url": issuer.url, "client": "kith", "who": "email", "scopes": ["email"], "claims": claims}
        peer.kith("issuer", "apply", write(cluster, "issuer.yaml", json.dumps(text)))
        status, said = log_in(cluster, folder)
        expect(said, status, 0)
        me = json.loads(cluster.kith("whoami", "-o", "json", "--dir", folder, addr=peer.addr))
        expect("who", (me["name"], [r["name"] for r in me["roles"]]), ("ada@example.com", ["viewer"]))
        issuer.claims["email"] = "eve@example.org"
        status, said = log_in(cluster, folder)
        expect(said, (status, "none of your claims" in said), (1, True))
        issuer.claims["email"] = "ada@example.com"
        issuer.shutdown()  # from here on nobody can be asked

    def login(proof):
        status, _, text = ask(peer, "POST", "/v1/acl/login", None, json.dumps({"AuthMethod": "company", "BearerToken": proof}))
        return json.loads(text) if status == 200 else (status, text)

    for algorithm in issuer.keys:
        given = login(issuer.id_token(algorithm, groups=["ops"]))
        expect(algorithm, [r["Name"] for r in given["Roles"]], ["viewer", "operator"])
    acl(peer, "POST", "/logout", token=given["SecretID"])
    acl(peer, "GET", "/token/self", token=given["SecretID"], wanted=403)
    head, _, signature = issuer.id_token().split(".")
    for words, proof in (("expired", issuer.id_token(exp=int(time.time()) - 600)), ("expired", issuer.id_token(exp=None)),
                         ("not valid yet", issuer.id_token(nbf=int(time.time()) + 600)),
                         ("another issuer", issuer.id_token(iss="https://else")),
                         ("another client", issuer.id_token(aud="wiki")),
                         ("another client", issuer.id_token(aud=["kith", "wiki"], azp="wiki")),
                         ("not verified", issuer.id_token(email_verified=False)), ("does not have", issuer.id_token(kid="new")),
                         ("signature is wrong", issuer.id_token("ES256", issuer.stranger)), ("algorithm", issuer.id_token("none")),
                         ("signature is wrong", ".".join([head, issuer.id_token(groups=["ops"]).split(".")[1], signature])),
                         ("algorithm", issuer.id_token("HS256", "shared")), ("not a JSON Web Token", "a.b"), ("not a JSON Web Token", "")):
        status, text = login(proof)
        expect(f"{words}: {text}", (status, words in text), (403, True))
    peer.kith("issuer", "rm", "company")
    expect_in("its tokens end with it", "revoked", cluster.kith("whoami", "--dir", folder, addr=peer.addr, check=False).stderr)


def main():
    with Cluster(1, net=NET) as cluster:
        cluster.start().wait_alive(60)
        return story(*on(cluster, sets_of_policies_decide_as_consul_says, tokens_live_as_in_consul, people_log_in_by_their_issuer))


if __name__ == "__main__":
    finish(main)
