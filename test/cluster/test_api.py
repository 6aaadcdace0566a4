#!/usr/bin/python3
"""Kith's own HTTP API beside the command line: the same verbs, the same answers; and what HTTP has beside them."""
import concurrent.futures
import functools
import itertools
import json
import os
import re
import signal
import socket
import subprocess
import sys
import time
import urllib.error
import urllib.request

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
from cluster import Cluster, Failed, Skipped, expect, on, story, wait  # noqa: E402
from web import PORT, get as get_json, metric, put  # noqa: E402
from websocket import CLOSE, PING, PONG, TEXT, WebSocket  # noqa: E402

try:
    import jsonschema
    import yaml
except ImportError:
    jsonschema = None  # answers are not held against the document then

DOCUMENT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../docs/openapi.yaml")
API = "/api/v1"
UNTIL_S = 30  # until a stream tells what it is to tell
WEB = """
service: web
count: 3
ports: {http: auto}
run: {exec: [/bin/sh, -c, "echo started; exec sleep 1000"]}
tags: [v1]
meta: {version: "7"}
---
service: db
run: {exec: [/bin/sleep, "1000"]}
check: {exec: [/bin/true]}
wants: [web]
"""
MOVING = {"rtt_ms", "rtt_estimate_ms", "load", "uptime_ms", "counters", "topics", "load_age_ms", "latency_ms"}


class Document:
    """docs/openapi.yaml: what each answer is held against, and what was asked at all."""

    def __init__(self):
        self.asked = set()
        if jsonschema:
            with open(DOCUMENT, encoding="utf-8") as f:
                self.says = yaml.safe_load(f)
            self.resolver = jsonschema.RefResolver("", self.says)

    def operation(self, method, path):
        """Its name and what is said of it; the path with the fewest parameters that fits."""
        found = [p for p, item in self.says["paths"].items() if method.lower() in item and
                 re.fullmatch(re.sub(r"\{topic\}", ".+", re.sub(r"\{(?!topic)\w+\}", "[^/]+", p)), path.split("?")[0])]
        if not found:
            raise Failed("%s: says nothing of %s %s" % (DOCUMENT, method, path))
        best = min(found, key=lambda p: p.count("{"))
        return "%s %s" % (method, best), self.says["paths"][best][method.lower()]

    def check(self, method, path, status, headers, body):
        """Holds one answer against the document."""
        if not jsonschema:
            return
        name, operation = self.operation(method, path)
        self.asked.add(name)
        answer = operation["responses"].get(str(status)) or operation["responses"]["default"]
        if "$ref" in answer:
            answer = self.resolver.resolve(answer["$ref"])[1]
        for header in answer.get("headers", {}):
            if header not in headers:
                raise Failed("%s: no header %s" % (name, header))
        if "content" not in answer:
            return expect("%s: a body" % name, body, "")
        media = answer["content"].get(headers.get_content_type())
        if not media:
            raise Failed("%s: an answer of type %s" % (name, headers.get_content_type()))
        if headers.get_content_type() != "application/json" or "fields=" in path:
            return None
        try:
            jsonschema.Draft202012Validator(media["schema"], resolver=self.resolver).validate(body)
        except jsonschema.ValidationError as e:
            raise Failed("%s %d: %s at %s" % (name, status, e.message, list(e.absolute_path))) from e
        return None

    def check_schema(self, name, value):
        if jsonschema:
            jsonschema.Draft202012Validator({"$ref": "#/components/schemas/" + name}, resolver=self.resolver).validate(value)

    def unasked(self):
        """What nobody has tried."""
        return {"%s %s" % (m.upper(), p) for p, item in self.says["paths"].items() for m in item if m != "parameters"} - self.asked


document = Document()


class Stream:
    """Server-sent events of one request."""

    def __init__(self, peer, path, last=None):
        request = urllib.request.Request("http://%s:%d%s%s" % (peer.addr, PORT, API, path), headers={"Last-Event-ID": last} if last else {})
        self.answer = urllib.request.urlopen(request, timeout=20)
        self.last = last
        self.schema = "StreamData"
        document.check("GET", path, self.answer.status, self.answer.headers, "")

    def next(self):
        """Name and data of the next event; None: it has ended."""
        event = {}
        while True:
            try:
                line = self.answer.readline().decode()
            except OSError as e:
                raise Failed("no event: %s" % e) from e
            if not line:
                return None
            if line == ":\n":
                raise Failed("nothing but a comment came")
            if line == "\n" and event:
                break
            if ": " in line:
                name, _, value = line.rstrip("\n").partition(": ")
                event[name] = value
        self.last = event.get("id", self.last)
        data = json.loads(event["data"])
        document.check_schema(self.schema, data)
        return event["event"], data

    def until(self, name, good=lambda data: True):
        end = time.monotonic() + UNTIL_S
        while True:
            if time.monotonic() > end:
                raise Failed("no %s in %d s" % (name, UNTIL_S))
            event = self.next()
            if not event:
                raise Failed("the stream ended before %s" % name)
            if event[0] == name and good(event[1]):
                return event[1]


class Socket(WebSocket):
    """A stream by WebSocket; its messages are as docs/openapi.yaml says."""

    def __init__(self, peer, path, *headers, schema="StreamData"):
        self.schema = schema
        super().__init__(socket.create_connection((peer.addr, PORT), 20), API + path, *headers)

    def next(self):
        """Name and data of the next message; the code and reason of the close."""
        opcode, payload = self.frame()
        if opcode == CLOSE:
            return int.from_bytes(payload[:2], "big"), payload[2:].decode()
        message = json.loads(payload)
        document.check_schema(self.schema, message["data"])
        return message["event"], message["data"]

    def until(self, name, good=lambda data: True):
        end = time.monotonic() + UNTIL_S
        while True:
            if time.monotonic() > end:
                raise Failed("no %s in %d s" % (name, UNTIL_S))
            event, data = self.next()
            if event == name and good(data):
                return data


def call(peer, method, path, body=None, headers=None):
    """Status, headers and body (as JSON where it is some) of one request; as docs/openapi.yaml says."""
    status, answered, value = ask(peer, method, path, body, headers)
    document.check(method, path, status, answered, value)
    return status, answered, value


def ask(peer, method, path, body, headers):
    data = body.encode() if isinstance(body, str) else json.dumps(body).encode() if body is not None else None
    request = urllib.request.Request("http://%s:%d%s%s" % (peer.addr, PORT, API, path), data, headers or {}, method=method)
    try:
        with urllib.request.urlopen(request, timeout=60) as answer:
            return answer.status, answer.headers, read(answer)
    except urllib.error.HTTPError as e:
        return e.code, e.headers, read(e)
    except OSError as e:
        raise Failed("%s %s: %s" % (method, path, e)) from e


def read(answer):
    text = answer.read()
    return json.loads(text) if text and answer.headers.get_content_type() == "application/json" else text.decode()


def get(peer, path, **headers):
    status, _, body = call(peer, "GET", path, headers=headers)
    if status != 200:
        raise Failed("GET %s: %d %s" % (path, status, body))
    return body


