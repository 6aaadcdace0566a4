#!/usr/bin/python3
"""Consul's documentation of its HTTP API (1.15) as a table: each endpoint asked of a real peer, and its answer held against it.

A body is told by its members and their types, as the documentation's samples have them.
docs/reference/consul-compatibility.md lists what is omitted, and why.
"""
import base64
import http.client
import json
import os
import re
import sys
import urllib.parse

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
from cluster import Cluster, expect, on, story, wait  # noqa: E402
from web import PORT, curl, get, put, url  # noqa: E402

DC = "dc1"
UUID = re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$")
ANY = object


class Each:
    """An object whose members are all so."""

    def __init__(self, shape):
        self.shape = shape


def differs(shape, value, at="body"):
    """The first place where a value is not as it was told; None: it is."""
    if isinstance(shape, Each):
        found = [differs(shape.shape, v, "%s.%s" % (at, k)) for k, v in value.items()] if isinstance(value, dict) and value else [at]
    elif isinstance(shape, dict):
        if not isinstance(value, dict):
            return "%s is %r" % (at, value)
        found = ["%s has no %s" % (at, k) if k not in value else differs(s, value[k], "%s.%s" % (at, k)) for k, s in shape.items()]
    elif isinstance(shape, list) and len(shape) == 1 and isinstance(value, list) and value:
        found = [differs(shape[0], v, "%s[%d]" % (at, i)) for i, v in enumerate(value)]
    elif isinstance(shape, re.Pattern):
        found = [None if isinstance(value, str) and shape.match(value) else "%s is %r" % (at, value)]
    elif isinstance(shape, type):
        found = [None if isinstance(value, shape) and (shape is not int or not isinstance(value, bool)) else "%s is %r" % (at, value)]
    else:
        found = [None if value == shape else "%s is %r" % (at, value)]
    return next((f for f in found if f), None)


INDEXES = {"CreateIndex": int, "ModifyIndex": int}
NODE = {"ID": UUID, "Node": "h1", "Address": str, "Datacenter": DC, "TaggedAddresses": {"lan": str, "wan": str}, "Meta": {"rack": "7"},
        **INDEXES}
SERVICE = {"ID": "redis1", "Service": "redis", "Tags": ["primary", "v1"], "Address": "127.0.0.1", "Port": 8000,
           "Meta": {"redis_version": "4.0"},
           "TaggedAddresses": {"lan": {"Address": "127.0.0.1", "Port": 8000}, "wan": {"Address": "198.18.0.1", "Port": 80}},
           "Weights": {"Passing": 10, "Warning": 1}, "EnableTagOverride": False, "Datacenter": DC}
CHECK = {"Node": "h1", "CheckID": str, "Name": str, "Status": str, "Notes": str, "Output": str, "ServiceID": str, "ServiceName": str,
         "ServiceTags": list, "Type": str, "Definition": dict, **INDEXES}
OWN_CHECK = {**CHECK, "CheckID": "service:redis1", "ServiceID": "redis1", "ServiceName": "redis", "ServiceTags": ["primary", "v1"]}
ENTRY = {"Node": NODE, "Service": SERVICE, "Checks": [CHECK]}
IN_CATALOG = {"ID": UUID, "Node": "h1", "Address": str, "Datacenter": DC, "TaggedAddresses": {"lan": str, "wan": str},
              "NodeMeta": {"rack": "7"},
              "ServiceAddress": "127.0.0.1", "ServiceEnableTagOverride": False, "ServiceID": "redis1", "ServiceName": "redis",
              "ServicePort": 8000,
              "ServiceMeta": {"redis_version": "4.0"}, "ServiceTaggedAddresses": SERVICE["TaggedAddresses"],
              "ServiceTags": ["primary", "v1"],
              "ServiceWeights": SERVICE["Weights"], **INDEXES}
MEMBER = {"Name": "h1", "Addr": str, "Port": PORT, "Status": 1,
          "Tags": {"role": "consul", "dc": DC, "id": UUID, "vsn": "2", "build": str, "rack": "7"},
          **{which + part: int for which in ("Protocol", "Delegate") for part in ("Min", "Max", "Cur")}}
