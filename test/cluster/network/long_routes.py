#!/usr/bin/python3
"""Routes of the ingress on two hosts, seen from outside. Each service has one instance, so one host has to forward."""
import base64
import contextlib
import functools
import hashlib
import http.client
import json
import os
import pathlib
import re
import signal
import socket
import subprocess
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import Failed, Skipped, eventually, expect, expect_in, expect_not_in, finish, on, story, wait  # noqa: E402
from networked import NetworkedCluster, inside, run_in  # noqa: E402
from proxied import provide_haproxy, request  # noqa: E402

PATIENCE_S = 180
PASSWORD = "sesame: open, with more than sixteen bytes"
BCRYPT = "$2y$05$abcdefghijklmnopqrstuurvzK3C67HR4OEK1lfPCH8ha2JDI7X62"  # of PASSWORD

# Echoes requests on two ports. /verify behaves like the forward-auth endpoint of Authelia.
APPLICATION = r"""
import http.server, json, sys, threading
class Web(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    def do_GET(self):
        body = self.rfile.read(int(self.headers["Content-Length"] or 0)).decode()
        seen = {name.lower(): ",".join(self.headers.get_all(name)) for name in self.headers}
        text = json.dumps({**seen, "path": self.path, "body": body, "port": self.server.label, "served": "SERVED"}).encode()
        head = b"200 OK\r\nServer: echo\r\nRemote-User: ann"
        if self.path.startswith("/verify") and self.headers["Cookie"] != "session=good":
            head = b"302 Found\r\nLocation: https://login.example/\r\nSet-Cookie: a=1\r\nSet-Cookie: b=2"
            text = text.replace(b"SERVED", b"")
        self.wfile.write(b"HTTP/1.1 %s\r\nContent-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n"
                         % (head, len(text), text))
    do_POST = do_GET
    def log_message(self, *args):
        pass
for label, port in (("admin", sys.argv[3]), ("http", sys.argv[2])):
    server = http.server.ThreadingHTTPServer((sys.argv[1], int(port)), Web)
    server.label = label
    threading.Thread(target=server.serve_forever).start()
"""
SSO = {"service": "login", "port": "http", "path": "/verify?a=b", "copy_headers": ["Remote-User", "Remote-Groups"]}
ROUTES = [
    {"host": ["shop.example", "*.shop.example"]},
    {"host": "shop.example", "path": "/admin", "basic_auth": {"secret": "staff", "realm": "100% staff", "remove_header": True,
                                                              "user_header": "X-User"}},
    {"host": "shop.example", "path": "/admin/public"},
    {"host": "shop.example", "path": "/metrics", "match": "exact", "allow_from": ["192.0.2.0/24", "2001:db8::/32"]},
    {"host": "shop.example", "path": "/sso", "forward_auth": SSO},
    {"host": "secret.shop.example", "basic_auth": "staff"},
    {"host": "shop.example", "path": "/api", "match": "prefix", "port": "admin", "strip_prefix": ["/api/v1", "/api"]},
    {"host": "www.example", "redirect_to": {"url": "shop.example", "status": 301}},
    {"host": "old.example", "path": "/", "match": "exact", "redirect_to": "/start?a=%20"},
    {"host": "old.example", "redirect_to": {"regex": r"^http://old\.(\w+)/item/(\d+)", "replacement": "https://new.${1}/p/$2"}},
    {"host": "paths.example", "add_prefix": "/site"},
    {"host": "paths.example", "path": "/one", "replace_path": "/index.php"},
    {"host": "paths.example", "path": "/old", "replace_path": {"regex": "old", "replacement": "new"}},
    {"host": "paths.example", "path": "/all", "replace_path": {"regex": "(.*)", "replacement": "/x$1"}},
    {"host": "paths.example", "path": "/slow", "replace_path": {"regex": "(a+)+$", "replacement": "b"}},
    {"host": "headers.example", "request_headers": {"X-Stage": "%[src]", "Cookie": ""}, "compress": True,
     "response_headers": {"X-Frame-Options": "DENY", "Server": ""}},
    {"host": "limited.example", "rate_limit": {"requests": 3, "per": "24h"}},
    {"host": "closed.example", "maintenance": True},
]


