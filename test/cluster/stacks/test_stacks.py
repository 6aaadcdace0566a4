#!/usr/bin/python3
"""`kith deploy` and the other commands for stacks, on two hosts. The containers use the host's network."""
import json
import os
import pathlib
import shlex
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from api_client import request  # noqa: E402
from cluster import Cluster, expect, expect_in, expect_not_in, finish, on, story, wait  # noqa: E402

BASE = """x-base: &base {image: "${IMAGES}:plain", network_mode: host, stop_grace_period: 200ms, x-kith: {stop: {after: "off"}}}
"""


class Project:
    """A directory with a Compose file, in which kith runs."""

    def __init__(self, cluster, path, text, **variables):
        self.cluster, self.path = cluster, pathlib.Path(cluster.folder, path)
        self.path.mkdir(parents=True, exist_ok=True)
        self.write(text)
        self.set(**variables)

    def write(self, text):
        (self.path / "compose.yaml").write_text(BASE + text)

    def set(self, **variables):
        variables = {"IMAGES": "oci:" + self.cluster.layout, **variables}
        (self.path / ".env").write_text("".join("%s=%s\n" % pair for pair in variables.items()))

    def kith(self, *words, status=0, token=None, notes=False):
        env = {**os.environ, "KITH_DIR": self.cluster.operator, "PATH": "%s:%s" % (self.path, os.environ["PATH"]),
               "SUDO_USER": "ada", **({"KITH_TOKEN": token} if token else {})}
        done = subprocess.run([self.cluster.program("kith"), "-a", self.cluster.peers[0].socket, *words], cwd=self.path, env=env,
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=240, check=False)
        expect("kith %s: %s%s" % (" ".join(words), done.stdout, done.stderr), done.returncode, status)
        return done.stdout + done.stderr * notes if status == 0 else done.stderr

    def plan(self, *flags):
        return {s["service"]: (s["action"], s["changes"]) for s in json.loads(self.kith("deploy", "--dry-run", "-o", "json", *flags))}

    def states(self):
        return {s["name"]: s["state"] for s in json.loads(self.kith("ps", "-o", "json"))}

    def running(self, service):
        return [i for i in json.loads(self.kith("instances", service, "-o", "json")) if i["state"] == "running"]

    def inside(self, service, command):
        return self.kith("exec", service, "--", "sh", "-c", command).strip()


def has(text, *parts):
    for part in parts:
        expect_in("the output", part, text)


def last_command(cluster):
    return max(command["id"] for command in cluster.peers[0].ask("commands"))


def files_with(cluster, secret):
    found = subprocess.run(["grep", "-rlsF", "-D", "skip", "--exclude=.env", secret, cluster.folder],
                           capture_output=True, text=True, check=False)
    return found.stdout.split()