def still(value):
    """Without what is another at each moment."""
    if isinstance(value, list):
        return [still(v) for v in value]
    if isinstance(value, dict):
        return {k: still(v) for k, v in value.items() if k not in MOVING}
    return value


def by_name(items):
    return {i["name"]: i for i in items}


# ---- the same as kith ----

def a_service_file_is_applied_by_put(cluster):
    """PUT of a service file starts it; its ULID given again does nothing more; errors have lines."""
    peer = cluster.peers[0]
    ulid = "01ARZ3NDEKTSV4RRFFQ69G5FAV"
    status, _, answer = call(peer, "POST", "/validate", WEB)
    expect("validated", (status, answer), (200, {"services": ["web", "db"]}))
    for _ in range(2):
        status, _, answer = call(peer, "PUT", "/services?ack=majority&id=" + ulid, WEB)
        expect("applied", (status, answer["command"]), (202, ulid))
    expect("once", [c["id"] for c in get(peer, "/commands") if c["kind"] == "apply"], [ulid])
    cluster.wait_healthy(60)
    status, _, answer = call(peer, "PUT", "/services", "service: x\nrun: 3\n")
    expect("refused", status, 400)
    if "body:2:" not in answer["error"]["text"]:
        raise Failed("no line: %s" % answer)


def same(what, ask, ask_other):
    """The cluster may change between two questions: then both are asked again."""
    for _ in range(5):
        if ask() == ask_other():
            return
    expect(what, ask(), ask_other())


def same_fields(what, ask, ask_fewer):
    """As `same`; the first may have more fields."""
    def those():
        fewer = ask_fewer()
        return {key: ask().get(key) for key in fewer}
    same(what, those, ask_fewer)


def reads_are_what_kith_prints(cluster):
    """Each verb that looks has the same answer over HTTP as `kith -o json`, on another peer."""
    peer = cluster.peers[1]
    first = peer.ask("instances")[0]
    command = peer.ask("commands")[0]["id"]

    def listed():
        return next(i for i in peer.ask("instances") if i["id"] == first["id"])

    for path, verb in (("/info", ["info"]), ("/instances", ["instances"]), ("/instances?service=web&all", ["instances", "web", "--all"]),
                       ("/instances/" + first["id"], None), ("/graph", ["graph"]), ("/graph/versions", ["graph", "versions"]),
                       ("/placement/advice", ["advise", "--placement"]),
                       ("/graph/diff?from=0", ["graph", "diff", "0"]), ("/impact/web", ["impact", "web"]), ("/health?of=web", ["health", "web"]),
                       ("/commands", ["commands"]), ("/commands/" + command, ["commands", command]),
                       ("/why/" + first["id"], ["why", first["id"]]), ("/conflicts", ["conflicts"]),
                       ("/why-not/web/h1", ["why-not", "web", "h1"]), ("/what-if", ["exposure"]),
                       ("/what-if?lose=h1&lose=h2", ["what-if", "--lose", "h1", "h2"])):
        same(path, lambda p=path: still(get(peer, p)), lambda v=verb: still(peer.ask(*v) if v else listed()))
    status, _, answer = call(peer, "POST", "/what-if", "service: more\nrun: {exec: [/bin/true]}\n")
    expect("what if a file was applied", (status, any("more/0" in line for line in answer["lines"])), (200, True))
    expect("what if a wrong one was", call(peer, "POST", "/what-if", "service: 3\n")[0], 400)
    expect("scores", [get(peer, "/health" + of)["kind"] for of in ("", "?of=h1", "?of=" + first["id"])], ["cluster", "host", "instance"])
    same("graph as DOT", lambda: get(peer, "/graph?dot"), lambda: peer.kith("graph", "--dot"))
    for name in by_name(peer.ask("services")):
        same_fields("service", lambda n=name: by_name(get(peer, "/services"))[n], lambda n=name: by_name(peer.ask("services"))[n])
        same_fields("one service", lambda n=name: get(peer, "/services/" + n), lambda n=name: peer.ask("service", n))
    for name in by_name(peer.ask("members")):  # in the list an address is without its port, as it always was
        same_fields("member", lambda n=name: {**by_name(still(peer.ask("members")))[n], "addr": "an address"},
                    lambda n=name: {**by_name(still(get(peer, "/members")))[n], "addr": "an address"})
    same("one member", lambda: still(get(peer, "/members/h3")), lambda: by_name(still(peer.ask("members")))["h3"])
    expect("not found", call(peer, "GET", "/members/h9")[0], 404)
    expect("round trips", sorted(r["to_name"] for r in get(peer, "/members/h2/rtt")), ["h1", "h3"])
    same("endpoints", lambda: sorted(e["instance"] for e in get(peer, "/services/web/endpoints?passing")),
         lambda: sorted(e["instance"] for e in peer.ask("endpoints", "web")))
    if get(peer, "/metrics").keys() != peer.ask("info")["counters"].keys():
        raise Failed("the counters are others")
    events = [e["what"] for e in get(peer, "/events")]
    expect("the first events", [e["what"] for e in get(peer, "/events?limit=3")], events[:3])  # pages begin there
    same("the newest events", lambda: [e["what"] for e in peer.ask("events", "--limit", "3")],
         lambda: [e["what"] for e in get(peer, "/events")][-3:])


def the_mesh_is_told(cluster):
    """A service tells what the mesh of the asked host makes of it."""
    peer = cluster.peers[1]
    call(peer, "PUT", "/services", "service: meshed\nrun: {exec: [/bin/sleep, '1000']}\nports: {http: auto}\nmesh: http\n")
    expect("how it does in the mesh", get(peer, "/services/meshed")["mesh"]["service"], "meshed")
    call(peer, "DELETE", "/services/meshed")


def logs_come_from_wherever_they_are(cluster):
    """Any peer shows what an instance on another host printed."""
    for instance in cluster.peers[0].ask("instances", "web"):
        log = get(cluster.peers[0], "/instances/%s/logs" % instance["id"])
        expect("its log", (log["instance"], log["text"]), (instance["id"], "started\n"))
        expect("raw", get(cluster.peers[2], "/instances/%s/logs?raw&tail=3" % instance["id"]), "ed\n")
    stored = get(cluster.peers[1], "/services/web/logs")["logs"]
    expect("stored", {log["instance"] for log in stored if log["running"]}, {i["id"] for i in cluster.peers[0].ask("instances", "web")})
    page = get(cluster.peers[1], "/services/web/logs/%s?node=%s&last=1&grep=start" % (stored[0]["instance"], stored[0]["node"]))
    expect("a search", [(line["stream"], line["text"]) for line in page["lines"]], [("stdout", "started")])


def a_program_is_run(cluster):
    """Any host relays a program's binary input and output, and its exit status. Repeated input is taken once."""
    path = "/instances/%s/exec" % cluster.peers[0].ask("instances", "db")[0]["id"]
    for peer in cluster.peers:
        first = call(peer, "POST", path, {"argv": ["sh", "-c", "cat; exit 3"]})[2]
        poll = {"session": first["session"], "node": first["node"], "input": "AP8K", "wait_ms": 1000}
        wait("the output", lambda: call(peer, "POST", path, poll)[2]["output"] == "AP8K", 60)
        poll.update(input_ends=True, output_from=3)
        last = wait("the exit", lambda: (answer := call(peer, "POST", path, poll)[2])["ended"] and answer, 60)
        expect("the last response", (last["status"], last["output"], last["input_taken"]), (3, "", 3))
    for body in ({}, {"argv": ["cat"], "input": "?"}, {"connect": 80}):
        expect(str(body), call(cluster.peers[0], "POST", path, body)[0], 400)


