#!/usr/bin/python3
"""Control characters in any string of a service file are refused, or are shown as escapes by `kith` and the dashboard."""
import copy
import json
import os
import pty
import random
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from addresses import leave_machine_network  # noqa: E402
from api_client import kith_as, owner_token  # noqa: E402
from cluster import Cluster, expect, expect_in, finish, on, story, wait  # noqa: E402
from drivers.browser import Browser  # noqa: E402
from web import url  # noqa: E402

SEED = int(os.environ.get("KITH_SEED", "1"))
CONTROLS = "\x07\x08\x1b\x7f\x85\x9b\x9d\u061c\u200e\u200f\u2028\u2029\u202a\u202e\u2066\u2069"
SYNTAX = ['"', "'", "\\", "#", " #", ": ", ",", "}", "]", "<b>", "%s", "\n", "\t", "\r", " ", "\u00e9", "\ufeff"]
EXEC = ["prog", "arg"]
# Together they have every key that takes a string. None has an instance, so nothing is fetched or started.
FILES = [
    {"service": "program", "count": 0, "run": {"exec": EXEC}, "ports": {"http": "auto"}, "needs": ["runs"], "wants": ["cache"],
     "check": {"http": "/up", "port": "http"}, "startup": {"exec": EXEC}, "liveness": {"tcp": "http"},
     "resources": {"devices": {"gpu": 1, "model": ["A100"]}}, "before_start": {"exec": EXEC}, "before_stop": {"exec": EXEC},
     "place": {"require": {"disk": "ssd"}, "prefer": {"zone": "eu"}, "over": "zone", "not_with": ["batch"], "near": ["cache"]},
     "mesh": "http", "balance": {"header": "X-User"}, "fallback": {"status": 503, "text": "soon", "type": "text/plain"},
     "allow": ["web"], "ingress": {"host": "shop.example", "path": "/a"}, "export": {"to": ["us"], "ports": ["http"]},
     "env": {"NAME": "value"}, "tags": ["v1"], "meta": {"team": "web"}, "user": "nobody",
     "artifact": {"url": "http://127.0.0.1:9/app", "sha256": "0" * 64},
     "files": {"a.conf": "text", "b.conf": {"text": "one\ntwo\n", "reload": EXEC}}},
    {"service": "function", "count": 0, "run": {"function": EXEC},
     "messages": {"publish": ["a.b"], "subscribe": ["a.c"], "streams": ["A"]},
     "functions": {"a.f": {"version": "1.0.0", "about": "text", "input": {"enum": ["x"]}, "output": {"title": "t"}}}},
    {"service": "job", "run": {"exec": EXEC}, "job": {"cron": "0 3 29 2 *", "zone": "UTC"}, "secrets": {"PW": "pw"}},
    {"service": "box", "count": 0, "run": {"image": "oci:/srv/images:web", "args": EXEC, "workdir": "/app", "hosts": {"db": "10.0.0.1"}},
     "volumes": [{"data": "/data"}, {"host": "/srv/a", "at": "/a"}], "user": "app",
     "mounts": [{"host": "/srv/b", "at": "/b"}, {"tmpfs": "/tmp", "options": "size=1m"}, {"slot": "s", "at": "/s", "subpath": "p"},
                {"device": ":/export", "type": "nfs", "at": "/n"}],
     "network": {"mode": "private", "networks": {"front": {"aliases": ["db"]}}, "dns_search": ["example.com"], "dns_options": ["ndots:2"]},
     "container": {"digest": "sha256:" + "0" * 64, "hostname": "db", "domainname": "example.com", "sysctls": {"net.core.somaxconn": "9"},
                   "cap_add": ["NET_ADMIN"], "groups": ["audio"], "ulimits": {"nofile": 100},
                   "before_stop_user": "root", "before_stop_workdir": "/app",
                   "devices": [{"host": "/dev/zero", "at": "/dev/z"}]}},
]
RUNS = {"service": "runs", "run": {"exec": ["sh", "-c", 'echo "$0"; exec sleep 1000', CONTROLS]},
        "check": {"exec": ["sh", "-c", 'echo "$0"; exit 1', CONTROLS], "fail": 1}}
ABSENT = {"service": "absent", "run": {"exec": ["/no" + CONTROLS]}}
NAMES = [file["service"] for file in FILES + [RUNS, ABSENT]]


def places(value, path=()):
    """Each string of a file: the path of a value or of a key, and whether it is a key."""
    for key, item in value.items() if isinstance(value, dict) else enumerate(value) if isinstance(value, list) else ():
        if isinstance(item, str):
            yield path + (key,), False
        yield from places(item, path + (key,))
        if isinstance(key, str) and path:
            yield path + (key,), True


def with_text(file, path, is_key, text):
    changed = parent = copy.deepcopy(file)
    for key in path[:-1]:
        parent = parent[key]
    if is_key:
        parent[path[-1] + text] = parent.pop(path[-1])
    else:
        parent[path[-1]] += text
    return changed