def passwords_are_sealed_with_the_version(cluster):
    """Variables, arguments, checks and secrets arrive; no file has them; a change rolls; a rollback restores."""
    many = "".join("      V%d: x\n" % i for i in range(300))
    p = Project(cluster, "vault", """services:
  db:
    <<: *base
    command: [sh, -c, 'while :; do sleep 1; done', "${PASSWORD}"]
    healthcheck: {test: 'test "$$PASSWORD" = ${PASSWORD}', interval: 1s}
    secrets: [{source: word, uid: "7", mode: 0400}]
    deploy: {replicas: 2}
    environment:
      PASSWORD: ${PASSWORD}
      LINES: "a\\n$${b}\\n"
%s
secrets: {word: {environment: PASSWORD}}
""" % many, PASSWORD="first-s3cret")
    said = p.kith("deploy")
    expect("the state", p.states(), {"db": "healthy"})
    for slot in ("db/0", "db/1"):
        expect("what the program has", p.inside(slot, "echo $PASSWORD; env | grep -c '^V[0-9]'; "
                                                      "tr '\\0' '\\n' < /proc/1/cmdline | tail -1; "
                                                      "cat /run/secrets/word; stat -c ' %u %a' /run/secrets/word").split(),
               ["first-s3cret", "300", "first-s3cret", "first-s3cret", "7", "400"])
    said_as_7 = p.kith("exec", "-u", "7:8", "-e", "MORE=first-s3cret", "db/0", "--", "sh", "-c", "echo $PASSWORD $MORE $(id -G)")
    expect("what another user has", said_as_7.split(), ["first-s3cret", "first-s3cret", "8"])
    expect("a value of several lines", p.inside("db/0", 'printf "[%s]" "$LINES"'), "[a\n${b}\n]")
    said += p.kith("service", "db", "-o", "json") + p.kith("service", "db", "--file") + p.kith("commands") + p.kith("secret", "list")
    expect_not_in("the password in output", "s3cret", said)
    expect("files with the password", files_with(cluster, "first-s3cret"), [])

    expect("many commands in a row", {p.inside("db/0", "echo done") for _ in range(20)}, {"done"})
    pids = [i["pid"] for i in p.running("db")]
    expect("the plan of the same files", p.plan(), {"db": ("unchanged", [])})
    p.kith("deploy")
    expect("pids after the same deploy", [i["pid"] for i in p.running("db")], pids)
    p.set(PASSWORD="second-s3cret")
    expect("the plan of a new password", p.plan(), {"db": ("update", ["command", "healthcheck", "files", "$PASSWORD"])})
    p.kith("deploy")
    expect("the new password", p.inside("db/1", "echo $PASSWORD"), "second-s3cret")
    p.kith("rollback", "db", "--wait", "--timeout", "120s")
    expect("after a rollback", p.inside("db/1", "echo $PASSWORD"), "first-s3cret")
    expect("a one-off container", p.kith("run", "db", "--", "sh", "-c", "echo $PASSWORD").strip(), "first-s3cret")
    p.kith("run", "db", "--", "sh", "-c", "exit 3", status=3)
    wait("the one-off containers to go", lambda: list(p.states()) == ["db"], 60)
    p.kith("down")
    expect("stacks", cluster.peers[0].ask("stacks"), [])


def start_errors_hide_passwords(cluster):
    """Viewers can read these errors, so they quote neither mount options nor arguments."""
    p = Project(cluster, "typo", """services:
  files: {<<: *base, volumes: ["nas:/nas"]}
  line: {<<: *base, command: ["server --password ${PW}"]}
  user: {<<: *base, user: "nobody\\nforged"}
  option: {<<: *base, command: ["-p${PW}"]}
  variable: {<<: *base, command: "PW=${PW} server", init: true}
volumes:
  nas: {driver_opts: {type: nosuchfs, device: "//u:${PW}@nas/share", o: "ro,password=${PW}"}}
""", PW="hunter2")
    p.kith("deploy", "--detach", "--empty")
    for name, reason in (("files", "cannot mount the nosuchfs volume at /nas: no such device"), ("line", "server...: No such file"),
                         ("option", " ...: No such file"), ("variable", "PW...: No such file"), ("user", "nobody forged")):
        wait(reason, lambda: reason in p.kith("why", "typo-" + name), 60)
    shown = p.kith("events") + p.kith("ps") + "".join(pathlib.Path(peer.log).read_text() for peer in cluster.peers)
    expect("lines with the password", [line for line in shown.splitlines() if "hunter2" in line], [])
    p.kith("down")


