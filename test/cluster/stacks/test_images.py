#!/usr/bin/python3
"""Services that run in containers: images from a registry and from a layout, limits, restarts, and images that are bad."""
import json
import os
import re
import signal
import sys
import urllib.request

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from addresses import loopback_net  # noqa: E402
from cluster import Cluster, Failed, expect, expect_in, finish, on, story, wait  # noqa: E402

NET = loopback_net()
REGISTRY = NET + ".200:5000"
# Programs that bind all addresses are in nobody's way at ports that no other test gives out.
FLAGS = ["--image-size", "64MiB", "--ports", "28100-28199"]
BUSY = NET + ".201:5000"

MANY = """
service: web
count: 20
run: {image: "%s/web:1", args: ["-p", "${addr}:${port.http}", -h, /srv]}
ports: {http: auto}
check: {http: /who, port: http}
env: {GREETING: "from the file"}
volumes: [{data: /var/lib/web}]
""" % REGISTRY

HUNGRY = """
service: hungry
run: {image: "%s/web:1", exec: [sh, -c, "x=$(head -c 200000000 /dev/zero | tr '\\\\0' x); sleep 100"]}
resources: {limits: {memory: 32MiB}}
restart: {backoff: [300ms]}
""" % REGISTRY

ONE = """
service: %s
run: {image: "%s", exec: [sleep, "1000"]}
restart: {backoff: [300ms]}
"""


def apply(cluster, text):
    path = os.path.join(cluster.folder, "services.yaml")
    with open(path, "w", encoding="utf-8") as f:
        f.write(text)
    cluster.peers[0].kith("apply", path)


def only(cluster, service):
    found = cluster.peers[0].ask("instances", service)
    return found[0] if found else {"reason": "", "health": "", "pid": 0}


def command_lines():
    """Of all processes."""
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            with open("/proc/%s/cmdline" % pid, "rb") as f:
                yield f.read()
        except OSError:
            pass


def runs(pid):
    """It is there, and no zombie that nobody has waited for."""
    try:
        with open("/proc/%d/stat" % pid, encoding="utf-8") as f:
            return f.read().rsplit(")", 1)[1].split()[0] != "Z"
    except OSError:
        return False


def reason(cluster, service, pattern):
    """Waits until the instance's reason has the pattern in it."""
    said = set()

    def look():
        said.add(only(cluster, service)["reason"])
        return any(re.search(pattern, one) for one in said)

    try:
        wait("%s to say: %s" % (service, pattern), look, 60)
    except Failed as e:
        raise Failed("%s; it said %s" % (e, sorted(said))) from e


def make_images(folder):
    """web has a user, an entry point, a variable and a folder that a volume begins with."""
    files = {"etc/passwd": "root:x:0:0::/:/bin/sh\nweb:x:1000:1000::/srv:/bin/sh\n", "etc/group": "web:x:1000:\nlogs:x:50:web\n",
             "srv/who": "a container", "var/lib/web": None, "var/lib/web/first": "of the image\n", "tmp": None}
    config = {"Entrypoint": ["httpd", "-f"], "Cmd": ["-p", "80"], "Env": ["PATH=/bin", "GREETING=from the image", "FROM=image"],
              "WorkingDir": "/srv"}
    images.write_image(folder, "web", [images.layer(files, owners={"var/lib/web": 1000})], config)
    out = {"../../../../../../../../tmp/kith-escaped": "x", "/tmp/kith-escaped-too": "x"}
    images.write_image(folder, "evil", [images.layer(out)], config)
    images.write_image(folder, "large", [images.layer({"zeros": bytes(80 << 20)})], config)
    images.write_image(folder, "broken", [images.layer({})], config)


def blobs_of_web(cluster):
    """The digests of its configuration and of its layer."""
    with urllib.request.urlopen(urllib.request.Request("http://%s/v2/web/manifests/1" % REGISTRY, headers={
            "Accept": "application/vnd.oci.image.manifest.v1+json"}), timeout=60) as answer:
        manifest = json.load(answer)
    return manifest["config"]["digest"], manifest["layers"][0]["digest"]