def write(lab, name, text):
    path = pathlib.Path(lab.folder, name)
    path.write_text(text, encoding="utf-8")
    return str(path)


def apply(lab, name, check=True, **keys):
    service = {"service": name, "run": {"exec": ["/usr/bin/python3", "-S", lab.application, "${addr}", "${port.http}", "${port.admin}"]},
               "ports": {"http": "auto", "admin": "auto"}, "mesh": {"http": "http"}, "rollback": "off", "stop": {"after": "1ms"},
               "check": {"tcp": "http", "every": "500ms", "timeout": "30s"}, **keys}
    return lab.peers[0].kith("apply", "--timeout", "120s", write(lab, "service.yaml", json.dumps(service, indent=1)), timeout=150,
                             check=check)


def login(user, password=PASSWORD):
    return {"Authorization": "Basic " + base64.b64encode(("%s:%s" % (user, password)).encode()).decode()}


def openssl_hash(kind, password=PASSWORD):
    return subprocess.run(["openssl", "passwd", "-" + kind, password], capture_output=True, text=True, check=True).stdout.strip()


def fetch(lab, peer, url, headers=None, body=None):
    """The `status`, the `text`, the response's headers in title case, and what the application saw in lower case."""
    host, _, path = url.partition("/")
    with inside(lab.outside):
        status, received, text = request(peer.addr, "/" + path, [("Host", host), *(headers or {}).items()], body)
    return {"status": status, "text": text.decode(), **{name.title(): ",".join(received.get_all(name)) for name in received},
            **(json.loads(text) if text.startswith(b"{") else {})}


def gives(lab, url, wanted, headers=None, body=None):
    def read(peer):
        found = fetch(lab, peer, url, headers, body)
        return {key: found.get(key) for key in wanted}

    eventually(url, lab.peers, read, wanted, PATIENCE_S)


def refuses(lab, url, status, headers=None):
    """Unlike gives(), it does not allow for a single response of the application."""
    for peer in lab.peers:
        expect_not_in("%s with %s" % (url, headers), "SERVED", wait(url, functools.partial(fetch, lab, peer, url, headers), 60)["text"])
    gives(lab, url, {"status": status}, headers)


def paths_and_ports(lab):
    """Each route has its own path, port and rewrite."""
    users = {kind: openssl_hash(kind) for kind in ("apr1", "1", "5", "6")}
    users.update(bcrypt=BCRYPT, sha="{SHA}" + base64.b64encode(hashlib.sha1(PASSWORD.encode()).digest()).decode())
    lab.peers[0].kith("secret", "set", "staff", write(lab, "staff", "# staff\n" + "".join("%s:%s\r\n" % one for one in users.items())))
    apply(lab, "login", allow=["web"], fallback={"status": 200})
    apply(lab, "web", ingress=ROUTES)
    apply(lab, "other", ingress={"host": "shop.example", "path": "/other", "basic_auth": "staff"})
    gives(lab, "shop.example/other", {"status": 401})
    for url, port, path, prefix in (("/", "http", "/", None), ("/admins", "http", "/admins", None),
                                    ("/a%2Fb//C;x?../", "http", "/a%2Fb//C;x?../", None), ("/metrics/x", "http", "/metrics/x", None),
                                    ("/admin/public/100%25", "http", "/admin/public/100%25", None), ("/apis", "admin", "/s", "/api"),
                                    ("/api/v1/x?q", "admin", "/x?q", "/api/v1"), ("/api/v1", "admin", "/", "/api/v1")):
        gives(lab, "shop.example" + url, {"port": port, "path": path, "x-forwarded-prefix": prefix, "kith-route": None},
              {"Kith-Route": "0 admin public /", "X-Forwarded-Prefix": "/forged"})
    slow = "/slow/" + "a" * 2000 + "!"
    for url, path, previous in (("/a?q", "/site/a?q", None), ("/one/a?q", "/index.php?q", "/one/a"), ("/old/old", "/new/new", "/old/old"),
                                ("/all/a", "/x/all/a", "/all/a"), (slow, slow, None)):
        gives(lab, "paths.example" + url, {"path": path, "x-replaced-path": previous})
    refuses(lab, "paths.example/%2e./admin", 400)