def depends_on_orders_deploys(cluster):
    """app starts after db is healthy and the migration has completed. A failed migration leaves the old app running."""
    p = Project(cluster, "order", """x-log: &log ["${LOG}:/log"]
services:
  app:
    <<: *base
    volumes: *log
    command: sh -c 'echo app ${VERSION} >> /log/order; exec sleep 1000'
    restart: always
    depends_on: {migrate: {condition: service_completed_successfully}}
  migrate:
    <<: *base
    volumes: *log
    command: sh -c 'sleep 1; echo migrate ${VERSION} | tee -a /log/order; exit ${STATUS:-0}'
    depends_on: {db: {condition: service_healthy}}
  db:
    <<: *base
    volumes: *log
    command: sh -c 'sleep 1; echo db >> /log/order; touch /ready; exec sleep 1000'
    healthcheck: {test: test -e /ready, interval: 1s, start_period: 5m}
""")
    log = pathlib.Path(cluster.folder, "log")
    p.set(LOG=log, VERSION=1)
    p.kith("deploy")
    expect("states", p.states(), {"app": "running", "db": "healthy", "migrate": "completed"})
    p.set(LOG=log, VERSION=2)
    p.kith("deploy")
    expect("the order", (log / "order").read_text().split("\n"), ["db", "migrate 1", "app 1", "migrate 2", "app 2", ""])
    has(p.kith("logs"), "order-migrate/0 ", "| migrate 2")
    pid = p.running("app")[0]["pid"]
    p.set(LOG=log, VERSION=3, STATUS=9)
    output = p.kith("deploy", status=1)
    has(output, "migrate failed on", "status 9", "migrate | migrate 3")
    expect("the runs in " + output, output.count("migrate | migrate"), 1)
    expect("the old app", [i["pid"] for i in p.running("app")], [pid])
    expect("what a further deploy does", p.plan()["migrate"], ("start", []))
    wait("the release to be reverted", lambda: p.states()["migrate"] == "skipped", 60)
    expect("a run with the live release", p.kith("run", "-T", "app", "echo", "ran"), "ran\n")
    p.kith("stop", "db", "--wait")
    has(p.kith("run", "--timeout", "5s", "migrate", "true", status=1), "not started yet: waits for order-db to become healthy")
    expect("a run without dependencies", p.kith("run", "--no-deps", "-T", "migrate", "echo", "ran"), "ran\n")
    wait("the one-off containers to go", lambda: len(p.states()) == 3, 60)

    p.set(LOG=log, VERSION=4)
    p.kith("deploy")
    p.kith("stop", "db", "--wait")
    pid = p.running("app")[0]["pid"]
    os.kill(pid, 9)
    wait("app to restart without its dependencies", lambda: [i for i in p.running("app") if i["pid"] != pid], 60)
    p.kith("down", "--volumes")


def a_renamed_database_replaces_the_old_one(cluster):
    """It is refused while the old one would stay, and otherwise starts after that has shut down. The plan names a dropped volume."""
    text = """services:
  %s:
    <<: *base
    stop_grace_period: 60s
    command: sh -c 'trap "sleep 2; echo stop >> /rows/log; exit" TERM; echo start >> /rows/log; sleep 1000 & wait'
    volumes: ["%s:/rows"]
volumes: {rows: {}, other: {}}
"""
    p = Project(cluster, "rename", text % ("db", "rows"))
    p.kith("deploy")
    p.write(text % ("store", "rows"))
    has(p.kith("deploy", status=1), "rename_rows together with db", "--remove-orphans")
    p.kith("deploy", "--remove-orphans")
    expect("the order", p.inside("store", "cat /rows/log").split(), ["start", "stop", "start"])
    p.write(text % ("store", "other"))
    expect_in("the changes", "stops using the volume rename_rows", p.plan()["store"][1])
    p.write(text % ("db", "other"))
    expect("with a rename", p.plan("--remove-orphans")["store"], ("remove", ["stops using the volume rename_rows"]))
    p.kith("down", "--volumes")


def an_undo_returns_a_service_to_its_stack(cluster):
    """A removed orphan comes back, and `kith ps` lists it."""
    p = Project(cluster, "again", "services: {web: *base, db: *base}\n")
    p.kith("deploy")
    p.write("services: {web: *base}\n")
    p.kith("deploy", "--remove-orphans")
    wait("the orphan to go", lambda: list(p.states()) == ["web"], 60)
    p.kith("undo", last_command(cluster), "--wait")
    expect("the services", sorted(p.states()), ["db", "web"])
    p.kith("down", "--volumes")
    has(p.kith("undo", last_command(cluster), status=1), "it removed data")


def remediation_and_undo_keep_a_volume(cluster):
    """A container that cannot move is recreated in place; an undo of the last command reverts `kith down`."""
    p = Project(cluster, "mend", """services:
  db:
    <<: *base
    volumes: [rows:/rows]
    environment: [A=1]
    healthcheck: {test: "test ! -e /broken", interval: 200ms, retries: 1}
    deploy: {placement: {constraints: [node.hostname == h1]}}
volumes: {rows: }
""")
    p.kith("deploy")
    expect_not_in("the references", "missing", p.kith("refs"))
    (p.path / "flows.yaml").write_text("flows: [{name: hung, when: hung, for: 1s, steps: [{do: move}]}]")
    p.kith("heal", "flows", "flows.yaml")
    p.kith("heal", "on")
    pid = p.running("db")[0]["pid"]
    p.inside("db", "echo kept > /rows/row; touch /broken")
    wait("a new container", lambda: any(i["pid"] != pid for i in p.running("db")) and p.states() == {"db": "healthy"}, 180, 0.5)
    p.kith("heal", "off")
    p.kith("down")
    p.kith("undo", last_command(cluster), "--wait", "--timeout", "120s")
    expect("the environment and the data", p.inside("db", "echo $A $(cat /rows/row)"), "1 kept")
    p.kith("down", "--volumes")