def twenty_of_one_image(cluster):
    """Twenty instances of an image run, and it was fetched once."""
    apply(cluster, MANY)
    cluster.wait_healthy(120)
    expect("fetches of its configuration, two of them for `kith apply`, and of its layer",
           [cluster.registry.asked("/v2/web/blobs/" + digest) for digest in blobs_of_web(cluster)], [3, 1])
    found = cluster.peers[0].ask("instances", "web")
    port = found[0]["ports"][0]["port"] if isinstance(found[0]["ports"], list) else found[0]["ports"]["http"]
    with urllib.request.urlopen("http://%s.1:%d/who" % (NET, port), timeout=5) as answer:
        expect("its page", answer.read(), b"a container")


def ports_of_their_own(cluster):
    """Three of a program that listens on port 80 run on one host, each at a port of its own, which localhost is inside, too."""
    apply(cluster, "service: fixed\ncount: 3\nrun: {image: \"%s/web:1\"}\nports: {http: {inside: 80}}\n"
          "check: {exec: [wget, -qO/dev/null, \"http://localhost:80/who\"]}\n" % REGISTRY)
    cluster.wait_healthy(60, services=["fixed"])
    found = cluster.peers[0].ask("instances", "fixed")
    ports = {i["ports"][0]["port"] if isinstance(i["ports"], list) else i["ports"]["http"] for i in found}
    expect("ports", len(ports), 3)
    for port in ports:
        with urllib.request.urlopen("http://%s.1:%d/who" % (NET, port), timeout=5) as answer:
            expect("the page at port %d" % port, answer.read(), b"a container")
    cluster.peers[0].kith("rm", "fixed")


def a_restarted_daemon(cluster):
    """A daemon that is killed takes up its containers: same processes."""
    peer = cluster.peers[0]
    before = {i["id"]: i["pid"] for i in peer.ask("instances", "web")}
    peer.kill()
    peer.start(*FLAGS)
    cluster.wait_alive(60)
    cluster.wait_healthy(60)
    expect("processes", {i["id"]: i["pid"] for i in peer.ask("instances", "web")}, before)


def a_killed_runner(cluster):
    """A container ends with its kith-run, leaves nothing, and is started again."""
    peer = cluster.peers[0]
    peer.kith("scale", "web", "1")
    wait("one instance", lambda: len([i for i in peer.ask("instances", "web") if i["pid"]]) == 1, 60)
    wait("one folder", lambda: len(os.listdir(os.path.join(peer.data, "boxes"))) == 1, 60)
    before = only(cluster, "web")["pid"]
    for pid in peer.runners():
        os.kill(pid, signal.SIGKILL)
    wait("its process to be gone", lambda: not runs(before), 20)
    wait("another one", lambda: only(cluster, "web")["pid"] not in (0, before), 60)
    cluster.wait_healthy(60)


CHECKED = """
service: checked
run: {image: "oci:%s:web", exec: [sh, -c, "touch /tmp/well; sleep 1000"]}
check: {exec: [sh, -c, "sleep 98765 & test -e /tmp/well && test $GREETING = file"], every: 100ms, timeout: 5s}
env: {GREETING: file}
"""


def checks_run_inside(cluster):
    """A health check's program runs in the container, and leaves nothing there."""
    apply(cluster, CHECKED % cluster.layout)
    cluster.wait_healthy(60, services=["checked"])
    peer = cluster.peers[0]
    wait("some checks", lambda: "exit status 0" in only(cluster, "checked")["reason"], 30)
    wait("what they left to be gone", lambda: sum(b"98765" in one for one in command_lines()) <= 2, 30)
    peer.kith("rm", "checked")


SAID = """
service: said
run:
  image: "oci:%s:web"
  hosts: {web: "${endpoint.web}"}
  exec:
    - sh
    - -c
    - |
      cat /etc/hosts; id; pwd; echo $GREETING; echo $FROM; found=$(cat /var/lib/web/*)
      echo again > /var/lib/web/second
      trap "echo told; exit 3" TERM
      echo "$found"  # last, because the test restarts it when it sees this
      while :; do sleep 0.1; done
user: web
env: {GREETING: file}
needs: [web]
volumes: [{data: /var/lib/web}]
"""


