#!/usr/bin/python3
"""Two clusters and the bridge between them: joined by two commands, asked by what people have, changed, cut, and ended."""
import json
import os
import re
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
from addresses import loopback_net  # noqa: E402
from cluster import Cluster, Failed, expect, expect_in, on, story, wait  # noqa: E402
from web import curl, get, url  # noqa: E402

EU, US = loopback_net(), loopback_net()
FOUND_S = 5       # from the second command until the other side's service is found by everything
CHANGED_S = 2     # until a change of it is seen
REPLACED_S = 3    # until another gateway sends
PORT = 5487       # DNS


class Sides:
    """The two clusters; `eu` exports, `us` joins."""

    def __init__(self, eu, us):
        self.eu, self.us = eu, us
        self.token = os.path.join(us.folder, "eu.token")


def refused(cluster, *words):
    done = cluster.peers[0].kith(*words, check=False)
    if done.returncode == 0:
        raise Failed("kith %s was not refused" % " ".join(words))
    return done.stderr.strip()


def register(peer, name, address, port):
    peer.kith("register", name, "%s:%d" % (address, port), "--tag", "blue")


def addresses(peer, name):
    done = peer.kith("-o", "json", "endpoints", name, check=False)
    return sorted(e["addr"] for e in json.loads(done.stdout)) if done.returncode == 0 else None


def dig(peer, name, kind="A"):
    done = subprocess.run(["dig", "@" + peer.addr, "-p", str(PORT), "+short", "+time=2", name, kind], capture_output=True,
                          text=True, check=False, timeout=30)
    return done.stdout.split("\n")[:-1]


def text(peer, path):
    return get(peer, path)[0]


def answers_everywhere(peer, address):
    """What each way of asking finds of api in eu."""
    consul = text(peer, "/v1/health/service/api?dc=eu&passing")
    lookup = json.loads(peer.kith("-o", "json", "lookup", "api@eu", "--lookup", os.path.join(peer.data, "lookup")))
    return {"kith": addresses(peer, "api@eu"),
            "lookup": [e["addr"] for e in lookup["endpoints"]] if isinstance(lookup, dict) else [e["addr"] for e in lookup],
            "http": [e["addr"] for e in text(peer, "/api/v1/services/api@eu/endpoints")],
            "consul": [e["Service"]["Address"] for e in consul],
            "dns": dig(peer, "api.service.eu.kith"),
            "dns, as Consul": dig(peer, "api.service.eu.dc.kith")} == dict.fromkeys(
                ("kith", "lookup", "http", "consul", "dns", "dns, as Consul"), [address])


def wrong_input_is_named(sides):
    """what cannot be is refused with its reason, and changes nothing"""
    here = sides.eu
    for words, part in ((["bridge", "new", "U_S"], "is not a valid cluster name"),
                        (["bridge", "new", "eu"], "eu is the name of this cluster"),
                        (["bridge", "new", "us", "--gateway", "a/b"], "is not an address"),
                        (["bridge", "new", "us", "--export", "a b"], "is not a service"),
                        (["bridge", "join", "/nowhere"], "there is no file"),
                        (["bridge", "join", "/etc/passwd"], "is not a token"),
                        (["bridge", "rm", "us"], "there is no bridge us"),
                        (["bridge", "us"], "there is no bridge us")):
        said = refused(here, *words)
        if part not in said:
            raise Failed("kith %s says: %s" % (" ".join(words), said))
    expect("none", here.peers[0].ask("bridges"), [])


def two_commands_join_two_clusters(sides):
    """two commands, and the other side's service is found by everything within 5 s"""
    register(sides.eu.peers[0], "api", EU + ".80", 8080)
    register(sides.eu.peers[1], "secret", EU + ".81", 8080)
    register(sides.us.peers[0], "api", US + ".80", 8080)
    with open(sides.token, "w", encoding="ascii") as file:
        file.write(sides.eu.peers[0].kith("bridge", "new", "us", "--export", "api"))
    began = time.monotonic()
    sides.us.peers[1].kith("bridge", "join", sides.token)
    wait("all ways find it", lambda: addresses(sides.us.peers[0], "api@eu") == [EU + ".80"], FOUND_S)
    wait("all ways find it", lambda: answers_everywhere(sides.us.peers[0], EU + ".80"), FOUND_S)
    print("found after %.2f s" % (time.monotonic() - began))
    expect("its own", addresses(sides.us.peers[0], "api"), [US + ".80"])
    expect("not exported", addresses(sides.us.peers[0], "secret@eu"), None)
    expect("nothing the other way", addresses(sides.eu.peers[0], "api@us"), None)


