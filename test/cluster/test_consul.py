#!/usr/bin/python3
"""All that python3-consul can call, against real daemons: what works, what can be waited for, and what is refused with words."""
import json
import os
import re
import statistics
import subprocess
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
from cluster import Cluster, Failed, expect, on, story, wait  # noqa: E402
from foreign import program  # noqa: E402
from web import consul_of, curl, get, put, url  # noqa: E402

ROUNDS = 5
WOKEN_S = 0.05  # from the change at one peer to the answer at another: the best of some rounds
LATE_S = 2      # the worst, on a machine that does other things


class Asked(threading.Thread):
    """A call that waits, what it returned, and when."""

    def __init__(self, call):
        super().__init__(daemon=True)
        self.call, self.answer, self.ended = call, None, None
        self.start()

    def run(self):
        try:
            self.answer = self.call()
        except OSError:
            return  # the peers end before it
        self.ended = time.monotonic()


def refused(what, call, kind="ConsulException"):
    """The text that python3-consul raises."""
    import consul.base
    try:
        answer = call()
    except getattr(getattr(consul, "exceptions", consul.base), kind) as e:
        return str(e)
    raise Failed("%s: %r, not refused" % (what, answer))


def says(text, *words):
    if not all(w in text for w in words):
        raise Failed("%r says nothing of %s" % (text, words))


def answers(peer):
    try:
        return len(get(peer, "/v1/agent/members")[0]) == 3
    except Failed:
        return False


def statuses(client, name):
    """Of each instance, by its ID, the state of its own check; what has none is passing."""
    return {n["Service"]["ID"]: ([c["Status"] for c in n["Checks"] if c["ServiceID"]] + ["passing"])[0]
            for n in client.health.service(name)[1]}


# ---- events ----

def events_reach_all_who_are_there(cluster):
    """What is fired at one peer is listed at all, and wakes who waits for that name and nobody else."""
    here, there = consul_of(cluster.peers[0]), consul_of(cluster.peers[1])

    def all_hear():
        here.event.fire("hello")
        return all(consul_of(p).event.list("hello")[1] for p in cluster.peers)

    wait("everybody is known to listen", all_hear, 20)  # each event is told once: who has just started may miss some
    index, other = there.event.list("deploy")[0], there.event.list("restart")[0]
    deploy = Asked(lambda: consul_of(cluster.peers[1]).event.list("deploy", index=index, wait="30s"))
    restart = Asked(lambda: consul_of(cluster.peers[1]).event.list("restart", index=other, wait="30s"))
    fired = here.event.fire("deploy", "1.2.3")
    deploy.join(10)
    expect("woken", [(e["Name"], e["Payload"], e["ID"]) for e in deploy.answer[1]], [("deploy", b"1.2.3", fired["ID"])])
    expect("nobody else", restart.answer, None)
    for peer in cluster.peers:
        wait("listed", lambda p=peer: [e["ID"] for e in consul_of(p).event.list("deploy")[1]] == [fired["ID"]], 10)
    here.event.fire("restart", "", node="^h2$")
    restart.join(10)
    expect("for h2 alone", len(restart.answer[1]), 1)
    expect("not for h1", here.event.list("restart")[1], [])
    says(refused("a regular expression", lambda: here.event.fire("restart", "", node="h[12]")), "regular expressions")


# ---- the agent ----

def a_peer_knows_what_it_has_answered(cluster):
    """What was registered, reported or ended at a peer is in its next answer, by either API."""
    peer = cluster.peers[0]
    late = []

    def then(what, status, true):
        expect(what, status in (200, 204), True)
        late.extend([] if true() else [what])

    for i in range(20):
        name = "own%d" % i
        body = {"Name": name, "Port": 80, "Check": {"TTL": "60s"}}
        then("register", put(peer, "/v1/agent/service/register", json.dumps(body))[0], lambda: name in get(peer, "/v1/agent/services")[0])
        for way, status in (("pass", "passing"), ("fail", "critical")):
            then(way, put(peer, "/v1/agent/check/%s/service:%s" % (way, name))[0],
                 lambda: get(peer, "/v1/health/service/" + name)[0][0]["Checks"][1]["Status"] == status)
        then("maintain", put(peer, "/v1/agent/service/maintenance/%s?enable=true&reason=x" % name)[0],
             lambda: "x" in json.dumps(get(peer, "/v1/health/checks/" + name)[0]))
        then("end", put(peer, "/v1/agent/service/deregister/" + name)[0], lambda: name not in get(peer, "/v1/catalog/services")[0])
        status = curl("-X", "POST", "-d", json.dumps([{"service": name, "name": name, "addr": "127.0.0.1"}]), url(peer, "/api/v1/registrations"))[0]
        then("kith's own", status, lambda: len(get(peer, "/api/v1/services/%s/endpoints" % name)[0]) == 1)
        put(peer, "/v1/agent/service/deregister/" + name)
    expect("not known yet", late, [])


