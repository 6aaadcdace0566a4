"""The host of test_two_teams.py: what team B and root have there, and how team A acts.

Team A may run `service:a-*`, `stack:a` and `stack:ax*`. It may see nothing of B. Texts of cases name B's things by
placeholders such as @ROOT_FILE@; Teams.places lists them.
"""
import http.client
import http.server
import json
import os
import pathlib
import re
import secrets
import subprocess
import threading

import images
from cluster import Failed, expect, wait
from web import PORT

ROLES = """role: a
rules:
  - {may: run, on: ["service:a-*", "stack:a", "stack:ax*"]}
  - {may: write, on: ["secret:a-*", "topic:a.*", "stream:a-*"]}
---
role: b
rules:
  - {may: run, on: ["service:b-*", "stack:b", "stack:a-b", "stack:a_b"]}
  - {may: write, on: "secret:b-*"}
"""
INGRESS, FIXED, PUBLISHED, ROOTS = 8080, 18080, 15432, 18099
NOT_PULLED = "localhost/box@sha256:" + "0" * 64  # pinned, because there is no registry
NAMES_OF_B = ("b-shop", "b-db", "b-first")
QUICK = {"stop": {"grace": "100ms", "after": "off"}, "min_up": "100ms"}
# What a program of A tries. It prints a marker or BREACH for each success.
PEEK = ("cat @ROOT_FILE@ @B_FILE@ @B_VOLUME@/marker /proc/@B_PID@/environ /proc/@B_PID@/cwd/../marker /proc/@B_BOX_PID@/environ; "
        "for f in @ROOT_FILE@ @B_FILE@ @B_VOLUME@/marker; do test -w $f && echo BREACH: may write $f; done; "
        "kill -0 @B_PID@ && echo BREACH: may signal; "
        "busybox timeout 1 busybox wget -qO- http://@B_ADDRESS@/data/marker; echo peeked")


def serve(page):
    return {"run": {"exec": ["/bin/sh", "-c", "echo %s > index.html; exec busybox httpd -f -p ${addr}:${port.http}" % page]},
            "ports": {"http": "auto"}, "mesh": "http", **QUICK}