def checks_are_run_at_once(cluster):
    """A check of an instance, and those of a service, are run from any peer; what has none says so."""
    instance = cluster.peers[0].ask("instances", "db")[0]["id"]
    for peer in cluster.peers:
        status, _, answer = call(peer, "POST", "/instances/%s/check" % instance)
        expect("its check", (status, answer["instance"], answer["ok"], answer["output"]), (200, instance, True, "exit status 0"))
        expect("by the service", [c["instance"] for c in call(peer, "POST", "/services/db/check")[2]], [instance])
        status, _, answer = call(peer, "POST", "/services/web/check")
        expect("no check", (status, answer["error"]["code"]), (409, "rejected"))
    expect("no service", call(peer, "POST", "/services/none/check")[0], 404)


def changes_are_those_of_kith(cluster):
    """Scale, stop, start, restart, submit and remove; each is a command in the history."""
    peer = cluster.peers[2]

    def web():
        return by_name(peer.ask("services"))["web"]

    for path, body in (("/services/web/scale", {}), ("/services/web/scale", {"count": None}), ("/services/web/scale", None),
                       ("/commands", {"kind": "scale", "service": "web"})):
        expect("%s to %s" % (body, path), call(peer, "POST", path, body)[0], 400)
    expect("scaled", call(peer, "POST", "/services/web/scale", {"count": 2})[0], 202)
    wait("2 instances", lambda: web()["healthy"] == 2, 30)
    expect("no such service", call(peer, "POST", "/services/none/scale", {"count": 2})[0], 404)
    expect("stopped", call(peer, "POST", "/services/web/stop", {"cascade": True})[0], 202)
    wait("none", lambda: web()["running"] == 0, 30)
    expect("started", call(peer, "POST", "/services/web/start")[0], 202)
    wait("2 again", lambda: web()["healthy"] == 2, 30)
    expect("restarted", call(peer, "POST", "/services/web/restart?ack=all")[0], 202)
    expect("submitted", call(peer, "POST", "/commands", {"kind": "scale", "service": "web", "count": 1})[0], 202)
    wait("1 instance", lambda: web()["healthy"] == 1 and web()["running"] == 1, 30)
    expect("removed", call(peer, "DELETE", "/services/db")[0], 202)
    wait("gone", lambda: "db" not in by_name(peer.ask("services")), 30)
    expect("nothing to go back to", call(peer, "POST", "/services/web/rollback")[0], 409)
    expect("as a file", call(peer, "GET", "/services/web/file")[2], peer.kith("service", "web", "--file"))
    found = call(peer, "GET", "/services/web/rollout")[2]
    expect("one version, which runs", [v["runs"] for v in found["versions"]], [True])
    for kind in ("scale", "stop", "start", "restart", "rm"):
        wait("the command %s on another host" % kind, lambda k=kind: k in [c["kind"] for c in get(cluster.peers[0], "/commands")], 30)
    expect("undo of nothing", call(peer, "POST", "/conflicts/0123456789abcdef/undo")[0], 404)


def endpoints_are_registered_and_report(cluster):
    """A registration by name is found on every peer, reports its health, and ends."""
    here, there = cluster.peers[:2]
    body = {"service": "mail", "addr": "10.9.9.9", "ports": {"smtp": 25}, "tags": ["main"], "ttl_ms": 60000, "keep": True}
    status, _, answer = call(here, "PUT", "/registrations/mail-1", body)
    expect("registered", (status, answer["name"]), (200, "mail-1"))
    wait("it is found elsewhere", lambda: call(there, "GET", "/services/mail/endpoints")[0] == 200, 10)
    one = get(there, "/services/mail")
    expect("registered only", {k: v for k, v in one.items() if k != "index"}, {
        "name": "mail", "registered": 1, "endpoints": 1, "failing": 0, "tags": []})  # those of its own
    expect("as in the list", by_name(get(there, "/services"))["mail"], one)
    expect("as kith tells", there.ask("service", "mail")["registered"], 1)
    found = get(there, "/services/mail/endpoints")[0]
    expect("endpoint", (found["addr"], found["port"], found["tags"], found["registration"]), ("10.9.9.9", 25, ["main"], "mail-1"))
    expect("listed", by_name(get(there, "/services"))["mail"]["endpoints"], 1)
    expect("reported", call(here, "PUT", "/registrations/mail-1/health", {"health": "critical", "output": "full"})[0], 200)
    wait("failing", lambda: by_name(get(there, "/services"))["mail"]["failing"] == 1, 10)
    expect("ended", call(here, "DELETE", "/registrations/mail-1")[0], 200)
    expect("ended twice", call(here, "DELETE", "/registrations/mail-1")[0], 404)
    wait("gone", lambda: "mail" not in by_name(get(there, "/services")), 10)


def messages_are_published(cluster):
    """POST to a topic reaches `kith subscribe` on another peer."""
    reader = subprocess.Popen([cluster.program("kith"), "-a", cluster.peers[1].socket, "-o", "json", "--timeout", "20s", "subscribe",
                               "--count", "1", "news.#"], stdout=subprocess.PIPE, text=True)
    wait("it is taken", lambda: call(cluster.peers[0], "POST", "/topics/news/today", "a word")[2]["peers"] == 1, 15)
    out, _ = reader.communicate(timeout=30)
    expect("message", json.loads(out.splitlines()[0])["payload"], "a word")


def a_backup_is_written(cluster):
    """POST of a path writes the registry there."""
    path = os.path.join(cluster.folder, "copy")
    status, _, answer = call(cluster.peers[0], "POST", "/backup", {"path": path})
    expect("backup", (status, answer["bytes"]), (200, os.path.getsize(path)))


def lists_are_filtered_and_paged(cluster):
    """Parts of a list: by state, labels, zone and version, in pages, and some of its members."""
    peer = cluster.peers[0]
    call(peer, "POST", "/services/web/scale", {"count": 3})
    wait("3 instances", lambda: len(get(peer, "/instances?service=web&state=running")) == 3, 30)
    expect("of this version", len(get(peer, "/instances?version=7&state=running")), 3)
    expect("of none", get(peer, "/instances?version=8"), [])
    expect("by tag", [s["name"] for s in get(peer, "/services?label=v1")], ["web"])
    expect("in a zone", [m["name"] for m in get(peer, "/members?zone=eu")], ["h1"])
    here = [m["id"] for m in get(peer, "/members") if m["name"] == "h1"]
    wait("3 endpoints", lambda: len(get(peer, "/services/web/endpoints?passing")) == 3, 30)
    expect("endpoints in a zone", {e["node"] for e in get(peer, "/services/web/endpoints?zone=eu")}, set(here))
    seen, cursor = [], ""
    while True:
        status, headers, part = call(peer, "GET", "/instances?all&limit=2&fields=id" + cursor)
        expect("a page", (status, [list(i) for i in part]), (200, [["id"]] * len(part)))
        seen += [i["id"] for i in part]
        if "X-Kith-Cursor" not in headers:
            break
        expect("its size", len(part), 2)
        cursor = "&cursor=" + headers["X-Kith-Cursor"]
    expect("all pages", seen, sorted(i["id"] for i in get(peer, "/instances?all")))
    same("the newest", lambda: get(peer, "/commands?limit=2"), lambda: get(peer, "/commands")[:2])