KEY = {"CreateIndex": int, "ModifyIndex": int, "LockIndex": int, "Key": "app/zip", "Flags": 42, "Value": base64.b64encode(b"test").decode()}
SESSION = {"ID": UUID, "Name": "my-lock", "Node": "h1", "LockDelay": 15 * 10**9, "Behavior": "release", "TTL": "30s",
           "NodeChecks": ["serfHealth"],
           "ServiceChecks": [], **INDEXES}
EVENT = {"ID": UUID, "Name": "deploy", "Payload": ANY, "NodeFilter": "", "ServiceFilter": "", "TagFilter": "", "Version": 1, "LTime": int}
FAILOVER = {"Datacenters": ["dc2"], "NearestN": 3}
QUERY = {"ID": UUID, "Name": "my-query", "DNS": {"TTL": "10s"},
         "Service": {"Service": "redis", "Tags": ["primary"], "OnlyPassing": False, "Near": "_agent", "Failover": FAILOVER}}
METRIC = {"Name": str, "Labels": dict}

REDIS = {**{k: SERVICE[k] for k in ("ID", "Tags", "Address", "Port", "Meta", "TaggedAddresses", "Weights", "EnableTagOverride")},
         "Name": "redis", "Namespace": "default", "Check": {"DeregisterCriticalServiceAfter": "90m", "TTL": "15m", "Status": "passing"}}
OUTSIDE = {"Datacenter": DC, "ID": "40e4a748-2192-161a-0510-9bf59fe950b5", "Node": "attic", "Address": "192.0.2.10",
           "TaggedAddresses": {"lan": "192.0.2.10", "wan": "198.51.100.10"}, "NodeMeta": {"somekey": "somevalue"},
           "Service": {"ID": "printer1", "Service": "printer", "Tags": ["laser"], "Address": "192.0.2.10", "Port": 631,
                       "Namespace": "default"},
           "Check": {"Node": "attic", "CheckID": "service:printer1", "Name": "Ink", "Notes": "", "Status": "passing",
                     "ServiceID": "printer1"},
           "SkipNodeUpdate": False}
ASKED_QUERY = {"Name": "my-query", "Service": {"Service": "redis", "Tags": ["primary"], "Near": "_agent",
                                               "Failover": {"NearestN": 3, "Datacenters": ["dc2"]}}, "DNS": {"TTL": "10s"}}
SAVED = {}  # by name: IDs that answers had, for later requests
BLOCKS = "X-Consul-Index, KnownLeader and LastContact"  # the documentation's "Blocking Queries: YES"