def expect_no_controls(what, text):
    expect("control characters in %s (seed %d)" % (what, SEED), sorted({"U+%04X" % ord(c) for c in text if c in CONTROLS}), [])


def run(peer, *words, text=""):
    done = kith_as(peer, None, *words, text=text)
    expect_no_controls("kith " + " ".join(words), done.stdout)
    return done


def refusals_show_escapes(cluster):
    """Each string gets control characters or YAML syntax. The files keep whatever is accepted."""
    peer, rng, accepted = cluster.peers[0], random.Random(SEED), 0
    expect("the secret", run(peer, "secret", "set", "pw", text="x").returncode, 0)
    for file in (RUNS, ABSENT):
        expect(file["service"], run(peer, "apply", "-", text=json.dumps(file)).returncode, 0)
    for number, file in enumerate(FILES):
        done = run(peer, "apply", "-", text=json.dumps(file))
        expect(done.stdout, done.returncode, 0)
        for path, is_key in list(places(file)):
            for text in (rng.choice(SYNTAX) + "".join(rng.sample(CONTROLS, 5)), rng.choice(CONTROLS[4:]), rng.choice(SYNTAX)):
                changed = with_text(file, path, is_key, text)
                if run(peer, "apply", "-", text=json.dumps(changed, ensure_ascii=len(text) > 1)).returncode == 0:
                    FILES[number] = file = changed
                    accepted += 1
                    break
    expect("many strings take such text", accepted > 20, True)


def a_printed_file_is_the_same_service(cluster):
    peer = cluster.peers[0]
    for file in [RUNS, ABSENT] + FILES:
        name, text = file["service"], json.dumps(file)
        run(peer, "diff", "-", text=text)
        done = run(peer, "apply", "-", text=text)
        expect(done.stdout, done.returncode, 0)
        before = peer.ask("service", name)["spec"]
        done = run(peer, "apply", "-", text=run(peer, "service", name, "--file").stdout)
        expect(done.stdout, done.returncode, 0)
        expect("the specification of " + name, peer.ask("service", name)["spec"], before)
        run(peer, "diff", "-", text=json.dumps({"service": name, "run": {"exec": EXEC}}))


def commands_show_escapes(cluster):
    peer = cluster.peers[0]
    wait("the failures", lambda: "last failed" in peer.kith("why", "runs") and "/no" in peer.kith("why", "absent"), 60)
    lists = "services instances events commands jobs ports volumes data graph refs health alerts report top".split()
    lists += ["secret list", "check runs"]
    about = "service {0},why {0},why-not {0} h1,rollout {0},blame service {0},endpoints {0},impact {0},health {0}/0".split(",")
    for command in lists + [each.format(name) for name in NAMES for each in about]:
        for form in ("wide", "json", "yaml"):
            done = run(peer, "-o", form, *command.split())
            expect("%s is a command: %s" % (command, done.stdout), done.returncode != 2, True)
    ours, theirs = pty.openpty()
    subprocess.run([cluster.program("kith"), "-a", peer.socket, "logs", "runs"], stdout=theirs, timeout=60, check=True)
    shown = os.read(ours, 65536).decode()
    expect_no_controls("kith logs", shown)
    expect_in("the log's escapes", "\\u202e", shown)


def compose_commands_show_escapes(cluster):
    path = os.path.join(cluster.folder, "compose.yaml")
    service = {"image": "a", "command": [CONTROLS], "environment": {"A": CONTROLS}, "labels": {CONTROLS: CONTROLS}}
    for services in ({"a": service}, {"a": {**service, CONTROLS: 1}}, {CONTROLS: service}):
        with open(path, "w", encoding="utf-8") as file:
            json.dump({"name": "text", "services": services}, file)
        run(cluster.peers[0], "compose", "config", "-f", path)
        run(cluster.peers[0], "import", "compose", path)


def the_dashboard_shows_escapes(cluster):
    peer = cluster.peers[0]
    with Browser() as b:
        b.open(url(peer, "/ui/#token=" + owner_token(peer)))
        b.sees("Sign out")
        for page, word in [("services", "absent"), ("services/absent", "\\u202e")] + [("services/" + name, name) for name in NAMES]:
            b.open(url(peer, "/ui/" + page))
            b.sees(word)
            expect_no_controls("/ui/" + page, b.run("return document.body.textContent"))


def main():
    leave_machine_network()  # the service `box` makes the host set up private networks
    with Cluster(1) as cluster:
        cluster.start()
        cluster.wait_alive(60)
        return story(*on(cluster, refusals_show_escapes, a_printed_file_is_the_same_service, commands_show_escapes,
                         compose_commands_show_escapes, the_dashboard_shows_escapes))


if __name__ == "__main__":
    finish(main)