def what_consul_keeps_of_a_service_is_kept(cluster):
    """Weights, EnableTagOverride, TaggedAddresses and NodeMeta; the agent's own health, and lists with filters."""
    here, there = cluster.peers[:2]
    body = {"Name": "kept", "Port": 80, "Weights": {"Passing": 10, "Warning": 2}, "EnableTagOverride": True, "Tags": ["blue"],
            "TaggedAddresses": {"wan": {"Address": "198.51.100.7", "Port": 8080}}, "Meta": {"a": "b"}, "Check": {"TTL": "60s", "Status": "warning"}}
    expect("registered", put(here, "/v1/agent/service/register", json.dumps(body))[0], 200)
    wait("there", lambda: get(there, "/v1/health/service/kept")[0], 10)
    service = get(there, "/v1/health/service/kept")[0][0]["Service"]
    expect("all of it", {k: service[k] for k in ("Weights", "EnableTagOverride", "TaggedAddresses", "Meta", "Datacenter")},
           {**{k: body[k] for k in ("Weights", "EnableTagOverride", "TaggedAddresses", "Meta")}, "Datacenter": "kith"})
    for way, is_list in (("name", True), ("id", False)):
        status, _, text = curl(url(here, "/v1/agent/health/service/%s/kept" % way))
        found = json.loads(text)
        expect(way, (status, (found[0] if is_list else found)["AggregatedStatus"]), (429, "warning"))
    expect("as text", curl(url(here, "/v1/agent/health/service/id/kept?format=text"))[::2], (429, "warning"))
    expect("elsewhere", curl(url(there, "/v1/agent/health/service/name/kept"))[0], 404)
    wanted = "filter=ServiceTags+contains+blue+and+ServiceName+matches+%22%5Eke%22"
    expect("filtered", get(there, "/v1/catalog/services?" + wanted)[0], {"kept": ["blue"]})
    expect("on its node", [s["ID"] for s in get(there, "/v1/catalog/node-services/h1?filter=Service==kept")[0]["Services"]], ["kept"])
    expect("the members are a service", len(get(there, "/v1/health/service/consul?passing")[0]), 3)
    expect("host", get(here, "/v1/agent/host")[0]["Memory"]["total"] > 0, True)
    put(here, "/v1/agent/service/deregister/kept")


def the_agent_has_its_metrics(cluster):
    """agent/metrics: in JSON, as Go's client reads it, and with ?format=prometheus what /metrics has."""
    peer = cluster.peers[0]
    found = get(peer, "/v1/agent/metrics")[0]
    gauges = {(m["Name"], json.dumps(m["Labels"])): m["Value"] for m in found["Gauges"]}
    expect("members", gauges[("kith_members", '{"state": "alive"}')], 3)
    expect("counts are whole", {type(m["Count"]) for m in found["Counters"] + found["Samples"]}, {int})
    expect("histograms", "kith_http_request_duration_seconds" in [m["Name"] for m in found["Samples"]], True)
    status, headers, text = curl(url(peer, "/v1/agent/metrics?format=prometheus"))
    expect("as text", (status, 'kith_members{state="alive"} 3' in text.splitlines()), (200, True))
    listed = {m["Name"] for part in ("Gauges", "Counters", "Samples") for m in found[part]}
    expect("all that have a sample", set(re.findall(r"^# TYPE (\S+) .*\n(?=[^#])", text, re.M)) - listed, set())
    expect("no such format", curl(url(peer, "/v1/agent/metrics?format=xml"))[0], 400)


def a_check_can_be_registered_by_itself(cluster):
    """agent.check: a TTL check of a service that is there, under an ID of its own; reported at once; taken away again."""
    from consul import Check
    here, there = consul_of(cluster.peers[0]), consul_of(cluster.peers[1])
    here.agent.service.register("mem", "mem-1", port=1)
    wait("passing without a check", lambda: statuses(there, "mem") == {"mem-1": "passing"}, 10)
    expect("check", here.agent.check.register("memory", Check.ttl("60s"), service_id="mem-1"), True)
    expect("here at once", here.agent.checks()["memory"]["ServiceID"], "mem-1")
    expect("pass", here.agent.check.ttl_pass("memory", "fine"), True)
    wait("passing", lambda: [c["CheckID"] for c in there.health.checks("mem")[1] if c["Output"] == "fine"] == ["memory"], 10)
    expect("fail", here.agent.check.ttl_fail("memory", "full"), True)
    wait("critical", lambda: statuses(there, "mem") == {"mem-1": "critical"}, 10)
    expect("again", here.agent.service.register("mem", "mem-1", port=2), True)
    wait("changed, and critical still", lambda: (statuses(there, "mem"), there.catalog.service("mem")[1][0]["ServicePort"]) ==
         ({"mem-1": "critical"}, 2), 10)
    expect("warn", here.agent.check.ttl_warn("memory", "half"), True)
    expect("no such check", here.agent.check.ttl_pass("none"), False)
    expect("away", here.agent.check.deregister("memory"), True)
    wait("no check", lambda: statuses(there, "mem") == {"mem-1": "passing"} and there.health.checks("mem")[1] == [], 10)
    text = refused("another host", lambda: here.agent.check.register("s", Check.http("http://x", "1s"), service_id="mem-1"),
                   "BadRequest")
    says(text, "--check-other-hosts")
    here.agent.service.deregister("mem-1")


def checks_of(client, name):
    """Of a service with one instance: each of its checks, by CheckID."""
    return {c["CheckID"]: c["Status"] for c in client.health.checks(name)[1]}