def settled(peer, path):
    """The headers of an answer that has stayed the same for a while."""
    def look():
        first = call(peer, "GET", path)[1]
        later = call(peer, "GET", "%s?wait=700ms&index=%s" % (path, first["X-Kith-Index"]))[1]
        return later if later["ETag"] == first["ETag"] else None
    return wait("%s stays as it is" % path, look, 30)


def known(peer, path):
    """Its headers, once what was sent is not sent again: something may have changed just then."""
    headers = settled(peer, path)
    return headers if call(peer, "GET", path, headers={"If-None-Match": headers["ETag"]})[0] == 304 else None


def what_is_known_is_not_sent_again(cluster):
    """If-None-Match is answered with 304 until something has changed; index and wait tell when it does."""
    here, there, leaver = cluster.peers
    counts = itertools.cycle(("2", "3"))
    for path in ("/members", "/services/web/endpoints", "/services/web", "/graph", "/commands"):
        headers = wait("304 for " + path, functools.partial(known, there, path), 60)
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            waiting = pool.submit(call, there, "GET", "%s?wait=30s&index=%s" % (path, headers["X-Kith-Index"]))
            if path == "/members":
                leaver.kill()
                leaver.start("--insecure")
            else:
                here.kith("scale", "web", next(counts))
            status, later, _ = waiting.result(60)
            expect("changed " + path, (status, later["ETag"] != headers["ETag"]), (200, True))
    cluster.wait_alive(60)


def a_command_is_waited_for(cluster):
    """With `wait` the answer about a command comes when it is over."""
    peer = cluster.peers[0]
    command = call(peer, "POST", "/services/web/scale", {"count": 1})[2]["command"]
    expect("over", call(peer, "GET", "/commands/%s?wait=30s" % command)[2]["state"], "done")


def changes_are_streamed_and_resumed(cluster):
    """Server-sent events tell all, then what changes; who comes again hears what he missed, and only of what he follows."""
    here, there = cluster.peers[:2]
    stream, quiet = Stream(there, "/changes"), Stream(there, "/changes?service=nobody&after=now")
    expect("begin", stream.next()[0], "begin")
    expect("members", len(stream.next()[1]["members"]), 3)
    stream.until("whole")
    for n in (1, 2):
        call(here, "PUT", "/registrations/s-1", {"service": "streamed", "ports": {"a": n}})
        stream.until("service", lambda d, n=n: d["service"] == "streamed" and [e["port"] for e in d["endpoints"]] == [n])
    stream.answer.close()
    call(here, "PUT", "/registrations/s-1", {"service": "streamed", "ports": {"a": 3}})
    call(here, "DELETE", "/registrations/s-1")
    wait("it has gone", lambda: call(there, "GET", "/services/streamed/endpoints")[0] == 404, 10)
    again = Stream(there, "/changes", last=stream.last)
    expect("what was missed", again.until("service", lambda d: d["service"] == "streamed")["endpoints"], [])
    call(here, "PUT", "/registrations/n-1", {"service": "nobody"})
    expect("its own", quiet.next()[1]["service"], "nobody")
    call(here, "DELETE", "/registrations/n-1")
    last = Stream(cluster.peers[2], "/changes?after=now&members")
    cluster.peers[2].signal(signal.SIGTERM)
    expect("the end", last.until("end")["text"], "this host is stopping: use another host")
    expect("nothing more", last.next(), None)
    cluster.peers[2].wait_end(20)
    cluster.peers[2].start("--insecure")
    cluster.wait_alive(60)


def changes_come_over_websocket(cluster):
    """The same by WebSocket: messages, pings, the client's close, the peer's reason; no page of another site opens one."""
    here, there = cluster.peers[:2]
    ws = Socket(there, "/changes?service=socketed")
    expect("RFC 6455's own example", (ws.status, ws.headers["Sec-WebSocket-Accept"]), (101, "s3pPLMBiTxaQ9kYGzzhZRbK+xOo="))
    expect("begin", ws.next()[0], "begin")
    expect("not there yet", ws.next()[1]["endpoints"], [])
    expect("whole", ws.next()[0], "whole")
    for n in (1, 2):
        call(here, "PUT", "/registrations/w-1", {"service": "socketed", "ports": {"a": n}})
        ws.until("service", lambda d, n=n: [e["port"] for e in d["endpoints"]] == [n])
    ws.send(PING, b"there?")
    expect("pong", ws.control(PONG), b"there?")
    big = [{"service": "socketed", "name": "w-%d" % n, "ports": {"a": n}, "tags": ["t" * 100]} for n in range(2, 502)]
    call(here, "POST", "/registrations", big)
    ws.until("service", lambda d: len(d["endpoints"]) == 501)
    ws.send(CLOSE, b"\x03\xe8")
    expect("close", ws.control(CLOSE), b"\x03\xe8")
    expect("and the end", ws.frame(), None)
    before = metric(there, "kith_http_connections")
    socks = [Socket(there, "/changes?after=now") for _ in range(20)]
    wait("they are there", lambda: metric(there, "kith_http_connections") >= before + 20, 10)
    for s in socks:
        s.close()
    wait("those that vanish give their connections back", lambda: metric(there, "kith_http_connections") <= before + 1, 10)
    expect("another version", Socket(there, "/changes", "Sec-WebSocket-Version: 8").status, 400)
    expect("a page of another site", Socket(there, "/changes", "Sec-WebSocket-Version: 13", "Origin: http://evil.example").status, 403)
    expect("no stream", Socket(there, "/members").status, 200)
    rude = Socket(there, "/changes?after=now")
    rude.connection.sendall(b"\x81\x05hello")  # without a mask
    expect("no frame", int.from_bytes(rude.control(CLOSE)[:2], "big"), 1002)
    last = Socket(cluster.peers[2], "/changes?after=now")
    cluster.peers[2].signal(signal.SIGTERM)
    expect("the end", last.until("end"), {"text": "this host is stopping: use another host"})
    expect("its close", last.next()[0], 1001)
    cluster.peers[2].wait_end(20)
    cluster.peers[2].start("--insecure")
    cluster.wait_alive(60)