def a_deploy_that_is_undone_fails(cluster):
    """The stack settles on its previous version, which is no success."""
    p = Project(cluster, "undone", "services: {web: *base}\n")
    p.kith("deploy")
    before = last_command(cluster)
    p.write("services: {web: {<<: *base, environment: [A=1], healthcheck: {test: 'false', start_period: 5m}}}\n")
    with ThreadPoolExecutor(1) as executor:
        deploy = executor.submit(p.kith, "deploy", status=1)
        wait("the deploy", lambda: last_command(cluster) != before, 60)
        p.kith("undo", last_command(cluster))
        has(deploy.result(), "release 2 was superseded by release 3")
    expect("the author of the undo", json.loads(p.kith("release", "show", "-o", "json"))["by"], "ada (unverified)")
    p.kith("down")


def releases_are_listed_and_rolled_back(cluster):
    """A part is deployed, a hanging migration is cancelled, and a rollback over HTTP restores the sealed environment."""
    p = Project(cluster, "news", """x-app: &app {<<: *base, environment: {V: "${V}"}, healthcheck: {test: "true", interval: 200ms}}
services:
  web: {<<: *app, depends_on: {migrate: {condition: service_completed_successfully}}}
  worker: {<<: *app, cap_add: ["${CAPABILITY:-SYS_NICE}"], x-kith: {on_rollback: revert}}
  migrate: {<<: *base, command: "sleep ${PAUSE:-0}"}
""", V=1)
    commit = "0123456789" * 4
    (p.path / ".git").mkdir()
    (p.path / ".git/HEAD").write_text("ref: refs/heads/main\n")
    (p.path / ".git/packed-refs").write_text("# pack-refs with: peeled\n%s refs/heads/main\n" % commit)

    def versions():
        return [p.inside(service, "echo $V") for service in ("web", "worker")]

    def history():
        return [release["state"] for release in json.loads(p.kith("releases", "-o", "json"))]

    p.kith("deploy")
    p.set(V=2)
    has(p.kith("deploy", "wbe", status=1), "there is no service wbe")
    p.kith("deploy", "web", "--remove-orphans")
    expect("after a part", versions(), ["2", "1"])
    has(p.kith("release", "show"), commit[:8], "untouched")
    p.set(V=3, PAUSE=1000, CAPABILITY="CHOWN")
    has(p.kith("deploy", "--timeout", "5s", status=1), "`kith release cancel`")
    (p.path / "role.yaml").write_text("role: news\nrules: [{may: run, on: 'stack:news'}]\n")
    p.kith("role", "apply", "role.yaml")
    team = cluster.peers[0].ask("token", "create", "news", "--role", "news")["token"]
    for verb in ("cancel", "rollback"):  # release 3 has withdrawn the approval of the capability
        has(p.kith("release", verb, token=team, status=1), "Permission denied")
    has(p.kith("release", "cancel"), "returns to release 2")
    p.kith("release", "rollback")
    expect("after the cancel", versions(), ["2", "1"])
    expect("the releases", history(), ["live", "cancelled", "replaced", "replaced"])
    has(p.kith("release", "rollback", "9", status=1), "no such release")

    peer, path = cluster.peers[0], "/api/v1/stacks/news/"
    token = peer.ask("token", "create", "releaser", "--role", "admin")["token"]
    status, accepted, _ = request(peer, "POST", path + "rollback", token, b'{"release": "1", "keep": ["worker"], "user": "eve"}')
    expect("the rollback", status, 202)
    wait("it to be live", lambda: history()[:2] == ["live", "replaced"], 60)
    shown = json.loads(request(peer, "GET", path + "releases/" + json.loads(accepted)["command"], token)[1])
    expect("its release", [shown[key] for key in ("release", "commit", "description")], ["5", commit, "rollback to 1"])
    expect("the author with a token", shown["by"], "releaser")
    expect("the other authors", {release["by"] for release in json.loads(p.kith("releases", "-o", "json"))[1:]}, {"ada (unverified)"})
    manifests = json.loads(pathlib.Path(cluster.layout, "index.json").read_text())["manifests"]
    expect("its digests", {service["digest"] for service in shown["services"]},
           {manifest["digest"] for manifest in manifests if "plain" in manifest["annotations"].values()})
    expect("after it", versions(), ["1", "1"])
    p.kith("down")