# What is asked; the body that is sent; status; body of the answer; whether it can be waited for, or the name its ID is kept by.
AGENT = [
    ("PUT /v1/agent/service/register?replace-existing-checks=true", REDIS, 200, ""),
    ("GET /v1/agent/members", None, 200, [MEMBER]),
    ("GET /v1/agent/self", None, 200, {
        "Config": {"Datacenter": DC, "PrimaryDatacenter": DC, "NodeName": "h1", "NodeID": UUID, "Server": True, "Revision": str,
                   "Version": str},
        "Member": MEMBER, "Meta": {"rack": "7"},
        "Stats": {"build": Each(str), "consul": Each(str), "runtime": Each(str), "serf_lan": Each(str)}}),
    ("GET /v1/agent/version", None, 200, {"SHA": str, "BuildDate": str, "HumanVersion": str, "FIPS": str}),
    ("GET /v1/agent/host", None, 200,
     {"Memory": {"total": int, "available": int, "used": int, "usedPercent": int, "free": int}, "CPU": list,
      "Host": {"hostname": str, "uptime": int, "bootTime": int, "os": "linux", "kernelVersion": str},
      "Disk": {"path": "/", "total": int, "free": int, "used": int}, "CollectionTime": int,
      "Errors": None}),
    ("GET /v1/agent/metrics", None, 200,
     {"Timestamp": str, "Gauges": [{**METRIC, "Value": ANY}], "Points": [], "Counters": [{**METRIC, "Count": int}],
      "Samples": [{**METRIC, "Count": int}]}),
    ("PUT /v1/agent/reload", None, 200, ""),
    ("PUT /v1/agent/maintenance?enable=true&reason=For+API+docs", None, 200, ""),
    ("GET /v1/agent/checks?filter=CheckID==_node_maintenance", None, 200, Each({**CHECK, "Notes": str, "Status": "critical"})),
    ("PUT /v1/agent/maintenance?enable=false", None, 200, ""),
    ("PUT /v1/agent/maintenance", None, 400, ANY),
    ("PUT /v1/agent/join/127.0.0.1", None, 200, ""),
    ("PUT /v1/agent/force-leave/nobody", None, 404, ANY),
    ("GET /v1/agent/services", None, 200, Each(SERVICE)),
    ("GET /v1/agent/services?filter=Service==none", None, 200, {}),
    ("GET /v1/agent/service/redis1", None, 200, SERVICE),
    ("GET /v1/agent/service/none", None, 404, ANY),
    ("GET /v1/agent/health/service/name/redis", None, 200, [{"AggregatedStatus": "passing", "Service": SERVICE, "Checks": [OWN_CHECK]}]),
    ("GET /v1/agent/health/service/id/redis1", None, 200, {"AggregatedStatus": "passing", "Service": SERVICE, "Checks": [OWN_CHECK]}),
    ("GET /v1/agent/health/service/id/redis1?format=text", None, 200, "passing"),
    ("GET /v1/agent/health/service/id/none", None, 404, ANY),
    ("PUT /v1/agent/service/maintenance/redis1?enable=true&reason=For+the+docs", None, 200, ""),
    ("GET /v1/agent/health/service/name/redis?format=text", None, 503, "critical"),
    ("PUT /v1/agent/service/maintenance/redis1?enable=false", None, 200, ""),
    ("GET /v1/agent/checks", None, 200, Each(CHECK)),
    ("PUT /v1/agent/check/register",
     {"ID": "mem", "Name": "Memory utilization", "Notes": "Ensure we do not oversubscribe memory", "TTL": "15s",
      "DeregisterCriticalServiceAfter": "90m", "ServiceID": "redis1"}, 200, ""),
    ("PUT /v1/agent/check/warn/mem?note=half", None, 200, ""),
    ("GET /v1/agent/health/service/id/redis1", None, 429, {"AggregatedStatus": "warning"}),
    ("PUT /v1/agent/check/fail/mem", None, 200, ""),
    ("PUT /v1/agent/check/update/mem", {"Status": "passing", "Output": "curl reported a failure"}, 200, ""),
    ("PUT /v1/agent/check/pass/mem", None, 200, ""),
    ("PUT /v1/agent/check/pass/none", None, 404, ANY),
    ("PUT /v1/agent/check/deregister/mem", None, 200, ""),
    ("PUT /v1/agent/token/default", {"Token": "adf4238a-882b-9ddc-4a9d-5b6758e4159e"}, 401, re.compile("ACL support disabled")),
]
CATALOG = [
    ("PUT /v1/catalog/register", OUTSIDE, 200, True),
    ("GET /v1/catalog/datacenters", None, 200, [DC]),
    ("GET /v1/catalog/nodes?node-meta=rack:7", None, 200, [NODE], BLOCKS),
    ("GET /v1/catalog/nodes?filter=Meta.somekey==somevalue", None, 200, [{**NODE, "Node": "attic", "Meta": OUTSIDE["NodeMeta"]}], BLOCKS),
    ("GET /v1/catalog/services", None, 200, {"consul": [], "redis": ["primary", "v1"], "printer": ["laser"]}, BLOCKS),
    ("GET /v1/catalog/services?ns=default&filter=ServiceTags+contains+laser", None, 200, {"printer": ["laser"]}, BLOCKS),
    ("GET /v1/catalog/service/redis?tag=v1&near=_agent", None, 200, [IN_CATALOG], BLOCKS),
    ("GET /v1/catalog/service/redis?filter=ServiceTaggedAddresses.wan.Port==80", None, 200, [IN_CATALOG], BLOCKS),
    ("GET /v1/catalog/service/none", None, 200, [], BLOCKS),
    ("GET /v1/catalog/connect/redis", None, 200, [], BLOCKS),
    ("GET /v1/catalog/node/h1", None, 200, {"Node": NODE, "Services": Each(SERVICE)}, BLOCKS),
    ("GET /v1/catalog/node/h1?filter=Service==none", None, 200, {"Node": NODE, "Services": {}}, BLOCKS),
    ("GET /v1/catalog/node/none", None, 200, None, BLOCKS),
    ("GET /v1/catalog/node-services/h1", None, 200, {"Node": NODE, "Services": [SERVICE]}, BLOCKS),
    ("GET /v1/catalog/gateway-services/none", None, 200, [], BLOCKS),
    ("PUT /v1/catalog/deregister", {"Datacenter": DC, "Node": "attic", "ServiceID": "printer1", "Namespace": "default"}, 200, True),
    ("PUT /v1/catalog/deregister", {"Datacenter": DC, "Node": "attic"}, 200, True),
]
HEALTH = [
    ("GET /v1/health/node/h1", None, 200, [CHECK], BLOCKS),
    ("GET /v1/health/node/h1?filter=ServiceName==redis", None, 200, [OWN_CHECK], BLOCKS),
    ("GET /v1/health/checks/redis?near=_agent&node-meta=rack:7", None, 200, [OWN_CHECK], BLOCKS),
    ("GET /v1/health/service/redis?passing&stale", None, 200, [ENTRY], BLOCKS),
    ("GET /v1/health/service/redis?consistent&filter=Checks+is+not+empty+and+Node.Meta.rack==7", None, 200, [ENTRY], BLOCKS),
    ("GET /v1/health/service/consul", None, 200, [{"Node": NODE, "Service": {"Service": "consul"}, "Checks": [CHECK]}], BLOCKS),
    ("GET /v1/health/connect/redis", None, 200, [], BLOCKS),
    ("GET /v1/health/ingress/redis", None, 200, [], BLOCKS),
    ("GET /v1/health/state/any", None, 200, [CHECK], BLOCKS),
    ("GET /v1/health/state/critical", None, 200, [], BLOCKS),
    ("GET /v1/health/state/well", None, 400, ANY),
]
KEYS = [
    ("PUT /v1/session/create",
     {"LockDelay": "15s", "Name": "my-lock", "Node": "h1", "NodeChecks": ["serfHealth"], "Behavior": "release", "TTL": "30s"}, 200,
     {"ID": UUID}, "session"),
    ("GET /v1/session/info/{session}", None, 200, [SESSION], BLOCKS),
    ("GET /v1/session/node/h1", None, 200, [SESSION], BLOCKS),
    ("GET /v1/session/list", None, 200, [SESSION], BLOCKS),
    ("PUT /v1/session/renew/{session}", None, 200, [SESSION]),
    ("PUT /v1/kv/app/zip?flags=42&acquire={session}", "test", 200, True),
    ("GET /v1/kv/app/zip", None, 200, [{**KEY, "Session": UUID, "LockIndex": 1}], BLOCKS),
    ("PUT /v1/kv/app/zip?flags=42&release={session}", "test", 200, True),
    ("GET /v1/kv/app/zip?raw", None, 200, "test", BLOCKS),
    ("GET /v1/kv/app?recurse&consistent", None, 200, [KEY], BLOCKS),
    ("GET /v1/kv/?keys&separator=/", None, 200, ["app/"], BLOCKS),
    ("GET /v1/kv/app/none", None, 404, ANY, BLOCKS),
    ("PUT /v1/kv/app/zip?cas=1", "other", 200, False),
    ("PUT /v1/txn", [{"KV": {"Verb": "set", "Key": "app/zip", "Value": KEY["Value"], "Flags": 42}}], 200,
     {"Results": [{"KV": {**KEY, "Value": None}}], "Errors": None}),
    ("PUT /v1/txn", [{"KV": {"Verb": "get", "Key": "none"}}], 409, {"Results": [], "Errors": [{"OpIndex": 0, "What": str}]}),
    ("DELETE /v1/kv/app/zip?cas=1", None, 200, False),
    ("DELETE /v1/kv/app?recurse", None, 200, True),
    ("PUT /v1/session/destroy/{session}", None, 200, True),
]
REST = [
    ("PUT /v1/event/fire/deploy", "1609030", 200, {**EVENT, "Payload": "MTYwOTAzMA=="}),
    ("GET /v1/event/list", None, 200, [EVENT], BLOCKS),
    ("POST /v1/query", ASKED_QUERY, 200, {"ID": UUID}, "query"),
    ("GET /v1/query", None, 200, [QUERY]),
    ("GET /v1/query/{query}", None, 200, [QUERY]),
    ("PUT /v1/query/{query}", ASKED_QUERY, 200, ""),
    ("GET /v1/query/my-query/execute?near=_agent", None, 200,
     {"Service": "redis", "Nodes": [ENTRY], "DNS": {"TTL": "10s"}, "Datacenter": DC, "Failovers": 0}),
    ("GET /v1/query/my-query/explain", None, 200, {"Query": QUERY}),
    ("DELETE /v1/query/{query}", None, 200, ""),
    ("GET /v1/query/{query}", None, 404, ANY),
    ("GET /v1/status/leader", None, 200, re.compile(r"127\.0\.0\.1:\d+$")),
    ("GET /v1/status/peers", None, 200, [re.compile(r"127\.0\.0\.1:\d+$")]),
    ("PUT /v1/agent/service/deregister/redis1", None, 200, ""),
]
ABSENT = ["agent/connect/authorize", "agent/connect/ca/roots", "agent/connect/ca/leaf/web", "config", "config/service-defaults/web",
          "connect/ca/roots",
          "connect/intentions", "coordinate/datacenters", "coordinate/nodes", "coordinate/node/h1", "discovery-chain/web",
          "exported-services",
          "internal/ui/services", "operator/autopilot/health", "operator/keyring", "operator/raft/configuration", "operator/usage",
          "peering/x", "peerings",
          "snapshot"]


