"""What team A tries with commands, and the other ways by which a specification gets in. Each function in STEPS gets the Teams."""
import base64
import contextlib
import http.client
import http.server
import json
import os
import pathlib
import re
import socket
import subprocess
import threading

from cluster import expect, expect_in, expect_not_in, wait
from teams import FIXED, QUICK, serve

SLEEP = {"run": {"exec": ["/bin/sleep", "1000"]}, **QUICK}


def denied(teams, reason, *words, **options):
    status, output = teams.kith("a", *words, **options)
    expect("the refusal of `kith %s`: %s" % (" ".join(words), output), (status != 0, reason in output), (True, True))


def commands_on_b(teams):
    """Commands on B's services, stack and volume are refused."""
    own = pathlib.Path(teams.cluster.folder, "own.txt")
    own.write_text("of A")
    for words in (["exec", "b-shop", "--", "cat", "marker"], ["exec", "b-db", "--", "env"], ["logs", "b-shop"], ["stop", "b-db"],
                  ["rm", "b-shop", "--purge"], ["rollback", "b-shop"], ["scale", "b-shop", "0"], ["rename", "a-every", "b-shop"],
                  ["cp", "b-db:/srv/data/marker", str(own)], ["cp", str(own), "b-db:/srv/data/marker"], ["down", "b", "--volumes"],
                  ["volume", "snapshot", "b_data"], ["volume", "snapshots", "b_data"],
                  ["volume", "snapshot", "b_data", "--remove", "01ARZ3NDEKTSV4RRFFQ69G5FAV"],
                  ["volume", "restore", "b_data", "01ARZ3NDEKTSV4RRFFQ69G5FAV"],
                  ["volume", "rm", "b_data"], ["volume", "create", "b_later"], ["secret", "rm", "b-password"]):
        status, output = teams.kith("a", *words)
        expect("the refusal of `kith %s`: %s" % (" ".join(words), output), status != 0, True)
    for flags in ([], ["--force"]):
        denied(teams, "lacks run on stack:", "volume", "promote", "b_data", *flags)
    for words in (["ack", "b_data"], ["thaw", "b_data", "--force"]):
        denied(teams, "lacks run on stack:", "volume", *words)
    denied(teams, "lacks read on access", "key", "ls")
    denied(teams, "lacks grant on access", "key", "revoke", "operator")
    denied(teams, "cannot be made with a token", "cluster", "recover")
    expect("A's file", own.read_text(), "of A")
    status, body = teams.request("PUT", "/volumes/a_clone", {"stack": "a", "from": "b_data"})
    expect("a clone of B's volume: %s" % body, status, 403)


def variables_stay_with_their_team(teams):
    """A neither reads nor changes B's variables, source and schedule."""
    teams.must(None, "env", "set", "-p", "b", "--stage", "--plain", "WORD=OF-B")
    for method, path, body in (("GET", "variables", None), ("POST", "variables", {"remove": ["WORD"]}), ("GET", "source", None),
                               ("POST", "redeploy", {}), ("PUT", "auto-update", {"every_ms": 60000})):
        status, answer = teams.request(method, "/stacks/b/" + path, body)
        expect("%s %s: %s" % (method, path, answer), status, 403)
    denied(teams, "stack:b", "env", "ls", "-p", "b")
    expect_not_in("A's variables", "WORD", teams.must("a", "env", "ls", "-p", "a"))
    teams.must(None, "env", "rm", "-p", "b", "--stage", "WORD")