def redirects_and_headers(lab):
    """Redirects, headers, compression and the maintenance page."""
    gives(lab, "www.example/a?b", {"status": 301, "Location": "http://shop.example/a?b"})
    gives(lab, "www.example/a", {"status": 308}, body=b"")
    gives(lab, "old.example/?b", {"status": 302, "Location": "http://old.example/start?a=%20"})
    gives(lab, "old.example/item/12/x?y", {"status": 302, "Location": "https://new.example/p/12/x?y"})
    gives(lab, "old.example/start", {"status": 200})
    gives(lab, "headers.example/", {"x-stage": "%[src]", "cookie": None, "X-Frame-Options": "DENY", "Server": None}, {"Cookie": "a=b"})
    eventually("compression", lab.peers, lambda peer: b"content-encoding: gzip" in exchange(
        lab, peer, b"GET / HTTP/1.1\r\nHost: headers.example\r\nAccept-Encoding: gzip\r\nConnection: close\r\n\r\n"), True, PATIENCE_S)
    refuses(lab, "closed.example/", 503)


def passwords(lab):
    """Each kind of hash admits only its password, also after a login. Only root can read the hashes."""
    gives(lab, "shop.example/admin", {"status": 401, "Www-Authenticate": 'Basic realm="100% staff"'})
    for user in ("apr1", "1", "5", "6", "bcrypt", "sha"):
        gives(lab, "shop.example/admin/", {"status": 200, "x-user": user, "x_user": None, "authorization": None},
              {**login(user), "X_User": "root"})
        for wrong in ("", PASSWORD + "x"):
            refuses(lab, "shop.example/admin/", 401, login(user, wrong))
    for header in (login("nobody")["Authorization"], login("", "")["Authorization"], "Bearer x", "Basic", "Basic !", "Basic YQ=="):
        refuses(lab, "shop.example/admin/", 401, {"Authorization": header})
    gives(lab, "shop.example/", {"status": 200, "x-user": None, "remote-user": None}, {"X-User": "root", "Remote-User": "root"})
    for name in ("haproxy.cfg", "users.map"):
        expect("access of others to " + name, os.stat(os.path.join(lab.peers[0].data, "mesh", name)).st_mode & 0o077, 0)


def exchange(lab, peer, data):
    """Everything that the ingress sends until it closes the connection."""
    try:
        with inside(lab.outside), socket.create_connection((peer.addr, 80), timeout=60) as connection:
            connection.sendall(data)
            return b"".join(iter(lambda: connection.recv(65536), b""))
    except OSError as error:
        raise Failed(repr(error)) from error


def fetch_by_http2(lab, peer, host, target):
    with inside(lab.outside):
        return subprocess.run(["curl", "-si", "--noproxy", "*", "--max-time", "60", "--http2-prior-knowledge", "-H", "Host: " + host,
                               "--request-target", target, "http://" + peer.addr], capture_output=True, check=False).stdout