def ask(peer, method, path, body):
    """Status, headers by lower-case name, and the body: of JSON its value."""
    connection = http.client.HTTPConnection(peer.addr, PORT, timeout=20)
    connection.request(method, path, body if body is None or isinstance(body, str) else json.dumps(body))
    answer = connection.getresponse()
    headers = {name.lower(): value for name, value in answer.getheaders()}
    text = answer.read().decode()
    connection.close()
    return answer.status, headers, json.loads(text) if headers["content-type"] == "application/json" else text


def largest_index(value):
    """Of all ModifyIndex in a body."""
    inside = value.values() if isinstance(value, dict) else value if isinstance(value, list) else []
    return max([value.get("ModifyIndex", 0) if isinstance(value, dict) else 0, *map(largest_index, inside)])


def hold(peer, row):
    """A row of the table against the peer's answer; what differs, or None."""
    what, body, status, shape, *more = row
    method, path = what.format(**SAVED).split(" ", 1)
    found, headers, value = ask(peer, method, path, body)
    wrong = "status %d: %r" % (found, value) if found != status else differs(shape, value)
    if not wrong and more == [BLOCKS]:
        missing = [h for h in ("x-consul-index", "x-consul-knownleader", "x-consul-lastcontact") if h not in headers]
        wrong = "no %s" % missing if missing else None
        if not wrong and largest_index(value) > int(headers["x-consul-index"]):
            wrong = "ModifyIndex above X-Consul-Index"
    elif not wrong and more:
        SAVED[more[0]] = value["ID"]
    return "%s: %s" % (what, wrong) if wrong else None