def others_see_it_as_another_datacenter(sides):
    """Consul's clients see a datacenter, and nothing of it without asking for it"""
    peer = sides.us.peers[0]
    expect("datacenters", text(peer, "/v1/catalog/datacenters"), ["us", "eu"])
    expect("services there", text(peer, "/v1/catalog/services?dc=eu"), {"api": ["blue"]})
    expect("services here", sorted(text(peer, "/v1/catalog/services")), ["api", "consul"])
    entry = text(peer, "/v1/catalog/service/api?dc=eu")[0]
    expect("entry", [entry[k] for k in ("Datacenter", "ServiceName", "ServiceAddress", "ServicePort")],
           ["eu", "api", EU + ".80", 8080])
    expect("no such datacenter", curl(url(peer, "/v1/catalog/service/api?dc=mars"))[0], 500)
    if dig(peer, "api.service.mars.kith") or not re.search("8080", " ".join(dig(peer, "api.service.eu.kith", "SRV"))):
        raise Failed("DNS says something else")


def changes_are_seen(sides):
    """a change is visible in the other cluster within 2 s"""
    took = []
    for number in range(10):
        address = "%s.%d" % (EU, 100 + number)
        register(sides.eu.peers[number % 2], "api", address, 8080)
        began = time.monotonic()
        wait("it is seen", lambda a=address: a in (addresses(sides.us.peers[0], "api@eu") or []), CHANGED_S, poll_s=0.05)
        took.append(time.monotonic() - began)
    print("a change was seen after %.2f s, the slowest of ten %.2f s" % (sorted(took)[5], max(took)))


FILE = """
service: idle
run: {exec: [/bin/sleep, "100000"]}
ports: {http: auto, admin: auto}
export: {to: us, ports: [http]}
"""


def why_not(peer, name):
    return peer.ask("why-not", name)["lines"]


def a_service_exports_itself(sides):
    """a service whose file says so is found there, by the ports that it names; and what keeps another one is said"""
    here, there = sides.eu.peers[0], sides.us.peers[0]
    path = os.path.join(sides.eu.folder, "idle.yaml")
    with open(path, "w", encoding="ascii") as file:
        file.write(FILE)
    here.kith("apply", path)
    wait("it is found", lambda: len(addresses(there, "idle@eu") or []) == 1, 20)
    endpoints = wait("it is in the lookup file", lambda: text(there, "/api/v1/services/idle@eu/endpoints"), 20)
    expect("its port", [e["port_name"] for e in endpoints], ["http"])
    expect("and shown", here.ask("bridge", "us")[0]["exports"], ["api", "idle"])
    for name, part in (("idle@us", "receives 1 of its endpoints"), ("secret@us", "it is not exported to us"),
                       ("nothing@us", "there is no service nothing")):
        if part not in why_not(here, name)[0]:
            raise Failed("%s: %s" % (name, why_not(here, name)))
    if "no bridge mars" not in refused(sides.eu, "why-not", "api@mars"):
        raise Failed("there is no such bridge")
    here.kith("rm", "idle")
    wait("it is gone", lambda: addresses(there, "idle@eu") is None, 20)


