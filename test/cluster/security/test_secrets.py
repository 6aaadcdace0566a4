#!/usr/bin/python3
"""A secret's value is in the instances that name it, and nowhere else: in no file, frame, log, page or answer."""
import base64
import glob
import hashlib
import os
import re
import select
import socket
import sys
import threading
import urllib.error
import urllib.request

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from addresses import loopback_net  # noqa: E402
from cluster import ROOT, Cluster, Failed, expect, expect_in, finish, on, story, wait  # noqa: E402

NET = loopback_net()
PASSWORD = ("pw-${data}-" + os.urandom(12).hex()).encode()
KEY = b"\0" + os.urandom(32766) + b"\n"  # as long as a secret may be
SUMS = "%s  -\n%s  -\n" % (hashlib.sha256(PASSWORD).hexdigest(), hashlib.sha256(KEY).hexdigest())
# What a program has been given, without printing it.
SHOW = 'printf %s "$PW" | SUM; SUM < "$KEY_FILE"'

SERVICE = """
service: %(name)s
count: %(count)s
run: {%(image)sexec: [sh, -c, '%(show)s; exec sleep 1000']}
secrets: {PW: password, KEY_FILE: {file: key}}
before_start: {exec: [sh, -c, 'test -n "$PW" -a -s "$KEY_FILE"']}
check: {exec: [sh, -c, 'test -n "$PW" -a -s "$KEY_FILE"'], timeout: 20s}
user: "%(user)s"
"""


def write(cluster, name, content):
    path = os.path.join(cluster.folder, name)
    with open(path, "wb") as f:
        f.write(content)
    return path


def refused(peer, *words):
    done = peer.kith(*words, check=False)
    expect("the exit status of %s" % " ".join(words[:2]), done.returncode != 0, True)
    return done.stderr


def relay(listener, to, seen):
    """Passes one connection on, and keeps what goes either way."""
    with listener.accept()[0] as near, socket.socket(socket.AF_UNIX) as far:
        far.connect(to)
        while True:
            for end in select.select([near, far], [], [], 60)[0] or [near]:
                data = end.recv(65536)
                if not data:
                    return
                seen += data
                (far if end is near else near).sendall(data)


def set_secret(cluster, name, value):
    """Through a socket that is listened to: the daemon's own is not encrypted."""
    path, file = os.path.join(cluster.folder, name + ".sock"), write(cluster, "value", value)
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(path)
        listener.listen()
        thread = threading.Thread(target=relay, args=(listener, cluster.peers[0].socket, cluster.frames), daemon=True)
        thread.start()
        cluster.kith("secret", "set", name, file, "--timeout", "25s", addr=path)
        thread.join(60)
    os.unlink(file)


def run(cluster, show, **service):
    """Applies a service, and waits until it has printed the sums of the right values."""
    peer = cluster.peers[0]
    peer.kith("apply", write(cluster, "service.yaml", (SERVICE % dict(service, show=show)).encode()))
    cluster.wait_healthy(120, services=[service["name"]])
    instance = peer.ask("instances", service["name"])[0]["id"]
    wait("what it was given", lambda: SUMS in peer.kith("logs", instance), 60)
    expect("what a command beside it is given", peer.kith("exec", instance, "--", "sh", "-c", show), SUMS)


def mistakes(cluster):
    """What is typed wrong is refused with its cause, and a value on the command line is not repeated."""
    peer = cluster.peers[0]
    said = refused(peer, "secret", "set", "password", PASSWORD.decode())
    expect("the value in place of a file", ("not accepted on the command line" in said, PASSWORD.decode() in said), (True, False))
    expect_in("no value", "is empty", refused(peer, "secret", "set", "password"))
    expect_in("a long one", "the limit is 32 KiB", refused(peer, "secret", "set", "key", "/dev/zero"))
    expect_in("a bad name", "lower case letters", refused(peer, "secret", "set", "DB_PASSWORD"))


def processes(cluster):
    """Processes, their hooks, checks and commands get variables and files, also on a host that joins later."""
    cluster.peers[0].kith("audit", "on", "--all")
    set_secret(cluster, "password", PASSWORD + b"\n")
    set_secret(cluster, "key", KEY)
    cluster.peers[1].start()
    cluster.wait_alive(60)
    run(cluster, SHOW.replace("SUM", "sha256sum"), name="plain", count="every", image="",
        user="nobody" if os.getuid() == 0 else os.environ.get("USER", "nobody"))
    wait("both hosts to have it", lambda: [(s["name"], s["hosts"], s["services"]) for s in cluster.peers[1].ask("secret", "list")]
         == [("key", 2, ["plain"]), ("password", 2, ["plain"])], 60)


def containers(cluster):
    """So do containers."""
    images.need()
    layout = os.path.join(cluster.folder, "layout")
    images.write_image(layout, "one", [images.layer({})], {"Env": ["PATH=/bin"]})
    run(cluster, SHOW.replace("SUM", "busybox sha256sum"), name="boxed", count=1, image='image: "oci:%s:one", ' % layout, user="1000")