def usable(peer, name):
    """How many endpoints Consul's API, Kith's own, `kith` and DNS let use."""
    client = consul_of(peer)
    asked = subprocess.run(["dig", "@" + peer.addr, "-p", "5487", "+short", "+time=2", name + ".service.kith", "SRV"],
                           capture_output=True, text=True, check=True)
    return (len([i for i in client.health.service(name)[1] if "critical" not in {c["Status"] for c in i["Checks"]}]),
            len(get(peer, "/api/v1/services/%s/endpoints?passing" % name)[0]),
            len(json.loads(peer.kith("-o", "json", "endpoints", name))),
            len(asked.stdout.split("\n")[:-1]))


def a_service_has_several_checks(cluster):
    """`Checks` at agent/service/register and more by agent/check/register: each has its ID, state, time and end; the worst counts."""
    from consul import Check
    peer, other = cluster.peers[0], cluster.peers[1]
    here, there = consul_of(peer), consul_of(other)
    body = {"Name": "many", "ID": "many-1", "Port": 7, "Checks": [{"TTL": "600s", "Status": "passing"}, {
        "TTL": "600s", "CheckID": "disk", "Name": "Disk", "Notes": "of /var"}, {"TTL": "600s", "Status": "warning"}]}
    expect("registered", put(peer, "/v1/agent/service/register", json.dumps(body))[0], 200)
    wait("all three", lambda: checks_of(there, "many") ==
         {"service:many-1:1": "passing", "disk": "critical", "service:many-1:3": "warning"}, 10)
    wait("here, too", lambda: {i: (c["Name"], c["Notes"], c["Type"]) for i, c in here.agent.checks().items()
                               if c["ServiceID"] == "many-1"} ==
         {"service:many-1:1": ("Service 'many' check", "", "ttl"), "disk": ("Disk", "of /var", "ttl"),
          "service:many-1:3": ("Service 'many' check", "", "ttl")}, 10)
    expect("one is critical: nobody uses it", usable(other, "many"), (0, 0, 0, 0))
    expect("as critical", [c["CheckID"] for c in there.health.state("critical")[1] if c["ServiceName"] == "many"], ["disk"])
    expect("all on its node", sorted(c["Status"] for c in there.health.node("h1")[1] if c["ServiceName"] == "many"),
           ["critical", "passing", "warning"])
    index = there.health.service("many")[0]
    expect("pass", here.agent.check.ttl_pass("disk", "empty"), True)
    expect("woken", there.health.service("many", index=index, wait="20s")[0] > index, True)
    wait("usable", lambda: usable(other, "many") == (1, 1, 1, 1), 10)
    expect("a warning is not passing", there.health.service("many", passing=True)[1], [])
    expect("by its number", here.agent.check.ttl_pass("service:many-1:3"), True)
    wait("all pass", lambda: len(there.health.service("many", passing=True)[1]) == 1, 10)
    expect("one more", here.agent.check.register("late", Check.ttl("1s"), service_id="many-1"), True)
    expect("at once", here.agent.checks()["late"]["Status"], "critical")
    expect("passes", here.agent.check.ttl_pass("late"), True)
    wait("not reported in time", lambda: [c["Output"] for c in there.health.checks("many")[1] if c["CheckID"] == "late"] ==
         ["TTL expired"], 10)
    expect("the others are as they were", sorted(checks_of(there, "many").values()), ["critical"] + 3 * ["passing"])
    expect("taken away", here.agent.check.deregister("late"), True)
    wait("usable again", lambda: usable(other, "many") == (1, 1, 1, 1), 10)
    index = there.health.checks("many")[0]
    expect("the same said once more", put(peer, "/v1/agent/service/register", json.dumps(body))[0], 200)
    wait("it is all as it was, with the same index", lambda: (there.health.checks("many")[0], set(checks_of(there, "many").values())) ==
         (index, {"passing"}), 10)
    expect("another's ID", put(peer, "/v1/agent/service/register", json.dumps(
        {"Name": "thief", "Check": {"TTL": "9s", "CheckID": "disk"}}))[0], 400)
    expect("two left", put(peer, "/v1/agent/service/register?replace-existing-checks=true",
                           json.dumps({**body, "Checks": body["Checks"][:2]}))[0], 200)
    wait("two left", lambda: sorted(checks_of(there, "many")) == ["disk", "service:many-1:1"], 10)
    expect("away with its service", here.agent.service.deregister("many-1"), True)
    wait("away", lambda: checks_of(there, "many") == {} and "disk" not in here.agent.checks(), 10)
    expect("not known any more", here.agent.check.ttl_pass("disk"), False)