def frames_of_a_websocket_come_in_pieces(cluster):
    """A client's frames byte by byte, many at once, and messages in several of them: each is answered, and the stream goes on."""
    here, there = cluster.peers[:2]
    ws = Socket(there, "/changes?service=pieces&after=now")
    for byte in ws.packed(PING, b"slowly"):
        ws.connection.sendall(bytes([byte]))
        get(there, "/members?limit=1")  # so it was read before the next one
    expect("byte by byte", ws.control(PONG), b"slowly")
    ws.connection.sendall(b"".join(ws.packed(PING, b"%d" % n) for n in range(10)) + ws.packed(TEXT, b"x" * 200) + ws.packed(PING, b"")[:3])
    expect("many at once", [ws.control(PONG) for _ in range(10)], [b"%d" % n for n in range(10)])
    ws.connection.sendall(ws.packed(PING, b"")[3:])
    expect("the rest", ws.control(PONG), b"")
    ws.send(TEXT, b"begun", last=False)
    ws.send(PING, b"between")
    expect("between them", ws.control(PONG), b"between")
    ws.send(0, b"more", last=False)
    call(here, "PUT", "/registrations/p-1", {"service": "pieces", "ports": {"a": 1}})
    ws.until("service", lambda d: [e["port"] for e in d["endpoints"]] == [1])
    ws.send(0, b"ended")
    ws.send(PING, b"behind")
    expect("behind them", ws.control(PONG), b"behind")
    ws.send(0, b"of nothing")
    expect("more of a message that is none", int.from_bytes(ws.control(CLOSE)[:2], "big"), 1002)


def messages_are_streamed(cluster):
    """Subscribers by server-sent events and by WebSocket hear what matches their patterns, published at another peer."""
    here, there = cluster.peers[:2]
    stream, ws = Stream(there, "/messages?pattern=deploy.%23"), Socket(there, "/messages?pattern=deploy.*.web&pattern=x", schema="MessageData")
    stream.schema = "MessageData"
    wait("both are known", lambda: call(here, "POST", "/topics/deploy/eu/web", "first")[2]["peers"] == 1, 15)
    for one in (stream, ws):
        one.until("message", lambda d: d["payload"] == "first" and d["topic"] == "deploy/eu/web")
    here.kith("publish", "deploy.eu.db", "second")
    here.kith("publish", "deploy.us.web", "third")
    expect("the second", stream.until("message", lambda d: d["payload"] == "second")["origin_name"], "h1")
    ws.until("message", lambda d: d["payload"] == "third")
    for n in range(3000):  # three windows of the peer
        if n % 250 == 0:
            subprocess.run([cluster.program("kith"), "-a", here.socket, "publish", "--lines", "deploy.x"], check=True, text=True,
                           input="".join("%d\n" % k for k in range(n, n + 250)))
    seen = [stream.until("message", lambda d: d["topic"] == "deploy.x")["payload"] for _ in range(3000)]
    expect("all of them", sorted(map(int, seen)), list(range(3000)))
    expect("no pattern", call(there, "GET", "/messages")[0], 400)


def what_goes_on_is_waited_for(cluster):
    """Events and logs are followed from where they were read last."""
    peer = cluster.peers[0]
    last = get(peer, "/events")[-1]["position"]
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        waiting = pool.submit(get, peer, "/events?wait=30s&after=%d" % last)
        call(peer, "POST", "/services/web/restart")
        later = waiting.result(40)
    if not later or later[0]["position"] <= last:
        raise Failed("events after %d: %s" % (last, later))
    wait("the end of the restart", lambda: peer.ask("rollout", "web")["settled"], 60)  # the old process is healthy too
    one = get(peer, "/instances?service=web&state=running")[0]["id"]
    log = wait("it says something", lambda: (found := get(peer, "/instances/%s/logs" % one))["text"] and found, 10)
    expect("no more of it", get(peer, "/instances/%s/logs?wait=300ms&offset=%d" % (one, log["next"]))["text"], "")


def many_are_registered_at_once(cluster):
    """A list is registered as one: all of it, or with the reason none."""
    here, there = cluster.peers[:2]
    many = [{"service": "bulk", "name": "bulk-%d" % n, "addr": "10.8.0.%d" % (n % 250), "ports": {"a": n}} for n in range(1, 501)]
    status, _, answer = call(here, "POST", "/registrations?ack=all", many)
    expect("registered", (status, len(answer)), (200, 500))
    wait("all are found", lambda: len(get(there, "/services/bulk/endpoints")) == 500, 20)
    status, _, answer = call(here, "POST", "/registrations", [{"service": "ghost"}, {"service": "ghost", "name": "g", "ttl_ms": 1}])
    expect("refused", status, 400)
    expect("none of them", call(here, "GET", "/services/ghost/endpoints")[0], 404)


def sessions_are_listed_and_ended(cluster):
    """A session of Consul's API, with what it has locked, is shown by every peer, and ended at another one."""
    here, there = cluster.peers[:2]
    _, uuid = put(here, "/v1/session/create", '{"Name": "boss", "TTL": "60s"}')
    uuid = json.loads(uuid)["ID"]
    expect("locked", put(here, "/v1/kv/leader?acquire=" + uuid, "me"), (200, "true"))
    wait("it is seen", lambda: [s["keys"] for s in get(there, "/sessions")] == [["leader"]], 10)
    found = get(there, "/sessions")
    expect("as kith shows it", found, there.ask("sessions"))
    expect("it", {k: found[0][k] for k in ("name", "node_name", "ttl_ms", "locks")},
           {"name": "boss", "node_name": here.name, "ttl_ms": 60000, "locks": 1})
    expect("ended", call(there, "DELETE", "/sessions/" + uuid)[:3:2], (200, {k: found[0][k] for k in ("id", "node")}))
    wait("nobody has the lock", lambda: "Session" not in get_json(there, "/v1/kv/leader")[0][0], 10)
    expect("again", call(there, "DELETE", "/sessions/" + found[0]["id"])[0], 404)
    expect("none", call(there, "DELETE", "/sessions/leader")[0], 400)
    one = json.loads(put(here, "/v1/session/create")[1])["ID"]
    wait("another", lambda: len(there.ask("sessions")) == 1, 10)
    there.kith("end", "session", one)
    wait("it has ended", lambda: not here.ask("sessions"), 10)


def alerts_are_listed_and_silenced(cluster):
    """Rules by PUT are in effect everywhere; what they find is listed as kith lists it, looked after and silenced."""
    here, there = cluster.peers[0], cluster.peers[1]
    rules = "rules: [{name: up, when: service/web/healthy > 0}]\n"
    expect("good", call(here, "POST", "/rules/validate", rules)[:3:2], (200, {"rules": 1, "receivers": 0}))
    expect("bad", call(here, "POST", "/rules/validate", "rules: [{name: up}]\n")[0], 400)
    expect("put", call(here, "PUT", "/rules", rules)[0], 200)
    expect("as a file", call(here, "GET", "/rules/file")[2], here.kith("alerts", "rules", "--file"))
    wait("it is in effect", lambda: get(there, "/rules") == there.ask("alerts", "rules") and by_name(get(there, "/rules")).get("up"), 10)
    found = wait("an alert", lambda: [a for a in get(there, "/alerts") if a["rule"] == "up"], 30)
    expect("as kith shows it", [a for a in there.ask("alerts") if a["rule"] == "up"], found)
    expect("looked after", call(there, "POST", "/alerts/%s/ack" % found[0]["id"])[0], 200)
    expect("nothing to look after", call(there, "POST", "/alerts/x/ack")[0], 404)
    wait("the alert on the other host", lambda: [a for a in get(here, "/alerts?all") if a["rule"] == "up"], 30)
    expect("silent", call(here, "POST", "/silences", {"what": "up", "for": "5m"})[0], 200)
    (silence,) = get(here, "/silences")
    expect("its state", [a["state"] for a in get(here, "/alerts?all") if a["rule"] == "up"], ["silenced"])
    expect("ended", call(here, "DELETE", "/silences/" + silence["id"])[0], 200)
    receiver = {"name": "down", "webhook": "http://%s:9/" % here.addr}
    expect("a receiver that is down", [call(here, "POST", path, receiver)[0] for path in ("/receivers", "/receivers?force")], [409, 200])
    expect("its test", call(here, "POST", "/receivers/down/test")[0], 409)
    expect("its removal", [call(here, "DELETE", "/receivers/down")[0] for _ in range(2)], [200, 404])