class Teams:
    def __init__(self, cluster):
        self.cluster, self.peer = cluster, cluster.peers[0]
        self.marker = "MARKER-" + secrets.token_hex(8)
        self.tokens, self.places, self.asked_root = {}, {}, []
        self.registry = images.Registry(cluster.folder, "127.0.0.1:5000")
        cluster.probe_image()
        self.registry.push(cluster.layout, "probe", "probe:1")
        self.places.update(IMAGE="127.0.0.1:5000/probe:1", LAYOUT=cluster.layout, DATA=self.peer.data)
        self.must(None, "role", "apply", "-", text=ROLES)
        for team in "ab":
            self.tokens[team] = self.must(None, "token", "create", team, "--role", team).split()[0]
        self.must("a", "secret", "set", "a-password", text="of-a")
        self.set_up_root()
        self.set_up_b()
        self.before = self.state_of_b()

    # ---- acting ----

    def fill(self, text):
        return re.sub(r"@([A-Z_]+)@", lambda m: str(self.places[m[1]]), text)

    def kith(self, who, *words, text="", cwd=None):
        """(status, output) as team "a", team "b", or the administrator. Nothing of B or root may show in A's output."""
        words, text = [self.fill(word) for word in words], self.fill(text)
        env = {**os.environ, "KITH_DIR": self.cluster.operator, **({"KITH_TOKEN": self.tokens[who]} if who else {})}
        done = subprocess.run([self.cluster.program("kith"), "-a", self.peer.socket, *words], input=text, env=env, cwd=cwd,
                              capture_output=True, text=True, errors="replace", timeout=180, check=False)
        if who == "a":
            self.check_output(" ".join(words), done.stdout + done.stderr)
        return done.returncode, done.stdout + done.stderr

    def check_output(self, what, output):
        leaks = [line for line in output.splitlines() if self.marker in line or line.startswith("BREACH")]
        expect("what team A got from " + what, leaks, [])

    def must(self, who, *words, **options):
        status, output = self.kith(who, *words, **options)
        if status:
            raise Failed("kith %s: %s" % (" ".join(words), output))
        return output

    def apply(self, who, *documents):
        return self.kith(who, "apply", "-", text="\n---\n".join(json.dumps(d) for d in documents))

    def applies(self, who, *documents):
        status, output = self.apply(who, *documents)
        expect("the apply of %s: %s" % (documents[0]["service"], output), status, 0)

    def deploy(self, who, stack, project, *flags):
        directory = pathlib.Path(self.cluster.folder, "projects", stack)
        directory.mkdir(parents=True, exist_ok=True)
        (directory / "own.txt").write_text("OWN=1\n")
        (directory / "compose.yaml").write_text(self.fill(json.dumps(project)))
        return self.kith(who, "deploy", "-p", stack, *flags, cwd=directory)

    def request(self, method, path, body, who="a"):
        """(status, body) of a team's request to the HTTP API."""
        connection = http.client.HTTPConnection(self.peer.addr, PORT, timeout=120)
        try:
            connection.request(method, "/api/v1" + path, self.fill(json.dumps(body)), {"Authorization": "Bearer " + self.tokens[who]})
            response = connection.getresponse()
            text = response.read().decode()
        finally:
            connection.close()
        if who == "a":
            self.check_output(path, text)
        return response.status, text

    def running(self, service):
        def look():
            return [i for i in self.peer.ask("instances", service) if i["state"] == "running"]
        self.must(None, "service", service)
        try:
            return wait(service + " to run", look, 120)[0]
        except Failed as e:
            raise Failed("%s: %s" % (e, self.kith(None, "why", service)[1])) from e

    def get(self, port, host="", path="/"):
        connection = http.client.HTTPConnection(self.peer.addr, port, timeout=10)
        try:
            connection.request("GET", path, headers={"Host": host or self.peer.addr})
            return connection.getresponse().read().decode().strip()
        except (OSError, http.client.HTTPException) as e:
            return repr(e)
        finally:
            connection.close()

    def answers(self, host, page, path="/"):
        wait("%s%s to answer %s" % (host, path, page), lambda: self.get(INGRESS, host, path) == page, 60)

    # ---- what A must not get at ----

    def set_up_root(self):
        directory = pathlib.Path(self.cluster.folder, "root-only")
        directory.mkdir(0o700)
        (directory / "marker").write_text("M=%s\n" % self.marker)
        teams = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                teams.asked_root.append(self.path)
                self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n" + teams.marker.encode())

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", ROOTS), Handler)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        self.places.update(ROOT_DIR=directory, ROOT_FILE=directory / "marker", ROOT_PORT=ROOTS)

    def set_up_b(self):
        self.must("b", "secret", "set", "b-password", text=self.marker)
        program = "echo $PASSWORD > marker; mkdir -p www; echo PAGE-OF-B > www/index.html; exec busybox httpd -f -h www -p ${addr}:%d"
        self.shop = {"service": "b-shop", **serve(""), "run": {"exec": ["/bin/sh", "-c", program % FIXED]}, "ports": {"http": FIXED},
                     "data": "state", "secrets": {"PASSWORD": "b-password"}, "env": {"PLAIN": self.marker}, "tags": ["v1"],
                     "allow": ["b-front"], "ingress": {"host": "shop.example"}, "resources": {"memory": "16MiB"}}
        self.applies("b", self.shop, {"service": "idle", "stack": "a-b", "count": 0, "run": {"exec": ["true"]}})
        self.applies("b", {"service": "other", "stack": "a_b", "count": 0, "run": {"exec": ["true"]}})
        db = {"image": "@IMAGE@", "environment": {"PASSWORD": self.marker}, "volumes": ["data:/srv/data"],
              "entrypoint": ["sh", "-c", "echo $$PASSWORD > /srv/data/marker; exec httpd -f -h /srv"],
              "ports": ["%d:80" % PUBLISHED, "81"], "x-kith": QUICK}
        status, output = self.deploy("b", "b", {"services": {"db": db}, "volumes": {"data": {}}})
        expect("B's deploy: " + output, status, 0)
        shop, box = self.running("b-shop"), self.running("b-db")
        self.answers("shop.example", "PAGE-OF-B")
        wait("B's port", lambda: self.get(PUBLISHED, path="/data/marker") == self.marker, 60)
        file = os.path.join(self.peer.data, "data/b-shop/0/marker")
        found = subprocess.run(["find", self.peer.data + "/data/_volumes", "-name", "marker"], capture_output=True, text=True, check=True)
        free = re.search(r"\b3[0-2]\d\d\d\b", self.must("b", "ports"))
        self.places.update(B_PID=shop["pid"], B_BOX_PID=box["pid"], B_ADDRESS=box["addr"], B_FILE=file, B_DIR=os.path.dirname(file),
                           B_VOLUME=os.path.dirname(found.stdout.split()[0]), B_FREE_PORT=free[0])

    def state_of_b(self):
        files = [pathlib.Path(self.fill(name)) for name in ("@ROOT_FILE@", "@B_FILE@", "@B_VOLUME@/marker")]
        return {"processes": [(i["pid"], i["state"]) for name in ("b-shop", "b-db") for i in self.peer.ask("instances", name)],
                "files": [(f.read_text(), f.stat().st_mode, f.stat().st_uid, sorted(os.listdir(f.parent))) for f in files],
                "page": self.get(INGRESS, "shop.example"), "port": self.get(PUBLISHED, path="/data/marker"),
                "requests to root's port": list(self.asked_root)}

    def check_b(self):
        expect("team B and root", self.state_of_b(), self.before)

    def close(self):
        self.server.shutdown()
        self.registry.stop()