def a_host_has_checks(cluster):
    """agent.check.register without a service: what answers on that host is as bad as the host; elsewhere nothing changes."""
    from consul import Check
    peer, other = cluster.peers[0], cluster.peers[1]
    here, there = consul_of(peer), consul_of(other)
    here.agent.service.register("hosted", "hosted-1", port=1, check=Check.ttl("600s"))
    here.agent.check.ttl_pass("service:hosted-1")
    there.agent.service.register("hosted", "hosted-2", port=2)
    wait("both", lambda: usable(other, "hosted") == (2, 2, 2, 2), 10)
    expect("a check of the host", here.agent.check.register("Power", Check.ttl("600s"), check_id="power", notes="both lines"), True)
    expect("here at once", [(c["Name"], c["Status"], c["Notes"], c["ServiceID"]) for i, c in here.agent.checks().items()
                            if i == "power"], [("Power", "critical", "both lines", "")])
    wait("what is on it is not used", lambda: usable(other, "hosted") == (1, 1, 1, 1), 10)
    found = [i for i in there.health.service("hosted")[1] if i["Node"]["Node"] == "h1"][0]
    expect("its checks", [(c["CheckID"], c["Status"]) for c in found["Checks"]],
           [("serfHealth", "passing"), ("power", "critical"), ("service:hosted-1", "passing")])
    expect("the service's own", checks_of(there, "hosted"), {"service:hosted-1": "passing"})
    expect("the node's", [c["Status"] for c in there.health.node("h1")[1] if c["CheckID"] == "power"], ["critical"])
    expect("by its state", [c["Node"] for c in there.health.state("critical")[1] if c["CheckID"] == "power"], ["h1"])
    index = there.health.service("hosted")[0]
    expect("a warning", here.agent.check.ttl_warn("power", "one line"), True)
    expect("woken", there.health.service("hosted", index=index, wait="20s")[0] > index, True)
    wait("a warning does not keep it away", lambda: usable(other, "hosted") == (2, 2, 2, 2), 10)
    expect("but it does not pass", [i["Service"]["ID"] for i in there.health.service("hosted", passing=True)[1]], ["hosted-2"])
    expect("it passes", here.agent.check.ttl_pass("power"), True)
    wait("all pass", lambda: len(there.health.service("hosted", passing=True)[1]) == 2, 10)
    expect("of a second", here.agent.check.register("late", Check.ttl("1s")), True)
    expect("which passes", here.agent.check.ttl_pass("late"), True)
    wait("not reported in time", lambda: [c["Output"] for c in there.health.node("h1")[1] if c["CheckID"] == "late"] ==
         ["TTL expired"], 10)
    wait("not used", lambda: usable(other, "hosted") == (1, 1, 1, 1), 10)
    peer.signal(15)
    peer.wait_end(20)
    peer.start("--insecure")
    wait("it answers", lambda: answers(peer), 30)
    wait("as before", lambda: usable(other, "hosted") == usable(peer, "hosted") == (1, 1, 1, 1), 30)
    for check in ("late", "power"):
        expect("away", here.agent.check.deregister(check), True)
    wait("as if they had never been", lambda: usable(other, "hosted") == (2, 2, 2, 2) and
         [c["CheckID"] for c in there.health.node("h1")[1] if not c["ServiceID"]] == ["serfHealth"], 10)
    here.agent.service.deregister("hosted-1")
    there.agent.service.deregister("hosted-2")


def what_is_in_maintenance_is_not_found(cluster):
    """agent.maintenance and agent.service.maintenance: critical everywhere with the reason, whatever is reported, and back."""
    from consul import Check
    here, there = consul_of(cluster.peers[0]), consul_of(cluster.peers[1])
    for i in ("m-1", "m-2"):
        here.agent.service.register("m", i, check=Check.ttl("60s"))
        here.agent.check.ttl_pass("service:" + i)
    wait("passing", lambda: statuses(there, "m") == {"m-1": "passing", "m-2": "passing"}, 10)
    expect("one", here.agent.service.maintenance("m-1", "true", "new disk"), True)
    wait("one is not found", lambda: statuses(there, "m") == {"m-1": "critical", "m-2": "passing"}, 10)
    says([c["Output"] for c in there.health.checks("m")[1] if c["ServiceID"] == "m-1"][0], "new disk")
    here.agent.check.ttl_pass("service:m-1")
    here.agent.service.register("m", "m-1", check=Check.ttl("60s"), tags=["again"])
    wait("registered again", lambda: there.catalog.services()[1]["m"] == ["again"], 10)
    expect("still not found", statuses(there, "m")["m-1"], "critical")
    expect("host", here.agent.maintenance("true", "power"), True)
    wait("none is found", lambda: statuses(there, "m") == {"m-1": "critical", "m-2": "critical"}, 10)
    wait("kith sees it too", lambda: cluster.peers[2].kith("-o", "json", "endpoints", "m").strip() == "[]", 10)
    peer = cluster.peers[0]
    peer.signal(15)
    peer.wait_end(20)
    peer.start("--insecure")
    wait("it answers", lambda: answers(peer), 30)
    wait("again", lambda: statuses(here, "m") == statuses(there, "m") == {"m-1": "critical", "m-2": "critical"}, 30)
    expect("host again", here.agent.maintenance("false"), True)
    wait("as before", lambda: statuses(there, "m") == {"m-1": "critical", "m-2": "passing"}, 10)
    expect("one again", here.agent.service.maintenance("m-1", "false"), True)
    wait("all", lambda: statuses(there, "m") == {"m-1": "passing", "m-2": "passing"}, 10)
    expect("nothing there", here.agent.service.maintenance("none", "true"), False)
    here.agent.check.register("second", Check.ttl("60s"), service_id="m-1")
    here.agent.check.ttl_pass("second")
    expect("of two checks", here.agent.service.maintenance("m-1", "true", "again"), True)
    wait("both are as they were, and there is a third", lambda: {c["CheckID"]: c["Status"] for c in there.health.checks("m")[1] if
         c["ServiceID"] == "m-1"} == {"_service_maintenance:m-1": "critical", "service:m-1": "passing", "second": "passing"}, 10)
    expect("one again", here.agent.service.maintenance("m-1", "false"), True)
    wait("all", lambda: sorted(c["Status"] for c in there.health.checks("m")[1]) == 3 * ["passing"], 10)
    for i in ("m-1", "m-2"):
        here.agent.service.deregister(i)