def told(table):
    """A test that holds a table against the peer."""
    def run(cluster):
        expect("as documented", [w for w in (hold(cluster.peers[0], row) for row in table) if w], [])
    return run


def named(name, table):
    run = told(table)
    run.__doc__ = "Consul's %s: %d requests are answered as its documentation says." % (name, len(table))
    return run


def what_is_absent_says_why(cluster):
    """What Kith has no such thing for is refused with its reason, and never taken."""
    for path in ABSENT:
        status, _, text = ask(cluster.peers[0], "GET", "/v1/" + path, None)
        expect(path, (status, len(text) > 20), (501, True))
    expect("ACLs", ask(cluster.peers[0], "GET", "/v1/acl/auth-methods", None)[0], 401)
    expect("another datacenter", ask(cluster.peers[0], "GET", "/v1/catalog/nodes?dc=mars", None)[::2], (500, "No path to datacenter"))


def a_tag_may_be_long(cluster):
    """Tags as load balancers have them, of hundreds of bytes, stay in their places, are listed and can be asked for."""
    peer = cluster.peers[0]
    rule = "traefik.http.routers.shop.rule=" + " || ".join("Host(`shop%d.example`)" % i for i in range(20))
    tags = ["traefik.enable=true", rule, "b", rule + "x"]
    expect("registered", ask(peer, "PUT", "/v1/agent/service/register", {"Name": "shop", "Port": 80, "Tags": tags, "Meta": {"a": "b"}})[0],
           200)
    wait("there", lambda: ask(peer, "GET", "/v1/catalog/services", None)[2].get("shop") == sorted(tags), 10)
    service = ask(peer, "GET", "/v1/health/service/shop?tag=" + urllib.parse.quote(rule), None)[2][0]["Service"]
    expect("in order", (service["Tags"], service["Meta"]), (tags, {"a": "b"}))
    expect("filtered",
           len(ask(peer, "GET", "/v1/catalog/service/shop?filter=" + urllib.parse.quote('"%s" in ServiceTags' % rule), None)[2]), 1)
    expect("too long", ask(peer, "PUT", "/v1/agent/service/register", {"Name": "shop", "Tags": ["x" * 4097]})[0], 400)
    expect("too much", ask(peer, "PUT", "/v1/agent/service/register", {"Name": "shop", "Tags": ["x" * 4096] * 64, "Meta": {}})[0], 400)
    expect("ended", ask(peer, "PUT", "/v1/agent/service/deregister/shop", None)[0], 200)