def flags_are_put_and_read(cluster):
    """A file of flags by PUT, a user's value, and reports."""
    peer = cluster.peers[0]
    flag = {"name": "x", "value": 1, "rules": [{"users": ["u1"], "value": 2}], "rollout": {"value": 3}}
    expect("put", call(peer, "PUT", "/flags", {"flags": [flag]})[0], 200)
    wait("its value", lambda: get(peer, "/flags/x/value?user=u1")["value"] == 2, 10)
    expect("as kith shows it", get(peer, "/flags"), peer.ask("flag", "list"))
    expect("its trial", get(peer, "/flags/x")["trial"]["percent"], 5)
    expect("reported", call(peer, "POST", "/flags/x/reports", {"user": "u2", "took_ms": 1.5})[0], 200)
    expect("a misspelt report", call(peer, "POST", "/flags/x/reports", [{"user": "u2", "error": True}])[0], 400)
    expect("removed", call(peer, "DELETE", "/flags/x")[0], 200)


def healing_is_switched_on_and_off(cluster):
    """Work flows by PUT are in effect everywhere, as kith shows them."""
    here, there = cluster.peers[0], cluster.peers[1]
    flows = "flows: [{name: hung, steps: [{do: restart, within: 2m}]}]\non: no\n"
    expect("good", call(here, "POST", "/flows/validate", flows)[:3:2], (200, {"flows": 1}))
    expect("bad", call(here, "POST", "/flows/validate", "flows: [{name: hung}]\n")[0], 400)
    expect("put", call(here, "PUT", "/flows", flows)[0], 200)
    wait("it is in effect", lambda: by_name(get(there, "/flows")).get("hung", {}).get("steps") == "restart 120s", 10)
    expect("as kith shows it", get(there, "/flows"), there.ask("heal", "flows"))
    expect("on", call(here, "POST", "/heals/on")[0], 200)
    wait("it stays as it was put", lambda: "on: no" not in there.kith("heal", "flows", "--file"), 10)
    expect("nothing is wrong", get(there, "/heals?all"), [])
    for enabled in False, True:
        expect("eviction", call(here, "PUT", "/eviction", {"enabled": enabled})[0], 200)
        expect("its setting", get(here, "/eviction"), {"enabled": enabled})
    expect("off", call(here, "POST", "/heals/off")[0], 200)


def roles_and_tokens(cluster):
    """A role is put, a token of it made, asked about and revoked."""
    peer = cluster.peers[0]
    expect("put", call(peer, "PUT", "/roles", "role: ci\nrules: [{may: write, on: 'key:ci/*'}]\n")[0], 200)
    expect("as kith shows it", by_name(get(peer, "/roles"))["ci"], peer.ask("role", "show", "ci"))
    expect("its rules", get(peer, "/roles/ci")["rules"], [{"may": "write", "on": "key:ci/*"}])
    expect("a mistake", call(peer, "POST", "/tokens", {"name": "ci", "roles": ["ci"], "expires": "soon"})[0], 400)
    made = [call(peer, "POST", "/tokens", {"name": name, "roles": ["ci"], "expires": "1h"})[2] for name in ("one", "two")]
    holder = {"Authorization": "Bearer " + made[0]["token"]}
    expect("listed", sorted(t["name"] for t in get(peer, "/tokens")), ["one", "two"])
    expect("who", get(peer, "/whoami", **holder)["accessor"], made[0]["accessor"])
    expect("why", get(peer, "/can?who=two&may=read&on=key:ci/a")["rule"], "write on key:ci/*")
    expect("given up", call(peer, "DELETE", "/whoami", headers=holder)[0], 200)
    expect("revoked", call(peer, "DELETE", "/tokens/two")[0], 200)
    expect("none is left", get(peer, "/tokens"), [])
    expect("removed", call(peer, "DELETE", "/roles/ci")[0], 200)
    expect("no keys of people", (get(peer, "/user-keys?all=true"), call(peer, "DELETE", "/user-keys/ada")[0]), ([], 404))
    expect("no issuer", (get(peer, "/issuers"), get(peer, "/login"), call(peer, "DELETE", "/issuers/company")[0]), ([], [], 404))
    expect("so no login", call(peer, "POST", "/login", {"id_token": "a.b.c"})[0], 403)
    expect("nor a place to log in", call(peer, "GET", "/login/company")[0], 403)
    expect("a code without its verifier", call(peer, "POST", "/login", {"code": "a", "redirect_uri": "b"})[0], 400)