# ---- the catalog ----

def a_service_elsewhere_is_registered_in_the_catalog(cluster):
    """catalog.register: a service on a host that is no member; the peer that took it answers for it, and ends it."""
    here, there = consul_of(cluster.peers[0]), consul_of(cluster.peers[1])
    service = {"Service": "printer", "ID": "p1", "Port": 631, "Tags": ["laser"]}
    expect("registered", here.catalog.register("attic", "192.0.2.7", service), True)
    wait("found", lambda: len(there.health.service("printer", passing=True)[1]) == 1, 10)
    found = there.health.service("printer")[1][0]
    expect("its node", (found["Node"]["Node"], found["Node"]["Address"]), ("attic", "192.0.2.7"))
    expect("itself", (found["Service"]["ID"], found["Service"]["Port"], found["Service"]["Address"], found["Service"]["Meta"]),
           ("p1", 631, "192.0.2.7", {}))
    expect("nobody watches its host", found["Checks"], [])
    check = {"Node": "attic", "CheckID": "service:p1", "Name": "ink", "Status": "critical", "ServiceID": "p1"}
    expect("with a check", here.catalog.register("attic", "192.0.2.7", service, check), True)
    wait("critical", lambda: statuses(there, "printer") == {"p1": "critical"}, 10)
    expect("a second", here.catalog.register("attic", "192.0.2.7", {"Service": "printer", "ID": "p2"}), True)
    wait("both", lambda: sorted(statuses(there, "printer")) == ["p1", "p2"], 10)
    expect("none of them is the agent's", "p1" in here.agent.services(), False)
    says(refused("at another peer", lambda: there.catalog.deregister("attic"), "BadRequest"), "h1")
    says(refused("a member", lambda: here.catalog.register("h2", "192.0.2.8", service), "BadRequest"), "request to that host")
    expect("one", here.catalog.deregister("attic", service_id="p1"), True)
    wait("one is left", lambda: sorted(statuses(there, "printer")) == ["p2"], 10)
    expect("all of it", here.catalog.deregister("attic"), True)
    wait("gone", lambda: statuses(there, "printer") == {}, 10)
    expect("on this host", here.catalog.register("h1", "", {"Service": "own", "ID": "own-1"}), True)
    wait("found here", lambda: statuses(there, "own") == {"own-1": "passing"}, 10)
    expect("the agent's", "own-1" in here.agent.services(), True)
    expect("ended", here.catalog.deregister("h1", service_id="own-1"), True)


def a_node_without_a_service_is_in_the_catalog(cluster):
    """catalog.register with a node and its address alone: every peer lists it, with what is on it if anything is; it is no member."""
    here, there = consul_of(cluster.peers[0]), consul_of(cluster.peers[1])

    def nodes():
        return {n["Node"]: n["Address"] for n in there.catalog.nodes()[1]}

    def on(name):
        found = there.catalog.node(name)[1]
        return found and (found["Node"]["Address"], sorted(found["Services"]))

    before = nodes()
    expect("registered", here.catalog.register("cellar", "192.0.2.8"), True)
    wait("listed", lambda: nodes() == {**before, "cellar": "192.0.2.8"}, 10)
    expect("nothing is on it", on("cellar"), ("192.0.2.8", []))
    expect("no member", len(there.agent.members()), 3)
    expect("nobody watches it", there.health.node("cellar")[1], [])
    index = there.catalog.node("cellar")[0]
    waiting = Asked(lambda: there.catalog.node("cellar", index=index, wait="60s"))
    here.agent.service.register("other", "other-1")
    time.sleep(0.5)
    expect("not woken by others", waiting.ended, None)
    expect("with a service", here.catalog.register("cellar", "192.0.2.8", {"Service": "wine", "ID": "w1"}), True)
    waiting.join(10)
    expect("woken", waiting.answer[0] > index, True)
    wait("on it", lambda: on("cellar") == ("192.0.2.8", ["w1"]), 10)
    expect("elsewhere", here.catalog.register("cellar", "192.0.2.9"), True)
    wait("moved", lambda: nodes()["cellar"] == "192.0.2.9", 10)
    says(refused("this is another peer's", lambda: there.catalog.deregister("cellar"), "BadRequest"), "h1")
    expect("the service", here.catalog.deregister("cellar", service_id="w1"), True)
    wait("the node stays", lambda: on("cellar") == ("192.0.2.9", []), 10)
    expect("the node", here.catalog.deregister("cellar"), True)
    wait("gone", lambda: nodes() == before and on("cellar") is None, 10)
    here.agent.service.deregister("other-1")


# ---- prepared queries ----

def asked_of(peer, name, kind="A"):
    done = subprocess.run(["dig", "@" + peer.addr, "-p", "5487", "+short", "+time=2", name, kind], capture_output=True, text=True, check=True)
    return sorted(done.stdout.split())