def no_spelling_avoids_protection(lab):
    """No spelling of a protected name or path reaches the open route beside it, by HTTP/1.1 or HTTP/2."""
    forms = ["/@", "/@/", "//@", "/./@", "/x/../@", "/x/%2e%2E/@", "/x/..;/@", "/x/..%2f@", "/x\\..\\@", "/\\@", "/%2f@", "/%5c@", "/@;x",
             "/;x/@", "/;%2fx/@", "/@%3bx", "/@%2f", "/@%00", "/@%20", "/@%09", "/@.", "/@%3f", "/@#x", "/@%zz", "/x/%252e%252e/@",
             "@", "@/", "http://shop.example/@", "http://x.shop.example/@", "/admin/public/../../@"]
    cases = [("shop.example", form.replace("@", word)) for word in ("admin", "metrics", "other") for form in forms]
    cases += [("shop.example", path) for path in ("/ADMIN", "/%61dmin", "/%2561dmin/%25", "/%61dmin/PUBLIC", "/Sso", "/METRICS/")]
    cases += [(host, "/") for host in ("SECRET.shop.example", "secret.shop.example.", "secret.shop.example.:80", "x@secret.shop.example",
                                       "%73ecret.shop.example", "x,secret.shop.example", "secret.shop.example..")]
    cases += [("shop.example:/admin/public", "/admin")]
    peer = lab.peers[0]
    wait("HTTP/2", lambda: b"SERVED" in fetch_by_http2(lab, peer, "x.shop.example", "/"), PATIENCE_S)
    for host, target in cases:
        data = "GET %s HTTP/1.1\r\nHost: %s\r\nX-Forwarded-For: 192.0.2.1\r\nConnection: close\r\n\r\n" % (target, host)
        response = wait("a response", functools.partial(exchange, lab, peer, data.encode()), 60)
        expect("the status class of %s %s" % (host, target), response[:10] in (b"HTTP/1.1 4", b"HTTP/1.0 4"), True)
        if "admin" in target.lower() or target == "/":
            response = fetch_by_http2(lab, peer, host, target)
            # curl 8 takes :authority from an absolute target, and so requests the open name.
            is_open = target.startswith("http://x.") and b'"host": "x.shop.example"' in response
            served = [] if is_open else re.findall(rb'"path": "(.*?)"', response)
            # HAProxy 2.6 moves a path in :authority to the request's path, and routes by the result.
            expect_in("the paths served for %s %s by HTTP/2" % (host, target), served, ([], [b"/admin/public/admin"]))
    gives(lab, "shop.example/", {"status": 200, "x-original-url": None}, {"X-Original-URL": "/admin"})


def addresses_and_rates(lab):
    """Allowlists and rate limits go by the client behind a trusted proxy, and ignore what the client claims."""
    refuses(lab, "shop.example/metrics", 403, {"X-Forwarded-For": "192.0.2.1", "X-Real-IP": "192.0.2.1"})
    lab.peers[0].kith("ingress", "set", "--trusted-proxies", lab.outside_address)
    for client in ("192.0.2.1", "2001:db8::1"):
        gives(lab, "shop.example/metrics", {"status": 200}, {"X-Forwarded-For": client})
    for client in ("192.0.2.1, 198.51.100.1", "2001:db9::1", "nonsense"):
        refuses(lab, "shop.example/metrics", 403, {"X-Forwarded-For": client})
    networks = iter(range(1, 65536))

    def burst(peer):
        """A new client for each attempt, because a reload resets the counters."""
        network = next(networks)
        return [fetch(lab, peer, "limited.example/", {"X-Forwarded-For": "2001:db8:%x::%d" % (network, n)})["status"] for n in range(5)]

    eventually("a burst", lab.peers, burst, [200, 200, 200, 429, 429], PATIENCE_S)
    gives(lab, "limited.example/", {"status": 429}, {"X-Forwarded-For": "192.0.2.1"})
    expect("another client is limited", fetch(lab, lab.peers[0], "limited.example/")["status"] == 429, False)