def the_audit_log_is_read_in_pages(cluster):
    """It is turned on, has a line of that, and is turned off."""
    peer = cluster.peers[0]
    expect("too little", call(peer, "POST", "/audit/on?size_bytes=1")[0] // 100, 4)
    expect("on", call(peer, "POST", "/audit/on?size_bytes=1000000")[0], 200)
    expect("as kith shows it", get(peer, "/audit/status"), peer.ask("audit", "status"))
    expect("the first check of the status", get(peer, "/status")["checks"][0]["check"], "hosts")
    expect("off", call(peer, "POST", "/audit/off")[0], 200)
    page = get(peer, "/audit?newest=1")
    older = get(peer, "/audit?newest=1&" + page["next"])
    expect("its lines", [line["verb"] for line in page["lines"] + older["lines"]], ["audit_off", "audit_on"])
    expect("its head", get(peer, "/audit/heads").startswith("kith/audit/"), True)


def a_batch_is_explained_and_undone(cluster):
    """A batch creates a service, which is renamed; both are in its blame, and the batch is undone."""
    peer = cluster.peers[0]
    service = {"service": "made", "count": 0, "run": {"exec": ["true"]}, "wants": ["wbe"]}
    expect("a file from here", call(peer, "POST", "/batches", {"commands": [{"apply": "made.yaml"}]})[0], 400)
    status, _, answer = call(peer, "POST", "/batches", {"commands": [{"apply": service}]})
    expect("taken", status, 202)
    batch = "/commands/" + answer["command"]
    wait("it is done", lambda: get(peer, batch)["state"] == "done", 60)
    expect("renamed", call(peer, "POST", "/services/made/rename", {"name": "called"})[0], 202)
    expect("blame", [e["kind"] for e in get(peer, "/services/called/blame")], ["apply", "rename"])
    expect("its references", [r["state"] for r in get(peer, "/services/called/refs")], ["renamed", "missing"])
    expect("migrated", call(peer, "POST", "/registry/migrate")[0], 202)
    expect("all references", [r["name"] for r in get(peer, "/refs") if r["from"] == "called"], ["wbe"])
    expect("undone", call(peer, "POST", batch + "/undo")[0], 202)
    wait("it is gone", lambda: call(peer, "GET", "/services/called")[0] == 404, 30)
    waiting = call(peer, "POST", "/batches", {"commands": [{"apply": service, "after": ["0" * 25 + "1"]}]})[2]["command"]
    expect("cancelled", call(peer, "POST", f"/batches/{waiting}/cancel")[0], 202)
    wait("it has failed", lambda: get(peer, "/commands/" + waiting)["state"] == "failed", 60)
    expect("tables", "command" in [t["table"] for t in get(peer, "/registry")], True)
    expect("nothing to collect", [s for s in get(peer, "/registry/stale") if "collect" in s["remedy"]], [])
    expect("collected", call(peer, "POST", "/registry/collect")[0], 202)


def stacks_are_listed_and_removed(cluster):
    """A service file creates a stack, which is listed, and removed in two steps."""
    peer = cluster.peers[0]
    service = {"service": "worker", "stack": "blog", "count": 0, "run": {"exec": ["true"]}}
    expect("applied", call(peer, "PUT", "/services", service)[0], 202)
    expect("all stacks", [s["name"] for s in get(peer, "/stacks")], ["blog"])
    expect("its services", [s["service"] for s in get(peer, "/stacks/blog")["services"]], ["blog-worker"])
    expect("its releases", get(peer, "/stacks/blog/releases"), [])
    expect("one of them", call(peer, "GET", "/stacks/blog/releases/1")[0], 404)
    for action in ("rollback", "cancel"):
        expect("a %s without a release" % action, call(peer, "POST", "/stacks/blog/" + action)[0], 409)
    expect("a variable is set", call(peer, "POST", "/stacks/blog/variables", {"set": [{"name": "A", "value": "b"}]})[0], 200)
    expect("its variables", [(v["name"], v["value"]) for v in get(peer, "/stacks/blog/variables")["variables"]], [("A", None)])
    expect("its source", (call(peer, "GET", "/stacks/blog/source")[0], call(peer, "POST", "/stacks/blog/redeploy")[0]), (404, 404))
    expect("updates without a release", call(peer, "PUT", "/stacks/blog/auto-update", {"cron": "0 4 * * *"})[0], 409)
    expect("its services are removed", call(peer, "DELETE", "/stacks/blog")[0], 202)
    wait("them to go", lambda: not get(peer, "/stacks/blog")["services"], 30)
    expect("it is removed", call(peer, "DELETE", "/stacks/blog?volumes=true")[0], 202)
    expect("afterwards", call(peer, "GET", "/stacks/blog")[0], 404)
    compose = {"compose": "name: blog\nservices: {web: {image: web, env_file: .env}}"}
    for method, path in (("PUT", "/stacks/blog"), ("POST", "/compose/config")):
        expect("a Compose file that needs another file", call(peer, method, path, compose)[0], 400)


def volumes_are_created_moved_and_removed(cluster):
    """Also the list of published ports, and a reset of the voters without force, which changes nothing."""
    peer = cluster.peers[0]

    def ready_on(host):
        return [(v["host"], v["state"]) for v in get(peer, "/volumes")] == [(host, "ready")]

    expect("created", call(peer, "PUT", "/volumes/rows?host=h2")[0], 200)
    wait("the volume", lambda: ready_on("h2"), 30)
    expect("a move", call(peer, "POST", "/volumes/rows/move?host=h3")[0], 200)
    wait("the move", lambda: ready_on("h3"), 60)
    expect("a replacement on a live host", call(peer, "POST", "/volumes/rows/replace")[0] >= 400, True)
    expect("a promotion without copies", call(peer, "POST", "/volumes/rows/promote")[0], 409)
    expect("a verification without copies", call(peer, "POST", "/volumes/rows/verify")[0], 409)
    expect("its snapshots", get(peer, "/volumes/rows/snapshots"), [])
    for method, path in (("POST", ""), ("POST", "/01M7Z0HGBWPFX2XEMCVK5DT8PA/restore"), ("DELETE", "/01M7Z0HGBWPFX2XEMCVK5DT8PA")):
        expect("%s of a snapshot outside the pool" % method, call(peer, method, "/volumes/rows/snapshots" + path)[0] in (404, 409), True)
    expect("a thaw without copies", call(peer, "POST", "/volumes/rows/thaw", {"force": True})[0], 409)
    expect("an acknowledgement", call(peer, "POST", "/volumes/rows/ack")[0], 200)
    expect("an adoption", call(peer, "POST", "/volumes/rows/adopt")[0], 200)
    expect("retained data", get(peer, "/retained?stack=none"), [])
    for method, path in (("POST", "/export"), ("POST", "/restore?name=rows"), ("DELETE", "")):
        expect("unknown retained data", call(peer, method, "/retained/01M7Z0HGBWPFX2XEMCVK5DT8PA" + path)[0], 404)
    expect("its copies", [get(peer, "/volumes/rows")[key] for key in ("copies", "failover", "problem")], [[], "", ""])
    expect("its name", get(peer, "/volumes/rows")["name"], "rows")
    expect("removed", call(peer, "DELETE", "/volumes/rows")[0], 200)
    expect("afterwards", call(peer, "GET", "/volumes/rows")[0], 404)
    expect("ports", get(peer, "/ports"), [])
    expect("a reset", call(peer, "POST", "/voters/reset")[0] >= 400, True)


def the_rest_of_the_document_was_asked(cluster):
    """Every operation that docs/openapi.yaml has was asked here."""
    if not jsonschema:
        raise Skipped("no python3-jsonschema and python3-yaml: scripts/setup test installs them")
    peer = cluster.peers[0]
    expect("targets", call(peer, "GET", "/prometheus?service=web")[0], 200)
    expect("history", call(peer, "GET", "/history?series=host/cpu&from=1m&forecast=true")[0], 200)
    expect("figures", call(peer, "POST", "/figures", {"service": "own", "requests": 5})[0], 200)
    expect("joined", call(peer, "POST", "/join", {"addr": peer.addr})[0], 200)
    expect("data", get(peer, "/services/web/data"), [])
    expect("no such data", call(peer, "DELETE", "/services/web/data/01M7Z0HGBWPFX2XEMCVK5DT8PA")[0], 404)
    expect("no bridges", get(peer, "/bridges"), [])
    expect("no bridge", call(peer, "GET", "/bridges/eu")[0], 404)
    expect("none to be ended", call(peer, "DELETE", "/bridges/eu")[0], 404)
    expect("no bridge to tell more", call(peer, "PUT", "/bridges/eu/exports", {"keys": ["shop/"]})[0], 404)
    expect("no realms", get(peer, "/realms"), [])
    expect("no realm", call(peer, "GET", "/realms/shop")[0], 404)
    expect("none to be dropped", call(peer, "DELETE", "/realms/shop")[0], 404)
    expect("none to be taken", call(peer, "POST", "/realms/shop/takeover", {"lost": True})[0], 404)
    expect("no bridge for it", call(peer, "PUT", "/realms/shop", {"bridge": "eu", "keys": ["shop/"]})[0], 409)
    expect("no residency rules", get(peer, "/residency"), [])
    expect("a trusted proxy", call(peer, "POST", "/ingress", {"trusted_proxies": ["192.0.2.0/24"]})[0], 200)
    expect("the ingress", (get(peer, "/ingress"), peer.ask("ingress")["trusted_proxies"]), (peer.ask("ingress"), ["192.0.2.0/24"]))
    expect("the settings", [call(peer, "GET", path)[0] for path in ("/ingress/dns", "/firewall")], [200] * 2)
    expect("malformed bodies", [call(peer, "POST", path, "[")[0] for path in ("/ingress/dns", "/firewall", "/reboots", "/reboots/window")],
           [400] * 4)
    expect("no backups", get(peer, "/backups"), [])
    expect("a service without backups", [call(peer, method, "/backups/web/" + path)[0]
                                         for method, path in (("GET", "snapshots"), ("POST", "run"), ("POST", "restore"))], [409] * 3)
    expect("no files of backups", [call(peer, "GET", "/backups/web/files?path=/a")[0],
                                   call(peer, "POST", "/backups/web/files/restore", {"path": "/a"})[0]], [409] * 2)
    expect("no volume to export", call(peer, "POST", "/volumes/none/export")[0], 404)
    expect("no certificate to import", call(peer, "POST", "/certs/import", {"pem": "text"})[0], 409)
    expect("no backups to verify", call(peer, "POST", "/backups/web/actions", {"action": "verify"})[0], 409)
    expect("a hold, and its release",
           [call(peer, "POST", "/backups/holds", {"stack": "later", "release": release})[0] for release in (False, True)], [200] * 2)
    expect("no repository", call(peer, "POST", "/backups/secrets", {"repository": "backups"})[0], 409)
    expect("operations without data", [call(peer, "POST", path, {})[0] for path in (
        "/stacks/none/restore", "/services/web/restore", "/backups/web/drill", "/stacks/none/clone", "/stacks/none/drill")], [409] * 5)
    expect("no operations", get(peer, "/operations"), [])
    expect("an unknown operation", [call(peer, method, "/operations/" + "1" * 26 + path)[0]
                                    for method, path in (("GET", ""), ("POST", "/cancel"))], [404] * 2)
    expect("no images", get(peer, "/images"), [])
    expect("a prune", call(peer, "POST", "/images/prune")[0], 200)
    expect("no certificates", get(peer, "/certs"), [])
    expect("terms that are not accepted", call(peer, "POST", "/https", {"email": "ops@shop.example"})[0], 409)
    provider = {"provider": "httpreq", "variables": {"HTTPREQ_MODE": "RAW"}}
    expect("a DNS provider", call(peer, "POST", "/https/dns?test=false", provider)[0], 200)
    expect("the HTTPS settings", (get(peer, "/https"), get(peer, "/https")["provider"]), (peer.ask("certs", "settings"), "httpreq"))
    expect("a retry", call(peer, "POST", "/certs/retry", {"name": "shop.example"})[0], 404)
    expect("HTTPS is off already", call(peer, "DELETE", "/https")[0], 200)
    settings = {"endpoint": "http://%s:14318" % peer.addr, "headers": {"X-Scope-OrgID": "shop"}, "traces": True, "sample_ppm": 1000}
    expect("telemetry is set", call(peer, "PUT", "/telemetry", settings)[0], 200)
    stored = get(peer, "/telemetry")["settings"]
    expect("its settings", ({key: stored[key] for key in settings}, stored), (settings, peer.ask("telemetry")["settings"]))
    expect("they can be sent back", call(peer, "PUT", "/telemetry", stored)[0], 200)
    expect("a sink without a receiver", call(peer, "PUT", "/telemetry", {"traces": True})[0], 409)
    expect("telemetry is off", (call(peer, "DELETE", "/telemetry")[0], get(peer, "/telemetry")["exports"]), (200, []))
    expect("no secrets", get(peer, "/secrets"), [])
    expect("no keys to be rotated", call(peer, "GET", "/rotation")[0], 409)
    expect("none to be removed", call(peer, "DELETE", "/secrets/password")[0], 404)
    expect("no jobs", get(peer, "/jobs"), [])
    expect("no job", call(peer, "GET", "/jobs/web")[0], 409)
    expect("nothing to run", call(peer, "POST", "/jobs/web/run")[0], 409)
    expect("moved", call(peer, "POST", "/services/web/move", {"slot": "0"})[0], 202)
    expect("drained", call(peer, "POST", "/members/h3/drain")[0], 202)
    expect("used again", call(peer, "POST", "/members/h3/undrain")[0], 202)
    expect("balanced", call(peer, "POST", "/rebalance")[0], 202)
    expect("all stopped", call(peer, "POST", "/stop", {"daemons": False})[0], 202)
    expect("not asked", document.unasked(), {"DELETE /members/{node}", "POST /leave"})


def hosts_leave_and_are_forgotten(cluster):
    """Leave ends the daemon; a dead member is forgotten, one that lives is not."""
    first, second, third = cluster.peers
    expect("left", call(third, "POST", "/leave")[0], 200)
    expect("its daemon's end", third.wait_end(30), 0)
    second.kill_host()
    wait("it is dead", lambda: by_name(get(first, "/members"))["h2"]["state"] == "dead", 30)
    expect("alive", call(first, "DELETE", "/members/h1")[0], 409)
    expect("forgotten", call(first, "DELETE", "/members/h2")[0], 202)
    wait("gone", lambda: "h2" not in by_name(get(first, "/members")), 20)


def main():
    with Cluster(3, secure=False) as cluster:
        for peer in cluster.peers:
            peer.start("--insecure", "--reboot-command", "/bin/false", *(["--tag", "zone=eu"] if peer.number == 1 else []))
        cluster.wait_alive(60)
        wait("HTTP", lambda: all(len(get(p, "/members")) == 3 for p in cluster.peers), 20)
        return story(*on(
            cluster,
            a_service_file_is_applied_by_put,
            reads_are_what_kith_prints,
            logs_come_from_wherever_they_are,
            a_program_is_run,
            checks_are_run_at_once,
            changes_are_those_of_kith,
            endpoints_are_registered_and_report,
            messages_are_published,
            lists_are_filtered_and_paged,
            what_is_known_is_not_sent_again,
            a_command_is_waited_for,
            many_are_registered_at_once,
            changes_are_streamed_and_resumed,
            changes_come_over_websocket,
            frames_of_a_websocket_come_in_pieces,
            messages_are_streamed,
            what_goes_on_is_waited_for,
            a_backup_is_written,
            sessions_are_listed_and_ended,
            alerts_are_listed_and_silenced,
            flags_are_put_and_read,
            healing_is_switched_on_and_off, roles_and_tokens, the_audit_log_is_read_in_pages,
            a_batch_is_explained_and_undone,
            stacks_are_listed_and_removed,
            volumes_are_created_moved_and_removed,
            the_mesh_is_told,
            the_rest_of_the_document_was_asked,
            hosts_leave_and_are_forgotten,
        ))


if __name__ == "__main__":
    sys.exit(main())