def expressions_that_explode_are_refused(cluster):
    """A regular expression that would run for years is given up at once, in filters and in prepared queries."""
    peer, text = cluster.peers[0], "a" * 60 + "!"
    expect("registered", ask(peer, "PUT", "/v1/agent/service/register", {"Name": text, "Meta": {"text": text}})[0], 200)
    filters = (("agent/services", "Meta.text"), ("catalog/services", "ServiceName"), ("health/service/" + text, "Service.Meta.text"))
    for path, selector in filters:
        wanted = urllib.parse.quote('%s matches "^(a+)+$"' % selector)
        status, _, why = ask(peer, "GET", "/v1/%s?filter=%s" % (path, wanted), None)
        expect(path, (status, "takes too long" in why), (400, True))
    body = {"Name": "a", "Service": {"Service": "x${match(1)}"}, "Template": {"Type": "name_prefix_match", "Regexp": "^(a+)+$"}}
    made = ask(peer, "POST", "/v1/query", body)[2]["ID"]
    expect("finds nothing", ask(peer, "GET", "/v1/query/%s/execute" % text, None)[2]["Nodes"], [])
    expect("deleted", ask(peer, "DELETE", "/v1/query/" + made, None)[0], 200)
    expect("ended", ask(peer, "PUT", "/v1/agent/service/deregister/" + text, None)[0], 200)


def answers_can_be_read_by_people(cluster):
    """`pretty` breaks the lines of an answer."""
    plain, pretty = (curl(url(cluster.peers[0], "/v1/catalog/nodes" + more))[2] for more in ("", "?pretty"))
    expect("the same", json.loads(plain), json.loads(pretty))
    expect("in lines", (len(plain.splitlines()), len(pretty.splitlines()) > 10), (1, True))