def what_is_to_stay_is_withdrawn(sides):
    """a service that is to stay in the EU is withdrawn from a cluster that is elsewhere, or does not say where"""
    here, there = sides.eu.peers[0], sides.us.peers[0]
    rules = os.path.join(sides.eu.folder, "rules.yaml")
    with open(rules, "w", encoding="ascii") as file:
        file.write("residency: people\nmatch: {services: [api]}\nstay: [EU]\n")
    here.kith("audit", "on", "--ack", "all")
    here.kith("residency", rules)
    wait("it is withdrawn", lambda: addresses(there, "api@eu") is None, CHANGED_S)
    expect("and said", here.ask("bridge", "us")[0]["held"], ["api (people)"])
    wait("and logged", lambda: "held" in here.kith("audit", "residency", "--object", "api"), 20)
    if "the residency rule people keeps it from us" not in why_not(here, "api@us")[0]:
        raise Failed(why_not(here, "api@us"))
    there.kith("cluster", "place", "US")
    time.sleep(1)
    expect("still", addresses(there, "api@eu"), None)
    there.kith("cluster", "place", "EU/DE")
    there.kith("cluster", "place", "EU/DE")
    wait("it is there again", lambda: addresses(there, "api@eu"), FOUND_S)
    expect("over HTTP, too", text(here, "/api/v1/residency"), here.ask("residency"))
    with open(rules, "w", encoding="ascii"):
        pass
    here.kith("residency", rules)
    expect("no rules", here.ask("residency"), [])


SHOP = """
service: shop-web
run: {exec: [%s, -m, http.server, "${port.http}", --bind, "${addr}"]}
ports: {http: auto}
check: {http: /}
"""
TAKEN_S = 30  # from the command until its checks pass there


def key(peer, name, value=None):
    """The status, and what there is."""
    with open(os.path.join(peer.data, "http.token"), encoding="ascii") as file:
        words = ["-H", "X-Consul-Token: " + file.read().strip()] + (["-X", "PUT", "-d", value] if value else [])
    status, _, body = curl(url(peer, "/v1/kv/%s%s" % (name, "" if value else "?raw")), *words)
    return status, body


def realm(cluster):
    return cluster.peers[0].ask("standby", "shop")[0]


def role_file(cluster, right):
    path = os.path.join(cluster.folder, "roles.yaml")
    with open(path, "w", encoding="ascii") as file:
        file.write("".join("---\nrole: %s\nrules: [{may: %s, on: 'key:shop/*'}]\n" % (name, right) for name in ("shop-a", "shop-b")))
    return path


def roles(cluster):
    return {role["name"]: role["rules"][0]["may"] for role in cluster.peers[0].ask("role", "list") if role["name"].startswith("shop-")}


def a_cluster_takes_over(sides):
    """what one cluster stands by for starts there when a person says so, with all that was written, and stops in the other one"""
    eu, us = sides.eu.peers, sides.us.peers
    path = os.path.join(sides.eu.folder, "shop.yaml")
    with open(path, "w", encoding="ascii") as file:
        file.write(SHOP % sys.executable)
    eu[0].kith("apply", path)
    expect("a key", key(eu[0], "shop/a", "1")[0], 200)
    eu[0].kith("role", "apply", role_file(sides.eu, "read"))
    us[1].kith("standby", "accept", "shop", "eu")
    eu[1].kith("standby", "new", "shop", "us", "--services", "shop-*", "--keys", "shop/", "--roles", "shop-*")
    wait("both have the same", lambda: realm(sides.us)["equal"] and realm(sides.eu)["equal"], 20)
    wait("it runs", lambda: addresses(eu[0], "shop-web"), 20)
    expect("it does not run there", addresses(us[0], "shop-web"), [])
    if key(us[0], "shop/a", "2")[0] == 200 or "runs in eu" not in refused(sides.us, "scale", "shop-web", "2"):
        raise Failed("the copy was changed")
    wait("the roles are there", lambda: roles(sides.us) == {"shop-a": "read", "shop-b": "read"}, 20)
    if "belongs to the realm shop" not in refused(sides.us, "role", "rm", "shop-a"):
        raise Failed("a copied role was changed")
    eu[0].kith("role", "rm", "shop-b")
    wait("one is removed there, too", lambda: roles(sides.us) == {"shop-a": "read"}, 20)
    us[1].kith("takeover", "shop", "--drill", "5m")
    wait("all of it runs beside", lambda: addresses(us[0], "drill-shop-web") and "all healthy" in realm(sides.us)["drill"], 20)
    us[0].kith("takeover", "shop", "--drill", "1s")
    for taker, other in ((sides.us, sides.eu), (sides.eu, sides.us)):
        expect("written last", key(other.peers[0], "shop/last", taker.peers[0].name)[0], 200)
        right = "write" if taker is sides.us else "see"
        other.peers[0].kith("role", "apply", role_file(other, right))
        if "the active one" not in refused(other, "takeover", "shop") or "is reachable" not in refused(taker, "takeover", "shop", "--lost"):
            raise Failed("it says something else")
        began = time.monotonic()
        taker.peers[0].kith("takeover", "shop")
        wait("it runs there", lambda a=taker: addresses(a.peers[0], "shop-web"), TAKEN_S, poll_s=0.1)
        print("taken over after %.1f s" % (time.monotonic() - began))
        expect("no longer here", addresses(other.peers[0], "shop-web"), [])
        expect("what was written last", key(taker.peers[0], "shop/last"), (200, taker.peers[0].name))
        expect("and the roles", roles(taker), {"shop-a": right, "shop-b": right})
        wait("it is verified", lambda a=taker: a.peers[0].kith("verify", "shop", check=False).returncode == 0, 20)
    for cluster in (sides.us, sides.eu):
        cluster.peers[0].kith("standby", "rm", "shop")
        cluster.peers[0].kith("rm", "shop-web")