def a_deploy_prints_little(cluster):
    """Five services take at most 25 lines. On a terminal, each has one line that is redrawn."""
    p = Project(cluster, "brief", "services: {a: *base, b: *base, c: *base, d: *base, e: {<<: *base, depends_on: [a]}}\n")
    command = shlex.join([cluster.program("kith"), "-a", cluster.peers[0].socket, "deploy"])

    def deploy(*wrapper):
        return subprocess.check_output([*wrapper, command], cwd=p.path, env={**os.environ, "TERM": "xterm"}, stdin=subprocess.DEVNULL,
                                       stderr=subprocess.STDOUT, text=True, timeout=240)

    lines = deploy("sh", "-c").splitlines()
    expect_in("the progress", "e 1/1 running", lines)
    # Only a stalled start adds its reason, which test_deploy_progress.c checks with a simulated clock.
    expect("further lines", [line for line in lines if "starting: " not in line][25:], [])
    expect("the last line", lines[-1], "release 1 of brief is live")
    p.kith("stop", "e", "--wait")
    has(deploy("script", "/dev/null", "-qec"), "e 0/1 starting", "\033[5A", "e 1/1 running")
    p.kith("down")


def projects_stay_apart(cluster):
    """Two projects have a db each. Names and directories that collide are refused, and a refusal changes nothing."""
    text = "services:\n  db: {<<: *base, image: '${IMAGES}:volume', environment: [WHO]}\n"
    blog, notes = Project(cluster, "blog", text, WHO="blog"), Project(cluster, "notes", text, WHO="notes")
    for p in (blog, notes):
        p.kith("deploy")
    expect("whose", [p.inside("db", "echo $WHO") for p in (blog, notes)], ["blog", "notes"])
    expect("with -p", blog.kith("exec", "-p", "notes", "db", "--", "sh", "-c", "echo $WHO").strip(), "notes")
    has(cluster.peers[0].kith("why", "db", check=False).stderr, "could mean blog-db or notes-db")

    other = Project(cluster, "elsewhere/blog", text, WHO="other")
    has(other.kith("deploy", status=1), "add -p blog or --adopt")
    other.write("services: {db: {build: .}}")  # there is no Dockerfile, so a build would fail with another message
    has(other.kith("deploy", status=1), "not from here", "add -p blog")
    has(other.kith("down", status=1), "not from here")
    notes.write(text + "  a-b: *base\n")
    notes.kith("deploy")
    has(Project(cluster, "notes-a", "services: {first: *base, b: *base}").kith("deploy", status=1), "belongs to the stack notes")
    expect("all services", sorted(s["name"] for s in cluster.peers[0].ask("services")), ["blog-db", "notes-a-b", "notes-db"])
    has(cluster.peers[0].kith("why", "a-b"), "notes-a-b")
    has(cluster.peers[0].kith("rm", "a-b", check=False).stderr, "use its full name notes-a-b")

    notes.write(text + "  a-b: {<<: *base, profiles: [later]}\n")
    expect("an inactive service", list(notes.plan("--remove-orphans")), ["db"])
    notes.write(text)
    expect("an orphan", notes.plan()["a-b"][0], "orphan")
    notes.kith("deploy", "--remove-orphans")
    wait("the orphan to go", lambda: list(notes.states()) == ["db"], 60)
    notes.kith("down", "--volumes")

    blog.kith("move", "db", "--wait")  # away from the host that a new service would get
    blog.inside("db", "echo rows > /data/table")
    blog.kith("down")
    blog.kith("deploy")
    expect("the image's volume after down", blog.inside("db", "cat /data/table"), "rows")
    blog.kith("down", "--volumes")
    blog.kith("deploy")
    expect("after down --volumes", blog.inside("db", "ls /data"), "")
    blog.kith("down", "--volumes")