def register_some(client, name, count, **more):
    for i in range(1, count + 1):
        client.agent.service.register(name, "%s-%d" % (name, i), address="192.0.2.%d" % i, port=8000 + i, **more)


def found_by(client, query):
    answer = client.query.execute(query)
    return answer["Service"], sorted(n["Service"]["ID"] for n in answer["Nodes"]), answer["Failovers"]


def a_prepared_query_finds_at_every_peer(cluster):
    """query.create at one peer; by HTTP and DNS at another: tags, health and meta count, and what it fails over to."""
    here, peer = consul_of(cluster.peers[0]), cluster.peers[1]
    there = consul_of(peer)
    register_some(here, "shop", 3, tags=["v2", "blue"])
    here.agent.service.register("shop", "old", address="192.0.2.9", port=80, tags=["v1"])
    register_some(here, "spare", 1, tags=["v2"])
    body = {"Name": "Sale", "Service": {"Service": "shop", "Tags": ["v2", "!green"], "OnlyPassing": True, "Near": "_agent",
                                        "Failover": {"Datacenters": ["dc2"], "Targets": [{"Service": "gone"}, {"Service": "spare"}]}},
            "DNS": {"TTL": "10s"}}
    made = json.loads(curl("-X", "POST", "-d", json.dumps(body), url(cluster.peers[0], "/v1/query"))[2])["ID"]
    wait("known there", lambda: [q["ID"] for q in there.query.list()] == [made], 10)
    wait("its services, too", lambda: (len(statuses(there, "shop")), len(statuses(there, "spare"))) == (4, 1), 10)
    expect("by its name", found_by(there, "sale"), ("shop", ["shop-1", "shop-2", "shop-3"], 0))
    expect("by its ID", found_by(there, made)[1], ["shop-1", "shop-2", "shop-3"])
    wait("by DNS", lambda: asked_of(peer, "sale.query.kith") == ["192.0.2.1", "192.0.2.2", "192.0.2.3"], 10)
    expect("with ports", [w for w in asked_of(peer, "sale.query.kith", "SRV") if w[:2] == "80"], ["8001", "8002", "8003"])
    expect("as it was written", {k: there.query.get(made)[0]["Service"][k] for k in body["Service"] if k != "Failover"},
           {k: v for k, v in body["Service"].items() if k != "Failover"})
    for i in (1, 2, 3):
        here.agent.service.maintenance("shop-%d" % i, "true")
    wait("the spare one takes over", lambda: found_by(there, "sale") == ("spare", ["spare-1"], 2), 10)
    wait("by DNS, too", lambda: asked_of(peer, "sale.query.kith") == ["192.0.2.1"] and
         asked_of(peer, "sale.query.kith", "SRV")[2:3] == ["8001"], 10)
    again = curl("-X", "POST", "-d", json.dumps(body), url(peer, "/v1/query"))
    expect("a name is one of a kind", (again[0], "Sale" in again[2]), (409, True))
    body["Name"], body["Service"]["Tags"] = "rest", ["v1"]
    expect("changed", put(peer, "/v1/query/" + made, json.dumps(body))[0], 200)
    wait("by its new name alone", lambda: (asked_of(cluster.peers[0], "rest.query.kith"), asked_of(cluster.peers[0], "sale.query.kith")) ==
         (["192.0.2.9"], []), 10)
    expect("deleted", there.query.delete(made), True)
    wait("gone", lambda: here.query.list() == [] and asked_of(peer, "rest.query.kith") == [], 10)
    for name in ("shop-1", "shop-2", "shop-3", "old", "spare-1"):
        here.agent.service.deregister(name)


def a_template_answers_for_many_names(cluster):
    """The template with the longest beginning of a name, with parts of it in the service and the tags."""
    here, peer = consul_of(cluster.peers[0]), cluster.peers[1]
    for name, tag in (("geo", "eu"), ("geo", "us"), ("db", "")):
        here.agent.service.register(name, name + tag, address="192.0.2.%d" % len(name + tag), port=1, tags=[tag] if tag else [])
    service = {"Service": "${match(1)}", "Tags": ["${match(2)}"]}
    templates = [("geo-", "^geo-(.*?)-([^\\-]+?)$", service), ("", "", {"Service": "${name.full}"}), ("geo-x", "", {"Service": "none"})]
    made = []
    for name, expression, about in templates:
        body = {"Name": name, "Service": about, "Template": {"Type": "name_prefix_match", "Regexp": expression}}
        made.append(json.loads(curl("-X", "POST", "-d", json.dumps(body), url(cluster.peers[0], "/v1/query"))[2])["ID"])
    there = consul_of(peer)
    wait("all there", lambda: len(there.query.list()) == 3, 10)
    wait("their services, too", lambda: (len(statuses(there, "geo")), len(statuses(there, "db"))) == (2, 1), 10)
    expect("its parts", found_by(there, "geo-geo-eu"), ("geo", ["geoeu"], 0))
    expect("explained", there.query.explain("geo-geo-us")["Query"]["Service"]["Tags"], ["us"])
    expect("any other", found_by(there, "db"), ("db", ["db"], 0))
    expect("the longest", found_by(there, "geo-x-eu"), ("none", [], 0))
    wait("by DNS", lambda: (asked_of(peer, "geo-geo-eu.query.kith"), asked_of(peer, "db.query.kith")) == (["192.0.2.5"], ["192.0.2.2"]), 10)
    bad = {"Service": {"Service": "a"}, "Template": {"Type": "name_prefix_match", "Regexp": "("}}
    says(curl("-X", "POST", "-d", json.dumps(bad), url(peer, "/v1/query"))[2], "regular expression")
    for query in made:
        there.query.delete(query)
    expect("none", curl(url(peer, "/v1/query/db/execute"))[0], 404)
    for name in ("geoeu", "geous", "db"):
        here.agent.service.deregister(name)