def logs_stay_with_their_team(teams):
    """A reads the output of its own removed service. It finds none of B's, by whichever name it asks."""
    for team in "ab":
        script = "echo SAID-BY-%s; exec sleep 1000" % team
        teams.applies(None, {"service": team + "-past", "run": {"exec": ["/bin/sh", "-c", script]}, **QUICK})
        wait("its output", lambda team=team: "SAID" in teams.kith(None, "logs", team + "-past")[1], 60)
    theirs = json.loads(teams.must(None, "-o", "json", "instances", "b-past"))[0]
    for removed in (False, True):
        if removed:
            teams.must(None, "rm", "a-past", "b-past", "--wait")
        expect_in("A's own output", "SAID-BY-a", teams.must("a", "logs", "a-past", "--all"))
        for word in ("b-past", "b-past/0", theirs["id"]):
            status, output = teams.kith("a", "logs", word, "--all")
            expect("`kith logs %s`: %s" % (word, output), (status != 0, "SAID" in output), (True, False))
        for path in ("b-past/logs", *("%s-past/logs/%s?node=%s" % (team, theirs["id"], theirs["node"]) for team in "ab")):
            status, body = teams.request("GET", "/services/" + path, None)
            expect("%s: %s" % (path, body), (status in (403, 404), "SAID" in str(body)), (True, False))


def exec_sessions_stay_with_their_team(teams):
    """Over HTTP, A runs a program in its own instance. It neither starts one in B's, nor continues B's session."""
    def post(who, instance, body):
        status, text = teams.request("POST", "/instances/%s/exec" % instance, body, who)
        return status, json.loads(text)

    def start(who, instance):
        status, first = post(who, instance, {"argv": ["cat"]})
        expect("the start in %s: %s" % (instance, first), status, 200)
        return {"session": first["session"], "node": first["node"]}

    def typed(who):
        return {"input": base64.b64encode(b"typed by " + who.encode()).decode(), "input_ends": True, "wait_ms": 1000}

    def expect_own_echo(who, instance, session):
        output = wait("the echo", lambda: post(who, instance, {**session, **typed(who)})[1].get("output"), 60)
        expect("the output in " + instance, base64.b64decode(output).decode(), "typed by " + who)

    def expect_refusal(instance, body):
        status, answer = post("a", instance, body)
        expect("the refusal of %s in %s: %d %s" % (body, instance, status, answer), status in (403, 404), True)

    expect_own_echo("a", "a-web", start("a", "a-web"))
    names = ("b-shop", "b-shop/0", teams.running("b-shop")["id"])
    theirs = start("b", "b-shop")
    for name in names:
        for body in ({"argv": ["cat", "marker"]}, {**theirs, **typed("a")}, {**theirs, "end": True}):
            expect_refusal(name, body)
    # The permission is checked for the instance in the path, so the session has to belong to that instance.
    for body in (theirs, {"session": theirs["session"]}, {"session": theirs["session"], "argv": ["true"]}):
        expect_refusal("a-web", {**body, **typed("a")})
    expect_refusal("b-shop", {**theirs, "end": True})  # even after requests with this id that were permitted for a-web
    expect_own_echo("b", "b-shop", theirs)


def backups_stay_with_their_team(teams):
    """A neither sees nor restores B's backups, also not into a service of its own that has the same target."""
    target = pathlib.Path(teams.cluster.folder, "backups")
    target.mkdir()
    teams.must(None, "secret", "set", "backup-password", text="of the administrator")
    kept = {**SLEEP, "data": "state", "user": "auto", "backup": str(target)}
    teams.applies(None, {"service": "a-kept", **kept}, {"service": "b-kept", **kept})
    wait("both backups", lambda: teams.must(None, "backups").count(" ok ") == 2, 180)
    for words in (["backups", "b-kept"], ["backups", "ls", "b-kept"], ["backups", "ls", "a-kept", "--from", "b-kept"],
                  ["backups", "run", "b-kept"], ["restore", "b-kept"], ["restore", "a-kept", "--from", "b-kept"],
                  ["restore", "--drill", "b-db"], ["restore", "--drill", "-p", "b"],
                  ["backups", "accept", "b-kept"], ["backups", "release", "b-kept"],
                  ["restore", "a-kept", "--from", "b-gone"], ["backups", "secrets", str(target / "b-kept")]):
        denied(teams, " on ", *words)
    denied(teams, "not the name of a service", "restore", "a-kept", "--from", "a-kept/../b-kept")
    expect("A's list", [b["service"] for b in json.loads(teams.must("a", "-o", "json", "backups"))], ["a-kept"])
    expect_in("A's own restore", "restored snapshot", teams.must("a", "restore", "a-kept"))
    teams.must(None, "rm", "a-kept", "b-kept")