def local_files_are_shipped_and_directories_seed_volumes(cluster):
    """A file is shipped with the version. A writable directory fills a shared volume once, which outlives `down`."""
    p = Project(cluster, "files", """services:
  writer: {<<: *base, volumes: [./app.conf:/etc/app.conf, ./data:/data, "named:/named"], configs: [conf]}
  reader: {<<: *base, volumes: ["./data:/data:ro", "./data/seed:/seed:ro", "named:/named:ro"]}
volumes: {named: }
configs: {conf: {file: app.conf}}
""")
    (p.path / "data").mkdir()
    (p.path / "data/seed").write_text("seed")
    (p.path / "app.conf").write_text("one")
    p.kith("deploy")
    expect("the files", p.inside("writer", "cat /etc/app.conf /conf /data/seed; echo rows > /data/rows; echo x > /named/x"), "oneoneseed")
    expect("what the reader sees", p.inside("reader", "cat /data/rows /named/x /seed").split(), ["rows", "x", "seed"])
    expect("the plan of the same files", {step[0] for step in p.plan().values()}, {"unchanged"})
    (p.path / "app.conf").write_text("two")
    (p.path / "data/seed").write_text("changed")
    p.kith("deploy")
    expect("after local changes", p.inside("writer", "cat /etc/app.conf /data/seed"), "twoseed")
    p.kith("down")
    p.kith("deploy")
    expect("after down", p.inside("reader", "cat /data/rows /named/x").split(), ["rows", "x"])
    p.kith("down", "--volumes")
    p.kith("deploy")
    expect("after down --volumes", p.inside("reader", "ls /data; ls /named; cat /seed").split(), ["seed", "changed"])
    p.kith("down", "--volumes")


def volumes_of_the_local_docker_are_not_overlooked(cluster):
    """A first deploy asks what to do about a volume that Docker has, and can copy it."""
    p = Project(cluster, "moved", "services: {db: {<<: *base, volumes: ['rows:/rows']}}\nvolumes: {rows: }")
    (p.path / "old").mkdir()
    (p.path / "old/table").write_text("from docker")
    docker = p.path / "docker"
    script = """#!/bin/sh
case "$1 $2" in
"volume ls") echo moved_rows ;;
"volume inspect") echo '[{"Driver": "local", "Mountpoint": "%s"}]' ;;
import* | create*) echo id ;;
cp*) tar -C old -c . ;;
esac
"""
    docker.write_text(script % (p.path / "old"))
    docker.chmod(0o755)
    has(p.kith("deploy", status=1), "moved_rows", "--import-volumes")
    p.kith("deploy", "--import-volumes")
    expect("its data", p.inside("db", "cat /rows/table"), "from docker")
    p.kith("deploy")
    docker.write_text(script % "/absent")
    p.kith("down", "--volumes")
    p.kith("volume", "import", "moved_rows", "--from-docker", "--stack", "moved")
    p.kith("deploy")
    expect("its data through the engine", p.inside("db", "cat /rows/table"), "from docker")
    p.kith("down", "--volumes")


def a_tag_keeps_its_digest(cluster):
    """All replicas run one digest. A moved tag counts only with --pull, and a redeploy needs no registry."""
    registry = images.Registry(cluster.folder, cluster.address(1) + ":5000")
    registry.push(cluster.layout, "plain", "app:1")
    p = Project(cluster, "tags", "services: {app: {<<: *base, image: '%s/app:${TAG:-1}'}}" % registry.addr)
    digest = json.loads(p.kith("deploy", "-o", "json"))[0]["digest"]
    registry.push(cluster.layout, "volume", "app:1")
    expect("a moved tag", p.plan()["app"][0], "unchanged")
    expect_in("with --pull", "digest", p.plan("--pull")["app"][1])
    p.kith("scale", "app", "2", "--wait", "--timeout", "120s")
    expect("what the replicas run", [p.inside("app/%d" % slot, "cat /kind") for slot in (0, 1)], ["plain"] * 2)
    p.set(TAG="1@" + digest)
    expect("NAME:TAG@DIGEST", json.loads(p.kith("deploy", "-o", "json"))[0]["digest"], digest)
    (p.path / "side.yaml").write_text("service: side\nstack: tags\ncount: 0\nrun: {image: '%s/app:1'}" % registry.addr)
    p.kith("apply", "side.yaml")
    expect_not_in("a service file is pinned too", json.loads(p.kith("ps", "-o", "json"))[1]["digest"], ("", digest))
    has(p.kith("apply", "side.yaml"), "unchanged")
    p.set(TAG="absent")
    has(p.kith("deploy", status=1), "cannot read the image", "app:absent: the registry does not have this tag", "nothing was deployed")
    p.set(TAG="1@" + digest)
    registry.stop()
    p.kith("deploy")
    p.kith("down")