def what_it_gets(cluster):
    """A container has its image's user, folder and variables unless the file says otherwise, and its volume stays."""
    apply(cluster, SAID % cluster.layout)
    peer = cluster.peers[0]

    def said(last):
        text = peer.kith("logs", "said", check=False).stdout
        return last in text and text

    text = wait("its words", lambda: said("of the image"), 60)
    for part in ("uid=1000(web) gid=1000(web) groups=", "/srv\n", "file\n", "image\n", NET + ".1 web\n"):
        expect_in("%r in what it says" % part, part, text)
    peer.kith("restart", "said")
    text = wait("its volume's second file", lambda: said("again"), 60)
    expect("how often its program heard TERM", text.count("told"), 1)
    peer.kith("rm", "said")


FILED = """
service: filed
run:
  image: "oci:%s:web"
  exec: [sh, -c, "trap 'echo again; cat /etc/app/app.conf' HUP; stat -c 'of %%u, %%a' /etc/app/app.conf; while :; do sleep 0.1; done"]
user: web
wants: [web]
files:
  /etc/app/app.conf: {text: "web at ${endpoint.web}\\n", mode: 0600, reload: HUP}
"""


def files_inside(cluster):
    """A container finds the files of its service file, and hears when what they name has changed."""
    peer = cluster.peers[0]
    apply(cluster, FILED % cluster.layout)
    wait("its file", lambda: "of 1000, 600\n" in peer.kith("logs", "filed", check=False).stdout, 60)
    peer.kith("scale", "web", "2", "--wait")
    wait("both endpoints", lambda: re.search(r"again\nweb at \S+:\d+,\S+:\d+\n", peer.kith("logs", "filed")), 60)
    peer.kith("rm", "filed")
    peer.kith("scale", "web", "1")


HOOKED = """
service: hooked
run: {image: "oci:%s:web", exec: [sh, -c, "cat /var/lib/web/made; sleep 1000"]}
before_start: {exec: [sh, -c, "echo prepares; echo made by $(id -un) > /var/lib/web/made"]}
before_stop: {exec: [sh, -c, "echo bids farewell; test -e /var/lib/web/made && echo at $GREETING"]}
user: web
env: {GREETING: dawn}
resources: {limits: {memory: 64MiB}}
"""

FAILS = """
service: fails
run: {image: "oci:%s:web", exec: [sleep, "1000"]}
before_start: {exec: [sh, -c, "%s"], timeout: 1s}
restart: {backoff: [300ms]}
"""


def hooks_inside(cluster):
    """What is to run before a start and a stop does so in the container; without it there is no start."""
    peer = cluster.peers[0]
    apply(cluster, HOOKED % cluster.layout)
    wait("its start", lambda: "prepares\nmade by web\n" in peer.kith("logs", "hooked", check=False).stdout, 60)
    peer.kith("stop", "hooked", "--wait")
    wait("its farewell", lambda: "bids farewell\nat dawn\n" in peer.kith("logs", "hooked", check=False).stdout, 20)
    apply(cluster, FAILS % (cluster.layout, "exit 7"))
    reason(cluster, "fails", "before_start exited with status 7")
    apply(cluster, FAILS % (cluster.layout, "sleep 98764"))
    reason(cluster, "fails", "before_start was killed: it took longer than 1000 ms")
    peer.kith("rm", "hooked", "fails", "--wait")
    wait("what they ran to be gone", lambda: not any(b"98764" in one for one in command_lines()), 20)


def memory_runs_out(cluster):
    """What needs more memory than its limit ends, and says so."""
    apply(cluster, HUNGRY)
    reason(cluster, "hungry", "memory than|cannot limit")
    cluster.peers[0].kith("rm", "hungry")