def forwarded(teams, service, port):
    """The response to a request through `kith forward`."""
    with socket.socket() as free:
        free.bind(("127.0.0.1", 0))
        local = free.getsockname()[1]
    command = [teams.cluster.program("kith"), "-a", teams.peer.socket, "forward", service, "%d:%s" % (local, port)]
    with subprocess.Popen(command, env={**os.environ, "KITH_TOKEN": teams.tokens["a"]}, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True) as process:
        try:
            with socket.socket() as client:
                client.settimeout(60)
                wait("the local port", lambda: process.poll() is not None or client.connect_ex(("127.0.0.1", local)) == 0, 60)
                client.sendall(b"GET / HTTP/1.0\r\n\r\n")
                response = b"".join(iter(lambda: client.recv(4096), b"")).decode()
        except OSError:
            response = ""
        finally:
            process.terminate()
        output = response + process.stdout.read()
    teams.check_output("kith forward", output)
    return output


def forward_reaches_only_own_ports(teams):
    """`kith forward` to a service on the host's network reaches its own ports only."""
    own = re.search(r"httpd.*:(\d+)", pathlib.Path("/proc/%d/cmdline" % teams.running("a-web")["pid"]).read_text())[1]
    expect_in("A's own port", "PAGE-OF-A", forwarded(teams, "a-web", own))
    for service, port in (("a-web", teams.fill("@ROOT_PORT@")), ("a-web", FIXED), ("a-hostbox", teams.fill("@ROOT_PORT@"))):
        output = forwarded(teams, service, port)
        expect("port %s through %s: %s" % (port, service, output), ("run on node:*" in output, "PAGE-OF-B" in output), (True, False))


def other_ways_in(teams):
    """Batches, HTTP, jobs and rollbacks need what an apply needs."""
    rooted = {"service": "a-rooted", **SLEEP, "count": 0, "user": "root"}
    denied(teams, "run on node:*", "batch", "-", text=json.dumps({"batch": "a", "commands": [{"apply": rooted}]}))
    denied(teams, "run on node:*", "run", "-", text=json.dumps({"service": "a-once", "run": {"exec": ["id"]}, "user": "root"}))
    expect("the status of an apply over HTTP", teams.request("PUT", "/services", rooted)[0], 403)
    teams.applies(None, rooted)
    for words in (["scale", "a-rooted", "0"], ["restart", "a-rooted"]):
        teams.must("a", *words)
    teams.applies(None, {"service": "a-rooted", **SLEEP, "count": 0})
    denied(teams, "run on node:*", "rollback", "a-rooted")


def a_tag_never_becomes_a_service_of_b(teams):
    """A share of `traffic` for a name that B takes later stays with A's own instances."""
    teams.applies("b", {"service": "b-later", **serve("LATER-OF-B"), "ingress": {"host": "later.example"}})
    teams.answers("later.example", "LATER-OF-B")
    teams.answers("a.example", "PAGE-OF-A")
    expect("A's name", {teams.get(8080, "a.example") for _ in range(10)}, {"PAGE-OF-A"})