def single_sign_on(lab):
    """Another service decides. While it is down, not even its fallback admits a client."""
    forged = {"Remote-User": "root", "Remote_Groups": "admins", "X-Forwarded-Uri": "/", "X-Forwarded-Host": "open.example"}
    gives(lab, "Shop.example./sso/a?b", {
        "status": 302, "Location": "https://login.example/", "Set-Cookie": "a=1,b=2", "path": "/verify?a=b", "body": "",
        "x-forwarded-method": "POST", "x-forwarded-proto": "http", "x-forwarded-host": "shop.example", "x-forwarded-uri": "/sso/a?b",
        "x-forwarded-for": lab.outside_address}, forged, b"order")
    session = {"Cookie": "session=good", **forged}
    gives(lab, "shop.example/sso", {"status": 200, "remote-user": "ann", "remote_groups": None, "body": "order"}, session, b"order")
    apply(lab, "login", allow=["web"], fallback={"status": 200}, count=0)
    gives(lab, "shop.example/sso", {"status": 503}, session)
    refuses(lab, "shop.example/sso", 503)


def requests_are_logged(lab):
    """`kith logs` has the served and the refused requests of each host, and a client cannot forge a field."""
    def hosts_that_logged(url, pattern, headers):
        for peer in lab.peers:
            fetch(lab, peer, url, headers)
        lines = map(json.loads, lab.peers[0].kith("logs", "logged/ingress", "-o", "json").splitlines())
        return {line["host"] for line in lines if re.fullmatch(pattern, line.get("text", ""))}

    apply(lab, "logged", ingress=[{"host": "logged.example", "access_log": True, "add_prefix": "/inner"},
                                  {"host": "logged.example", "path": "/staff", "allow_from": ["192.0.2.1"]}])
    start, end = r'[\d.]+ - - \[\d\d/\w{3}/\d{4}(:\d\d){3} \+0000\] "GET ', r' "logged.example" \d+ms'
    for path, headers, middle in (("/a?b=1", {"User-Agent": 'x" |, \xe9'}, r'/a\?b=1 HTTP/1.1" 200 \d+ "-" "x\\x22 \|, \\xE9"'),
                                  ("/staff?" + "q" * 5000, {"Referer": "r" * 5000, "User-Agent": "u" * 5000},
                                   r'/staff\?q{1017}[.]{3} HTTP/1.1" 403 \d+ "r{256}[.]{3}" "u{256}[.]{3}"')):
        read = functools.partial(hosts_that_logged, "logged.example" + path, start + middle + end, headers)
        wait("the line of " + path[:20], lambda read=read: read() == {"h1", "h2"}, PATIENCE_S, 0.5)
    expect("the log of another service", lab.peers[0].kith("logs", "web/ingress", check=False).stdout, "")


def bad_input(lab):
    """A route that cannot work is refused, and the others keep serving."""
    lab.peers[0].kith("secret", "set", "plain", write(lab, "plain", "ann:password\n"))
    for keys, text in (({"basic_auth": "missing"}, "there is no secret missing"), ({"basic_auth": "plain"}, "htpasswd -nB"),
                       ({"forward_auth": "missing"}, "there is no service missing"), ({"forward_auth": "login"}, "`allow` of login"),
                       ({"forward_auth": {"service": "web", "port": "admin"}}, "`mesh: http` on it"),
                       ({"host": "shop.example", "path": "/loop", "redirect_to": "www.example"}, "form a loop")):
        errors = apply(lab, "bad", check=False, ingress={"host": "bad.example", **keys}).stderr
        expect_in("the refusal", text, errors)
        expect_in("its position", "service.yaml:", errors)
    gives(lab, "shop.example/", {"status": 200})


def secrets_are_followed(lab):
    """A new secret replaces the passwords, and an unusable one admits nobody."""
    lab.peers[0].kith("secret", "set", "staff", write(lab, "staff", "nonsense"))
    gives(lab, "shop.example/admin", {"status": 503, "text": "authentication is unavailable\n"}, login("apr1"))
    expect_in("the explanation", "line 1 is not USER:HASH", lab.peers[0].kith("why", "web"))
    wait("the problem", lambda: "admits nobody" in lab.peers[0].kith("status", check=False).stdout, PATIENCE_S)
    lab.peers[0].kith("secret", "set", "staff", write(lab, "staff", "apr1:" + openssl_hash("apr1", "new")))
    gives(lab, "shop.example/admin", {"status": 200}, login("apr1", "new"))
    refuses(lab, "shop.example/admin", 401, login("apr1"))