def keys_and_topics_cross(sides):
    """keys that are exported are read in the other cluster, by any host, and topics heard"""
    eu, us = sides.eu.peers, sides.us.peers
    expect("a key", key(eu[0], "app/config/x", "1")[0], 200)
    expect("it stays", curl(url(us[0], "/v1/kv/app/config/x?raw&dc=eu"))[0], 403)
    eu[1].kith("bridge", "export", "us", "--export", "api", "--keys", "app/config/", "--topics", "orders.#")
    for peer in us:
        wait("it is read", lambda p=peer: curl(url(p, "/v1/kv/app/config/x?raw&dc=eu"))[::2] == (200, "1"), 5)
    words = ["-a", us[2].socket, "--timeout", "20s", "subscribe", "orders.*@eu", "--count", "1"]
    reader = subprocess.Popen([sides.us.program("kith"), *words],
                              stdout=subprocess.PIPE, text=True)
    wait("a message is heard", lambda: eu[0].kith("publish", "orders.new", "a new one") is not None and reader.poll() is not None, 20)
    told = reader.communicate()[0]
    if "orders.new@eu" not in told or "a new one" not in told:
        raise Failed(told)


def a_role_takes_some_of_it_away(sides):
    """the role of the other cluster holds back what is exported, and kith says so"""
    eu, us = sides.eu.peers[0], sides.us.peers[0]
    path = os.path.join(sides.eu.folder, "role.yaml")
    with open(path, "w", encoding="utf-8") as file:
        file.write('role: bridge:us\nrules: [{may: write, on: "*"}, {deny: [key:app/config/x, service:api]}]\n')
    eu.kith("role", "apply", path, "--ack", "all")
    expect("the key", curl(url(us, "/v1/kv/app/config/x?raw&dc=eu"))[0], 403)
    wait("the service is withdrawn", lambda: not addresses(us, "api@eu"), 20)
    expect("can", eu.kith("can", "bridge:us", "read", "key:app/config/x", check=False).stdout,
           "no: bridge:us lacks read on key:app/config/x: the role bridge:us says deny on key:app/config/x\n")
    expect_in("why-not", "the role bridge:us lacks see", eu.kith("why-not", "api@us"))
    expect("what is held", eu.ask("bridge", "us")[0]["held"], ["api (its role)"])
    eu.kith("role", "rm", "bridge:us")
    wait("it is found again", lambda: addresses(us, "api@eu"), 20)