def a_restarted_daemon(cluster):
    """A daemon that was killed gives them to commands beside the instances that it takes up."""
    peer = cluster.peers[1]
    instance = wait("its instance", lambda: [i["id"] for i in peer.ask("instances", "plain")
                                             if i["node_name"] == peer.name and i["state"] == "running"], 60)[0]
    peer.kill()
    peer.start()
    wait("a command with them",
         lambda: peer.kith("exec", instance, "--", "sh", "-c", SHOW.replace("SUM", "sha256sum"), check=False).stdout == SUMS, 60)


def files(cluster):
    for top in [cluster.folder] + glob.glob("/dev/shm/kith-*") * cluster.mounts:
        for folder, _, names in os.walk(top):
            for path in (os.path.join(folder, name) for name in names):
                if os.path.isfile(path) and not os.path.islink(path):
                    yield from contents(path)


def contents(path):
    try:
        with open(path, "rb") as f:
            yield path, f.read()
    except OSError:
        pass  # it has been replaced, or its process has ended


def pages(peer):
    """Every path of the API that can be read, with each service and instance where it wants one."""
    with open(os.path.join(ROOT, "docs/openapi.yaml"), encoding="utf-8") as f:
        paths = re.findall(r"^  (/\S+):\n(?:    (?!get:).*\n)*    get:", f.read(), re.M)
    with open(os.path.join(peer.data, "http.token"), encoding="utf-8") as f:
        headers = {"Authorization": "Bearer " + f.read().strip()}
    names = ["plain", "boxed", "password", peer.ask("instances", "plain")[0]["id"]]
    urls = {"/api/v1" + re.sub(r"{.*?}", name, path) for path in paths for name in names if path not in ("/changes", "/messages")}
    for url in sorted(urls) + ["/metrics", "/ui/", "/v1/catalog/service/plain", "/v1/health/service/plain", "/v1/kv/?recurse"]:
        request = urllib.request.Request("http://%s:5486%s" % (peer.addr, url), headers=headers)
        try:
            with urllib.request.urlopen(request, timeout=30) as answer:
                yield url, answer.read()
        except urllib.error.HTTPError as answer:
            yield url, answer.read()


def answers(peer):
    for words in ("secret list", "service plain --file", "service plain -o yaml", "instances -o json", "commands -o json", "events -o json",
                  "why plain", "audit export", "conflicts", "info -o json"):
        yield words, peer.kith(*words.split()).encode()


def nowhere_else(cluster):
    """No file, backup, frame, log, command line, page or answer has a value, as it is or as hexadecimal digits or base64."""
    peer = cluster.peers[0]
    parts = [value[at:at + 15] for value in (PASSWORD[-24:], KEY) for at in range(3)]
    forms = [form for part in parts for form in (part, part.hex().encode(), base64.b64encode(part))]
    peer.kith("backup", os.path.join(cluster.folder, "backup"))
    lines = (found for path in glob.glob("/proc/[0-9]*/cmdline") for found in contents(path))
    own = (found for p in cluster.peers for pid in [p.pid, *p.runners()] for found in contents("/proc/%d/environ" % pid))
    searched = set()
    for places in (files(cluster), [("frames", cluster.frames)], lines, own, pages(peer), answers(peer)):
        for place, content in places:
            searched.add(os.path.basename(place))
            if any(form in content for form in forms):
                raise Failed("a secret's value is in " + place)
    due = {"intent", "backup", "h1.log", "secrets", "plain", "file", "environ", "0000000000000001.jsonl"}
    expect("what was not searched", due - searched, set())
    expect("the frames that set them were seen", len(cluster.frames) > len(KEY), True)
    pid = [i["pid"] for i in peer.ask("instances", "plain") if i["node_name"] == peer.name][0]
    expect("the same search in the instance", [forms[0] in text for _, text in contents("/proc/%d/environ" % pid)], [True])


def the_end(cluster):
    """A secret cannot be removed while it is used, and its files go with their instances."""
    peer = cluster.peers[0]
    folders = ["/dev/shm/kith-" + i["id"] for i in peer.ask("instances")]
    expect_in("one that is used", "is used by", refused(peer, "secret", "rm", "key"))
    for service in peer.ask("services"):
        peer.kith("rm", service["name"])
    wait("their folders to go", lambda: not any(map(os.path.exists, folders)), 60)
    peer.kith("secret", "rm", "key")
    expect("what is left", [s["name"] for s in peer.ask("secret", "list")], ["password"])


def may_mount():
    return os.system("unshare --mount true 2>/dev/null") == 0


def main():
    with Cluster(2, net=NET) as cluster:
        cluster.frames = bytearray()
        cluster.mounts = may_mount()  # else the files are in /dev/shm itself
        cluster.peers[0].start()
        cluster.wait_alive(60)
        return story(*on(cluster, mistakes, processes, containers, a_restarted_daemon, nowhere_else, the_end))


if __name__ == "__main__":
    finish(main)