def open_connection(lab, stack):
    connection = stack.enter_context(contextlib.closing(http.client.HTTPConnection(lab.peers[0].addr, timeout=60)))
    return b"SERVED" in ask_again(lab, connection) and connection


def ask_again(lab, connection):
    with inside(lab.outside), contextlib.suppress(OSError, http.client.HTTPException):
        connection.request("GET", "/", headers={"Host": "late.example"})
        return connection.getresponse().read()
    return b""


def protection_is_added(lab):
    """It applies to connections that were open before. The cache of stale responses keeps nothing of it."""
    apply(lab, "other", ingress="late.example")
    routes = [{"host": "late.example", "basic_auth": {"secret": "staff", "remove_header": True}},
              {"host": "late.example", "path": "/open", "strip_prefix": "/open"}]
    with contextlib.ExitStack() as stack:
        connection = wait("a connection", lambda: open_connection(lab, stack), PATIENCE_S)
        apply(lab, "other", ingress=routes, fallback={"stale": "1h"})
        gives(lab, "late.example/", {"status": 401})
        wait("the old worker to stop listening", lambda: len(listeners(lab)) == 1, PATIENCE_S)
        expect_not_in("the response on the old connection", b"SERVED", ask_again(lab, connection))
    gives(lab, "late.example/private", {"status": 200}, login("apr1", "new"))
    lab.peers[0].kith("scale", "other", "0")
    gives(lab, "late.example/open/uncached", {"status": 503}, {"Cookie": "a=b"})
    refuses(lab, "late.example/open/private", 503)
    apply(lab, "other", count=0, ingress={"host": "late.example", "maintenance": {"page": "back soon"}})
    gives(lab, "late.example/", {"status": 503, "text": "back soon"})


def listeners(lab):
    """The processes that listen on port 80 of the first host."""
    return set(re.findall(r"pid=(\d+)", run_in(lab.host(lab.peers[0]), "ss", "-Hltnp", "sport = 80")))


def describe_container(lab):
    libraries = ["%s:%s:ro" % (path, path) for path in ("/usr", "/lib", "/lib64", lab.application) if os.path.exists(path)]
    return {"image": lab.probe_image(), "entrypoint": ["/usr/bin/python3", "-S", lab.application, "0.0.0.0", "8000", "9000"],
            "expose": [8000, 9000], "volumes": libraries, "stop_signal": "SIGKILL"}


def deploy(lab, password):
    box = describe_container(lab)
    routes = [{"host": "box.example", "port": 8000, "forward_auth": {"service": "sso", "port": 8000, "path": "/verify"}},
              {"host": "box.example", "path": "/admin", "port": 9000, "basic_auth": "users"}]
    project = {"name": "box", "services": {"web": {**box, "x-kith": {"ingress": routes}}, "sso": box},
               "secrets": {"users": {"file": write(lab, "users", "ann:" + openssl_hash("apr1", password))}}}
    lab.peers[0].kith("deploy", "-f", write(lab, "compose.yaml", json.dumps(project)), timeout=300)
    gives(lab, "box.example/admin", {"status": 200, "port": "admin"}, login("ann", password))


def a_compose_project(lab):
    """Routes use the project's secrets and services, and the API shows no hash."""
    deploy(lab, "first")
    gives(lab, "box.example/", {"status": 200, "port": "http"}, {"Cookie": "session=good"})
    refuses(lab, "box.example/", 302)
    deploy(lab, "second")
    refuses(lab, "box.example/admin", 401, login("ann", "first"))
    expect_not_in("the service", "$apr1$", lab.peers[0].kith("-o", "json", "service", "box-web"))
    lab.peers[0].kith("release", "rollback", "-p", "box", timeout=300)
    gives(lab, "box.example/admin", {"status": 200}, login("ann", "first"))