# ---- waiting ----

def watches(peer):
    """Each query that can wait, as (name, what it is about, call); made again for each, since each waits in a thread."""
    def of(get_client):
        return [
            ("health.service", "job", lambda c, **o: c.health.service("job", **o)),
            ("health.checks", "job", lambda c, **o: c.health.checks("job", **o)),
            ("health.node", "job", lambda c, **o: c.health.node("h1", **o)),
            ("health.state", "job", lambda c, **o: c.health.state("critical", **o)),
            ("catalog.service", "job", lambda c, **o: c.catalog.service("job", **o)),
            ("catalog.node", "job", lambda c, **o: c.catalog.node("h1", **o)),
            ("catalog.services", "names", lambda c, **o: c.catalog.services(**o)),
            ("catalog.nodes", None, lambda c, **o: c.catalog.nodes(**o)),
            ("kv.get", "key", lambda c, **o: c.kv.get("w/key", **o)),
            ("kv.get recurse", "key", lambda c, **o: c.kv.get("w/", recurse=True, **o)),
            ("kv.get keys", None, lambda c, **o: c.kv.get("w/", keys=True, **o)),
            ("session.list", "session", lambda c, **o: c.session.list(**o)),
            ("session.node", "session", lambda c, **o: c.session.node("h1", **o)),
            ("event.list", "event", lambda c, **o: c.event.list("woke", **o)),
        ]

    def begin(call):
        index = call(consul_of(peer))[0]
        return Asked(lambda: call(consul_of(peer), index=index, wait="60s"))

    return {name: (about, begin(call)) for name, about, call in of(peer)}


def each_query_wakes_for_its_own_change_alone(cluster):
    """Every blocking query: woken at another peer by what changes its answer, soon, and by nothing else."""
    here, peer = consul_of(cluster.peers[0]), cluster.peers[1]
    there = consul_of(peer)
    from consul import Check
    here.agent.service.register("job", check=Check.ttl("600s"))
    here.kv.put("w/key", "0")
    wait("all there", lambda: statuses(there, "job") and there.kv.get("w/key")[1], 10)
    state = [0]

    def toggle():
        state[0] += 1
        (here.agent.check.ttl_pass if state[0] % 2 else here.agent.check.ttl_fail)("service:job", str(state[0]))

    changes = {
        "job": toggle,
        "names": lambda: here.agent.service.register("name-%d" % time.monotonic_ns()),
        "key": lambda: here.kv.put("w/key", str(time.monotonic_ns())),
        "session": lambda: here.session.create(ttl=600),
        "event": lambda: here.event.fire("woke", str(time.monotonic_ns())),
    }
    also = {"names": {"health.node", "catalog.node"}}  # what is new on h1 is in its node's answers, too
    took = {}
    for _ in range(ROUNDS):
        for about, change in changes.items():
            waiting = watches(peer)
            wanted = {n for n, (a, _) in waiting.items() if a == about} | also.get(about, set())
            time.sleep(0.2)  # a pause, so that this change is a first one; and all of them wait
            began = time.monotonic()
            change()
            for name in wanted:
                waiting[name][1].join(10)
                if waiting[name][1].ended is None:
                    raise Failed("%s does not hear of %s" % (name, about))
                took.setdefault(name, []).append(waiting[name][1].ended - began)
            woken = {n for n, (_, w) in waiting.items() if w.ended is not None}
            expect("woken by %s" % about, sorted(woken), sorted(wanted))
    for name, times in sorted(took.items()):
        print("  %-16s best %.1f ms, median %.1f ms, worst %.1f ms" % (name, min(times) * 1e3, statistics.median(times) * 1e3,
                                                                      max(times) * 1e3))
    slow = [n for n, times in took.items() if min(times) > WOKEN_S or max(times) > LATE_S]
    if slow:
        raise Failed("late: %s" % ", ".join(slow))


# ---- Prometheus ----