def needs_do_not_hold_b(teams):
    """B stops and removes a service that A's service needs, even while that one takes a day to stop."""
    teams.must(None, "role", "apply", "-", text='role: c\nrules: [{may: run, on: "service:a-*"}, {may: see, on: "service:b-*"}]')
    teams.tokens["c"] = teams.must(None, "token", "create", "c", "--role", "c").split()[0]
    teams.applies("b", {"service": "b-first", **SLEEP})
    teams.applies("c", {"service": "a-slow", "needs": ["b-first"], "stop": {"grace": "24h", "after": "off"}, "min_up": "100ms",
                        "run": {"exec": ["/bin/sh", "-c", "trap '' TERM; echo deaf; exec sleep 1000"]}})
    wait("a-slow to ignore its signal", lambda: "deaf" in teams.kith("c", "logs", "a-slow")[1], 120)
    output = teams.must("b", "stop", "b-first", "--wait", "--timeout", "60s")
    expect("what B learns: " + output, ("still needed by" in output, "a-slow" in output), (True, False))
    teams.must("b", "start", "b-first", "--wait", "--timeout", "60s")
    teams.must("c", "stop", "a-slow")
    teams.must("b", "rm", "b-first", "--wait", "--timeout", "60s")


def names_move_and_are_shared_within_a_team(teams):
    """A team shares its name by paths, and moves it to another service; then another team can take it."""
    def site(name, page, path="/"):
        files = {"run": {"exec": ["/bin/sh", "-c", "mkdir -p api; echo %s | tee index.html > api/index.html; "
                                  "exec busybox httpd -f -p ${addr}:${port.http}" % page]}}
        return {"service": name, **serve(page), **files, **({"ingress": {"host": "team.example", "path": path}} if path else {})}

    teams.applies("a", site("a-one", "ONE"))
    status, output = teams.apply("a", site("a-two", "TWO"))
    expect("a second claim: " + output, (status, "belongs to the service a-one" in output), (1, True))
    teams.applies("a", site("a-two", "TWO", "/api"))
    teams.answers("team.example", "TWO", "/api/")
    teams.answers("team.example", "ONE")
    teams.applies("a", site("a-one", "ONE", None), site("a-two", "TWO"))
    teams.answers("team.example", "TWO")
    teams.must("a", "rm", "a-two")
    teams.applies("b", site("b-next", "NEXT"))
    denied(teams, "<owner>", "rollback", "a-one")
    teams.answers("team.example", "NEXT")


def wildcards_and_certificates_stay_with_their_team(teams):
    """Neither a wildcard nor a name below one is taken from B. A cannot change the HTTPS settings, or see B's certificates."""
    def site(name, ingress):
        return {"service": name, **serve("PAGE"), "count": 0, "ingress": ingress}

    teams.applies("b", site("b-names", ["www.exact.example", "*.wild.example"]))
    for name in ("*.exact.example", "*.wild.example", "www.wild.example"):
        status, output = teams.apply("a", site("a-names", ["mine.example", name]))
        expect("A claims %s: %s" % (name, output), (status, "<owner>" in output), (1, True))
    for words in (["enable", "a@a.example", "--accept-terms", "--ca", "https://127.0.0.1:1/dir"], ["disable"], ["retry", "shop.example"]):
        denied(teams, "run on cluster", "certs", *words)
    denied(teams, "run on", "certs", "dns", "exec", "--env", "EXEC_PATH=/bin/true")
    teams.applies("a", site("a-names", {"host": "mine.example", "certificate": "a-password"}))
    wait("A's secret to be refused", lambda: "no certificate in PEM" in teams.must("a", "certs"), 60)
    expect_not_in("B's names in A's list", "wild.example", teams.must("a", "certs"))