def a_busy_registry(cluster):
    """A tag is pinned even if the registry refuses its configuration. A registry that answers 429 is waited for."""
    config, _ = blobs_of_web(cluster)
    server = images.Busy(BUSY, REGISTRY, 1, status=403, part=config)
    apply(cluster, ONE % ("patient", BUSY + "/web:1") + "count: 0\n")
    expect("refusals left after the lookup", server.refusals, 0)
    expect("pinned without its architecture", bool(cluster.peers[0].ask("rollout", "patient")["versions"][0]["digest"]), True)
    server.refusals, server.status = 1000, 429  # the reason is shown only while the refusals last
    cluster.peers[0].kith("scale", "patient", "1")
    reason(cluster, "patient", "too many requests")
    server.refusals = 1
    cluster.wait_healthy(60, services=["patient"])
    expect("refusals left", server.refusals, 0)
    server.shutdown()


def bad_images(cluster):
    """An image that is missing, broken, too large or leads out of its folder says so, and harms nobody."""
    with open(os.path.join(cluster.layout, "index.json"), encoding="utf-8") as f:
        digest = re.findall(r'sha256:(\w+)", "size": \d+, "annotations": {"org.opencontainers.image.ref.name": "broken"', f.read())[0]
    with open(os.path.join(cluster.layout, "blobs/sha256", digest), "w", encoding="utf-8") as f:
        f.write('{"schemaVersion": 2, "layers": "none"')
    apply(cluster, "---".join(ONE % (name, image) for name, image in (
        ("missing", REGISTRY + "/web:2"), ("broken", "oci:%s:broken" % cluster.layout), ("large", "oci:%s:large" % cluster.layout),
        ("evil", "oci:%s:evil" % cluster.layout), ("nowhere", "oci:/nowhere:web"))))
    reason(cluster, "missing", "cannot fetch image .*manifest unknown")
    reason(cluster, "broken", "cannot fetch image .*broken")
    reason(cluster, "large", "larger than the 64 MiB")
    reason(cluster, "nowhere", "cannot fetch image")
    wait("the evil one to settle", lambda: only(cluster, "evil")["pid"] or "cannot fetch image" in only(cluster, "evil")["reason"], 60)
    for path in ("/tmp/kith-escaped", "/tmp/kith-escaped-too"):
        expect("%s on the host" % path, os.path.exists(path), False)
    for name in ("missing", "broken", "large", "evil", "nowhere"):
        cluster.peers[0].kith("rm", name)
    wait("them to be gone", lambda: len(cluster.peers[0].ask("services")) == 2, 60)


def stopped_while_it_is_fetched(cluster):
    """A service whose registry does not answer can be stopped at once, also when a restarted daemon has it."""
    peer = cluster.peers[0]
    apply(cluster, ONE % ("early", NET + ".202:5000/web:1"))
    reason(cluster, "early", "retrying|fetching")
    peer.kill()
    before = peer.runners()
    peer.start(*FLAGS)
    cluster.wait_alive(60)
    reason(cluster, "early", "retrying|fetching")
    expect("kith-runs that went on", len(set(before) & set(peer.runners())), len(before) - 1)
    cluster.peers[0].kith("stop", "early")
    wait("it to be stopped", lambda: only(cluster, "early").get("state", "stopped") == "stopped", 20)


def nothing_stays(cluster):
    """After all have stopped no container and no folder of one is left, nor one of a kith-run that was killed."""
    peer = cluster.peers[0]
    os.makedirs(os.path.join(peer.data, "boxes", "01GHOST", "upper"))
    peer.kith("stop", "--all", timeout=60)
    wait("its folders to be gone", lambda: not os.listdir(os.path.join(peer.data, "boxes")), 30)


def main():
    images.need()
    with Cluster(1, net=NET) as cluster:
        cluster.layout = os.path.join(cluster.folder, "layout")
        make_images(cluster.layout)
        cluster.registry = images.Registry(cluster.folder, REGISTRY)
        cluster.registry.push(cluster.layout, "web", "web:1")
        cluster.start(*FLAGS)
        cluster.wait_alive(60)
        return story(*on(cluster, twenty_of_one_image, ports_of_their_own, a_restarted_daemon, a_killed_runner, what_it_gets,
                         files_inside, hooks_inside, checks_run_inside, memory_runs_out, a_busy_registry, bad_images,
                         stopped_while_it_is_fetched, nothing_stays))


finish(main)