def roles_are_per_stack(cluster):
    """stack:shop grants its services. service:shop-* grants neither shop nor shop-staging."""
    roles = pathlib.Path(cluster.folder, "roles.yaml")
    roles.write_text("role: team\nrules: [{may: run, on: 'stack:shop'}]\n---\nrole: old\nrules: [{may: run, on: 'service:shop-*'}]\n")
    cluster.peers[0].kith("role", "apply", str(roles))
    team, old = (cluster.peers[0].ask("token", "create", role, "--role", role)["token"] for role in ("team", "old"))
    p = Project(cluster, "shop", "")
    for stack in ("shop", "shop-staging"):
        (p.path / (stack + ".yaml")).write_text("service: web\nstack: %s\nrun: {exec: [sleep, '1000']}\n" % stack)
    p.kith("apply", "shop.yaml", token=team)
    has(p.kith("apply", "shop-staging.yaml", token=team, status=1), "stack:shop-staging")
    has(p.kith("apply", "shop-staging.yaml", token=old, status=1), "Permission denied")
    p.kith("apply", "shop-staging.yaml")
    p.kith("restart", "shop-web", token=team)
    for token, service in ((team, "shop-staging-web"), (old, "shop-staging-web"), (old, "shop-web")):
        has(p.kith("restart", service, token=token, status=1), "Permission denied")
    expect("the stacks that it sees", [s["name"] for s in json.loads(p.kith("stacks", "-o", "json", token=team))], ["shop"])
    peer = cluster.peers[0]
    for method, action in (("GET", "releases"), ("POST", "rollback"), ("POST", "cancel")):
        expect(action + " of another stack", request(peer, method, "/api/v1/stacks/shop-staging/" + action, token=team)[0], 403)
    p.kith("down", "shop", token=team)
    p.kith("down", "shop-staging")


def imports_do_not_replace_each_other(cluster):
    """A second imported project cannot replace the first one's db, and `kith rm` takes names in any order."""
    text = "services:\n  db: {image: '${IMAGES}:plain'}\n  web: {image: '${IMAGES}:plain', depends_on: [db]}\n"
    for name, status in (("first", 0), ("second", 1)):
        p = Project(cluster, name, text)
        (p.path / "services.yaml").write_text(p.kith("import", "compose", "compose.yaml"))
        said = p.kith("apply", "services.yaml", status=status)
    has(said, "imported from the project first")
    p.kith("rm", "db", "web", "--wait")


def a_constraint_names_a_host(cluster):
    """With node.hostname, all replicas and their volume are on that host."""
    for peer in cluster.peers:
        p = Project(cluster, "pinned-" + peer.name, """services:
  db:
    <<: *base
    volumes: ["data:/data"]
    deploy: {replicas: 2, placement: {constraints: ["node.hostname == ${HOST}"]}}
volumes: {data: {}}
""", HOST=peer.name)
        p.kith("deploy")
        expect("hosts", [i["node_name"] for i in p.running("db")], [peer.name] * 2)


def main():
    images.need()
    with Cluster(2) as cluster:
        cluster.layout = os.path.join(cluster.folder, "images")
        for tag, more in (("plain", {}), ("volume", {"Volumes": {"/data": {}}})):
            images.write_image(cluster.layout, tag, [images.layer({"kind": tag})], {"Env": ["PATH=/bin"], "Cmd": ["sleep", "1000"], **more})
        cluster.start()
        cluster.wait_alive(60)
        return story(*on(cluster, passwords_are_sealed_with_the_version, start_errors_hide_passwords, depends_on_orders_deploys,
                         a_renamed_database_replaces_the_old_one, an_undo_returns_a_service_to_its_stack,
                         remediation_and_undo_keep_a_volume,
                         a_deploy_that_is_undone_fails, releases_are_listed_and_rolled_back, a_deploy_prints_little, projects_stay_apart,
                         local_files_are_shipped_and_directories_seed_volumes, volumes_of_the_local_docker_are_not_overlooked,
                         a_tag_keeps_its_digest, roles_are_per_stack, imports_do_not_replace_each_other, a_constraint_names_a_host))


if __name__ == "__main__":
    finish(main)