def the_log_can_be_followed(cluster):
    """agent/monitor: what happens from now on, a line each, as text or as JSON; an unknown level is refused."""
    peer = cluster.peers[0]
    expect("level", ask(peer, "GET", "/v1/agent/monitor?loglevel=loud", None)[0], 400)
    streams = []
    for path in ("/v1/agent/monitor", "/v1/agent/monitor?logjson", "/api/v1/changes?events"):
        connection = http.client.HTTPConnection(peer.addr, PORT, timeout=20)
        connection.request("GET", path)
        streams.append(connection.getresponse())
    expect("begun", [(s.status, s.getheader("content-type")) for s in streams[:2]], 2 * [(200, "text/plain; charset=utf-8")])
    while streams[2].readline() != b"event: begin\n":  # from here on all three hear what happens
        pass
    lapses = {"Name": "lapses", "Check": {"TTL": "1s", "Status": "passing"}}
    expect("registered", put(peer, "/v1/agent/service/register", json.dumps(lapses))[0], 200)
    line, item = (stream.readline().decode() for stream in streams[:2])
    expect("a line", differs(re.compile(r"\d{4}-\d\d-\d\dT[\d:.]+Z \[INFO\]  registration-lapsed: "), line), None)
    expect("as JSON", differs({"@level": "info", "@message": str, "@module": str, "@timestamp": str}, json.loads(item)), None)


def maintenance_is_a_check_of_the_node(cluster):
    """It is in the very next response, as a check that belongs to no service."""
    peer = cluster.peers[0]

    def marks(path):
        body = ask(peer, "GET", "/v1/" + path, None)[2]
        checks = body.values() if isinstance(body, dict) else [c for item in body for c in item.get("Checks", [item])]
        return [(c["Status"], c["Notes"]) for c in checks if c["CheckID"] == "_node_maintenance" and not c["ServiceID"]]

    for name in "one", "two":
        expect("registered", ask(peer, "PUT", "/v1/agent/service/register", {"Name": name, "Port": 80})[0], 200)
        for enable, wanted in 5 * [("true&reason=disk", [("critical", "disk")]), ("false", [])]:
            expect("switched", ask(peer, "PUT", "/v1/agent/maintenance?enable=" + enable, None)[0], 200)
            for path in "agent/checks", "health/node/h1", "health/state/critical", "health/service/" + name:
                expect(path, marks(path), wanted)


def a_joined_host_is_a_member_at_once():
    """agent/join responds when the member is there."""
    with Cluster(2, secure=False) as cluster:
        cluster.seeds = list
        first, second = cluster.start("--insecure").peers
        for peer in cluster.peers:
            wait("HTTP", lambda peer=peer: get(peer, "/v1/agent/members")[0], 20)
        expect("alone", len(ask(second, "GET", "/v1/agent/members", None)[2]), 1)
        expect("joined", ask(second, "PUT", "/v1/agent/join/" + first.addr, None)[0], 200)
        expect("members", sorted(m["Name"] for m in ask(second, "GET", "/v1/agent/members", None)[2]), ["h1", "h2"])


def main():
    with Cluster(1, net="127.0.0", secure=False) as cluster:
        cluster.start("--insecure", "--datacenter", DC, "--tag", "rack=7")
        wait("HTTP", lambda: get(cluster.peers[0], "/v1/agent/members")[0], 20)
        return story(*on(cluster, named("agent", AGENT), named("catalog", CATALOG), named("health", HEALTH),
                         named("keys and sessions", KEYS),
                         named("events, queries and status", REST), what_is_absent_says_why, a_tag_may_be_long,
                         expressions_that_explode_are_refused,
                         answers_can_be_read_by_people,
                         the_log_can_be_followed, maintenance_is_a_check_of_the_node), a_joined_host_is_a_member_at_once)


if __name__ == "__main__":
    sys.exit(main())