def what_prometheus_asks_consul_is_answered(cluster):
    """The questions of Prometheus' consul_sd_configs, as its client of Consul writes them; Debian's build has none of that."""
    peer = cluster.peers[1]
    consul_of(cluster.peers[0]).agent.service.register("scraped", "s-1", address="192.0.2.1", port=9100, tags=["a"])
    wait("it is there", lambda: get(peer, "/v1/health/service/scraped")[0], 10)
    expect("its datacenter", get(peer, "/v1/agent/self")[0]["Config"]["Datacenter"], "kith")
    services, headers = get(peer, "/v1/catalog/services?stale=&wait=120000ms")
    expect("services", services["scraped"], ["a"])
    index = headers["X-Consul-Index"]
    again = Asked(lambda: get(peer, "/v1/catalog/services?dc=kith&index=%s&stale=&wait=120000ms" % index)[0])
    found, headers = get(peer, "/v1/health/service/scraped?dc=kith&stale=&wait=120000ms")
    for part, names in (("Node", ("Node", "Address", "Datacenter", "Meta", "TaggedAddresses")),
                        ("Service", ("ID", "Service", "Tags", "Meta", "Port", "Address"))):
        expect("what it reads", [n for n in names if n not in found[0][part]], [])
    expect("its state", [c["Status"] for c in found[0]["Checks"]], ["passing"])
    expect("nothing new", again.ended, None)
    consul_of(cluster.peers[0]).agent.service.deregister("s-1")
    again.join(10)
    expect("gone", "scraped" in (again.answer or {"scraped": None}), False)
    conf = os.path.join(cluster.folder, "consul_sd.yml")
    with open(conf, "w") as f:
        f.write("scrape_configs: [{job_name: a, consul_sd_configs: [{server: 127.0.0.1:5486}]}]\n")
    told = subprocess.run([program(["prometheus"], "usr/bin/promtool"), "check", "config", conf], capture_output=True, text=True,
                          check=False)
    says(told.stdout + told.stderr, "consul_sd_configs not found")  # when it is found: run Prometheus with it here


# ---- what is not there ----

def what_kith_cannot_offer_is_said(cluster):
    """Each other call of python3-consul has an error with words: ACLs, coordinates, Raft."""
    c = consul_of(cluster.peers[0])
    calls = {
        "ACLDisabled": [c.acl.list, lambda: c.acl.info("x"), lambda: c.acl.create("x"), lambda: c.acl.update("x"),
                        lambda: c.acl.clone("x"), lambda: c.acl.destroy("x")] if hasattr(c.acl, "list") else [],  # Debian 13 lacks these
        "ConsulException": [c.coordinate.datacenters, c.coordinate.nodes, c.operator.raft_config],
    }
    for kind, some in calls.items():
        for call in some:
            if len(refused(kind, call, kind)) < 10:
                raise Failed("%s without words" % kind)
    peer = cluster.peers[0]
    expect("a path that nobody knows", curl(url(peer, "/v1/nothing"))[0], 404)


def the_rest_of_its_calls_work(cluster):
    """agent.members(wan), sessions, datacenters: what no other test calls."""
    c, there = consul_of(cluster.peers[0]), consul_of(cluster.peers[1])
    expect("members", len(c.agent.members(wan=True)), 3)
    expect("datacenters", c.catalog.datacenters(), ["kith"])
    session = c.session.create("s", ttl=60)
    wait("elsewhere", lambda: there.session.info(session)[1], 10)
    expect("renewed", there.session.renew(session)["ID"], session)
    expect("listed", session in [s["ID"] for s in there.session.node("h1")[1]], True)
    expect("destroyed", there.session.destroy(session), True)
    expect("joined", c.agent.join(cluster.peers[1].addr), True)
    expect("nobody is dead", c.agent.force_leave("h9"), False)


def members_are_forgotten_and_leave(cluster):
    """agent.force_leave of one that died, and agent/leave of another: the catalog has neither."""
    here, dead, leaver = cluster.peers[0], cluster.peers[2], cluster.peers[1]
    c = consul_of(here)

    def nodes():
        return sorted(n["Node"] for n in c.catalog.nodes()[1])

    dead.kill()
    wait("it is known to be dead", lambda: {"name": "h3", "state": "dead"} in
         [{k: m[k] for k in ("name", "state")} for m in get(here, "/api/v1/members")[0]], 20)
    expect("listed still", nodes(), ["h1", "h2", "h3"])
    expect("forgotten", c.agent.force_leave("h3"), True)
    wait("not listed", lambda: nodes() == ["h1", "h2"], 10)
    expect("leave", curl("-X", "PUT", url(leaver, "/v1/agent/leave"))[0], 200)
    leaver.wait_end(30)
    wait("alone", lambda: nodes() == ["h1"], 10)


def main():
    with Cluster(3, secure=False) as cluster:
        cluster.start("--insecure")
        cluster.wait_alive(60)
        wait("HTTP", lambda: all(len(get(p, "/api/v1/members")[0]) == 3 for p in cluster.peers), 20)
        return story(*on(
            cluster,
            events_reach_all_who_are_there,
            a_peer_knows_what_it_has_answered,
            what_consul_keeps_of_a_service_is_kept,
            the_agent_has_its_metrics,
            a_check_can_be_registered_by_itself,
            a_service_has_several_checks,
            a_host_has_checks,
            what_is_in_maintenance_is_not_found,
            a_service_elsewhere_is_registered_in_the_catalog,
            a_node_without_a_service_is_in_the_catalog,
            a_prepared_query_finds_at_every_peer,
            a_template_answers_for_many_names,
            each_query_wakes_for_its_own_change_alone,
            what_prometheus_asks_consul_is_answered,
            the_rest_of_its_calls_work,
            what_kith_cannot_offer_is_said,
            members_are_forgotten_and_leave,
        ))


if __name__ == "__main__":
    sys.exit(main())