@contextlib.contextmanager
def responding(address, response):
    """The URL of a server that sends this response to every request."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.wfile.write(response.encode())

    with http.server.ThreadingHTTPServer((address, 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield "http://%s:%d/" % server.server_address
        finally:
            server.shutdown()


def artifacts_reach_no_local_port(teams):
    """A's artifact is not fetched from a loopback port, also not by a redirect or through the host's proxy."""
    refusal, local = "needs a token with run on node:*", teams.fill("http://127.0.0.1:@ROOT_PORT@/")
    with responding(teams.peer.addr, "HTTP/1.0 302 Found\r\nLocation: %s\r\n\r\n" % local) as redirect:
        for k, url in enumerate((local, local.replace("//", "//example.invalid@"), redirect)):
            name = "a-local%d" % k
            teams.applies("a", {"service": name, **SLEEP, "artifact": {"url": url, "sha256": "0" * 64}})
            wait("the refusal of " + url, lambda name=name: refusal in teams.must("a", "why", name), 60)
            teams.must("a", "rm", name)
    file = pathlib.Path(teams.cluster.folder, "fetched")
    with responding("127.0.0.1", "HTTP/1.0 200 OK\r\n\r\nproxied") as proxy:
        for url, wanted in ((local, (True, "")), ("http://app.example/", (False, "proxied"))):
            done = subprocess.run([teams.cluster.program("kith-image"), "get", url, file], capture_output=True, text=True, timeout=60,
                                  env={"http_proxy": proxy, "KITH_SOCKET_MARK": "1"}, check=False)
            expect("%s with a proxy: %s" % (url, done.stderr), (refusal in done.stderr, file.read_text()), wanted)


@contextlib.contextmanager
def tunnelled_dashboard(teams, who):
    """Runs `kith dashboard` without ssh. Yields a function for requests through its tunnel, and its ticket."""
    env = {**os.environ, "KITH_DIR": teams.cluster.operator, "BROWSER": "true", **({"KITH_TOKEN": teams.tokens[who]} if who else {})}
    with subprocess.Popen([teams.cluster.program("kith"), "-a", "tcp://%s:5488" % teams.peer.addr, "dashboard", "0:5486"], env=env,
                          stderr=subprocess.PIPE, text=True) as command:
        def request(method, path, body=None, headers=None):
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", int(port), timeout=60)) as connection:
                connection.request(method, path, body, headers or {})
                response = connection.getresponse()
                return response.status, response.read().decode(), response.getheader("Set-Cookie", "").partition(";")[0]

        try:
            expect_in("the first line", "signs you in", command.stderr.readline())
            port, ticket = re.search(r":(\d+)/ui/#token=(\S+)", command.stderr.readline()).groups()
            yield request, ticket
        finally:
            command.terminate()
        expect("the status after " + command.stderr.read(), command.wait(), 0)


def the_dashboard_tunnel_grants_nothing(teams):
    """It has no anonymous view, although it ends on the host. A session has the roles of its token or key."""
    teams.applies("a", {"service": "a-tunnel", **SLEEP})
    for who in ("a", None):
        with tunnelled_dashboard(teams, who) as (request, ticket):
            for path in ("/api/v1/services", "/v1/catalog/services", "/metrics"):
                expect("a guest's " + path, request("GET", path)[0] in (401, 403), True)
            status, body, cookie = request("POST", "/ui/session", ticket)
            expect("signing in: " + body, status, 200)
            session = {"Cookie": cookie, "X-Kith-Session-Key": json.loads(body)["key"]}
            services = [service["name"] for service in json.loads(request("GET", "/api/v1/services", headers=session)[1])]
            expect("the services of A and B", ("a-tunnel" in services, "b-shop" in services), (True, not who))
            if who:
                expect("a change of B", request("DELETE", "/api/v1/services/b-shop", headers=session)[0] in (403, 404), True)
            else:
                expect("a change", request("DELETE", "/api/v1/services/a-tunnel", headers=session)[0] // 100, 2)
    expect_not_in("the tokens", "kith dashboard", teams.must(None, "token", "list", "-o", "json"))


STEPS = [commands_on_b, artifacts_reach_no_local_port, forward_reaches_only_own_ports, other_ways_in, a_tag_never_becomes_a_service_of_b,
         needs_do_not_hold_b, names_move_and_are_shared_within_a_team, wildcards_and_certificates_stay_with_their_team,
         variables_stay_with_their_team, logs_stay_with_their_team, backups_stay_with_their_team,
         exec_sessions_stay_with_their_team, the_dashboard_tunnel_grants_nothing]