@contextlib.contextmanager
def delayed_reload(lab):
    """Stops the master process of the first host's HAProxy for some seconds. Its worker keeps serving."""
    worker, = wait("one worker", lambda: len(found := listeners(lab)) == 1 and found, PATIENCE_S)
    master = int(re.search(r"PPid:\s+(\d+)", pathlib.Path("/proc", worker, "status").read_text())[1])
    resume = threading.Timer(5, os.kill, (master, signal.SIGCONT))
    os.kill(master, signal.SIGSTOP)
    resume.start()
    try:
        yield
    finally:
        resume.join()


def a_password_from_a_secret_variable(lab):
    """It is in effect when the deploy returns. A plan and a rollback say that they remove it."""
    def kith(*words, check=True):
        done = lab.peers[1].kith(*words, "-p", "wiki", timeout=300, check=False)
        expect(done.stderr, done.returncode == 0, check)
        return done.stdout + done.stderr

    def project(*labels):
        web = {**describe_container(lab), "labels": ["traefik.enable=true", "traefik.http.routers.w.rule=Host(`wiki.example`)",
                                                     "traefik.http.services.w.loadbalancer.server.port=8000", *labels]}
        return "--file=" + write(lab, "wiki.yaml", json.dumps({"x-kith": {"traefik": True}, "services": {"web": web}}))

    protection = "traefik.http.routers.w.middlewares=staff", "traefik.http.middlewares.staff.basicauth.users=${USERS}"
    kith("env", "set", "USERS=ann:plain")
    expect_in("a plain password", "the users of basic_auth: line 1", kith("deploy", project(*protection), check=False))
    kith("env", "set", "USERS=ann:%s,bob:%s" % (BCRYPT, openssl_hash("apr1")))
    kith("deploy", project())
    gives(lab, "wiki.example/", {"status": 200})
    with delayed_reload(lab):
        expect_not_in("the deploy", "earlier routes", kith("deploy", project(*protection)))
        refuses(lab, "wiki.example/", 401)
    for user in ("ann", "bob"):
        gives(lab, "wiki.example/", {"status": 200}, login(user))
    expect_in("the plan", "ingress,passwords,drops protection of wiki.example/", kith("deploy", "--dry-run", project()))
    expect_in("the rollback", "web drops protection of wiki.example/", kith("release", "rollback"))


def a_downgraded_host(lab):
    """Version 0.3.0 serves plain routes, and none of a service with a protected route."""
    release, peer = os.environ.get("KITH_BUILD_0_3_0"), lab.peers[1]
    if not release:
        raise Skipped("$KITH_BUILD_0_3_0 is not set")
    apply(lab, "other", count=0, ingress="plain.example", fallback={"status": 200, "text": "plain"})
    gives(lab, "plain.example/", {"text": "plain"})
    peer.kill()
    current, lab.build = lab.build, release
    peer.start()
    lab.build = current
    for url, status in (("shop.example/", 404), ("shop.example/admin", 404), ("plain.example/", 200)):
        eventually(url, [peer], lambda host, url=url: fetch(lab, host, url)["status"], status, PATIENCE_S)


def main():
    with NetworkedCluster(2) as lab:
        provide_haproxy(lab.folder)
        lab.application = write(lab, "application.py", APPLICATION)
        lab.start().wait_alive(90)
        return story(*on(lab, paths_and_ports, redirects_and_headers, passwords, no_spelling_avoids_protection, addresses_and_rates,
                         single_sign_on, secrets_are_followed, protection_is_added, a_compose_project, a_password_from_a_secret_variable,
                         requests_are_logged, bad_input, a_downgraded_host))


if __name__ == "__main__":
    finish(main)