def what_crossed_is_in_the_audit_log(sides):
    """kith audit residency has what left and what was held back, of all gateways, with the rule for each"""
    eu, us = sides.eu.peers, sides.us.peers
    rules = os.path.join(sides.eu.folder, "rules.yaml")
    with open(rules, "w", encoding="ascii") as file:
        file.write("residency: home\nmatch: {keys: [app/config/x], topics: [orders.new]}\nstay: [EU/FR]\n")
    eu[0].kith("residency", rules)
    wait("the key stays", lambda: curl(url(us[0], "/v1/kv/app/config/x?raw&dc=eu"))[0] == 403, 20)
    wanted = {("service:api", "left", "export"), ("service:api", "held", "residency people"),
              ("service:shop-web", "left", "realm shop"), ("key:shop/a", "left", "realm shop"), ("role:shop-a", "left", "realm shop"),
              ("key:app/config/x", "left", "export"), ("key:shop/a", "held", "not exported"),
              ("key:app/config/x", "held", "residency home"), ("key:app/config/x", "held", "its role"),
              ("topic:orders.new", "left", "export"), ("topic:orders.new", "held", "residency home")}

    def missing():
        eu[0].kith("publish", "orders.new", "one that stays")
        curl(url(us[0], "/v1/kv/shop/a?raw&dc=eu"))
        return wanted - {(i["object"], i["result"], i["rule"]) for i in eu[1].ask("audit", "residency", "us", "--since", "1h")}

    reader = subprocess.Popen([sides.us.program("kith"), "-a", us[2].socket, "--timeout", "60s", "subscribe", "orders.*@eu"],
                              stdout=subprocess.DEVNULL)
    try:
        wait("all of it is in the report", lambda: not missing(), 30)
    except Failed as e:
        raise Failed("%s: it lacks %s" % (e, missing())) from e
    finally:
        reader.kill()
        reader.wait()
    expect("of another cluster", eu[0].ask("audit", "residency", "mars"), [])
    eu[0].kith("residency", os.devnull)


def a_gateway_is_replaced(sides):
    """a gateway is killed, and another one sends within 3 s"""
    carriers = sides.us.peers[0].ask("bridge", "eu")[0]["carriers"]
    victim = next(p for p in sides.us.peers if p.name == carriers[0])
    other = next(p for p in sides.us.peers if p is not victim and p.process)
    victim.kill()
    register(sides.eu.peers[0], "api", EU + ".200", 8080)
    began = time.monotonic()
    wait("it is seen", lambda: EU + ".200" in (addresses(other, "api@eu") or []), REPLACED_S, poll_s=0.05)
    print("another gateway sent after %.2f s" % (time.monotonic() - began))
    victim.start("--datacenter", "us")
    sides.us.wait_alive(20)


def tokens_are_good_once(sides):
    """a token that was used, expired, or is this cluster's own is refused by its reason"""
    again = refused(sides.us, "bridge", "join", sides.token, "--as", "moon")
    if "there is a bridge to that cluster already" not in again:
        raise Failed(again)
    if "created by this cluster" not in refused(sides.eu, "bridge", "join", sides.token):
        raise Failed("it joins itself")
    old = os.path.join(sides.us.folder, "old.token")
    with open(old, "w", encoding="ascii") as file:
        file.write(sides.eu.peers[0].kith("bridge", "new", "late", "--expires", "1ms"))
    if "expired" not in refused(sides.us, "bridge", "join", old):
        raise Failed("it has expired")
    sides.eu.peers[0].kith("bridge", "rm", "late")


def it_ends_on_both_sides(sides):
    """a bridge that is ended is gone on both sides, with all that was found through it"""
    sides.eu.peers[1].kith("bridge", "rm", "us")
    wait("it has ended there", lambda: not sides.us.peers[0].ask("bridges"), 5)
    wait("nothing is found", lambda: addresses(sides.us.peers[1], "api@eu") is None, 5)
    wait("one datacenter", lambda: text(sides.us.peers[0], "/v1/catalog/datacenters") == ["us"], 5)


def main():
    with Cluster(2, net=EU) as eu, Cluster(3, net=US) as us:
        eu.start("--datacenter", "eu")
        us.start("--datacenter", "us")
        eu.wait_alive(20)
        us.wait_alive(20)
        return story(*on(Sides(eu, us), wrong_input_is_named, two_commands_join_two_clusters,
                         others_see_it_as_another_datacenter, changes_are_seen, a_service_exports_itself, what_is_to_stay_is_withdrawn,
                         a_cluster_takes_over, keys_and_topics_cross, a_role_takes_some_of_it_away, what_crossed_is_in_the_audit_log,
                         a_gateway_is_replaced, tokens_are_good_once, it_ends_on_both_sides))


if __name__ == "__main__":
    sys.exit(main())
