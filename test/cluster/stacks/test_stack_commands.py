#!/usr/bin/python3
"""Failing deploys, `kith run`, `kith logs -t`, `kith deploy --sync` and `kith import compose --stack`, on two hosts."""
import datetime
import json
import os
import pty
import random
import select
import signal
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from cluster import Cluster, expect, expect_not_in, finish, on, story, wait  # noqa: E402
from test_stacks import Project, has  # noqa: E402


def start(p, *words, **options):
    return subprocess.Popen([p.cluster.program("kith"), "-a", p.cluster.peers[0].socket, *words], cwd=p.path,
                            env={**os.environ, "KITH_DIR": p.cluster.operator}, **options)


def piped(p, *words, data=b""):
    """Exit status, output and errors."""
    with start(p, *words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as kith:
        output, errors = kith.communicate(data, timeout=240)
    return kith.returncode, output, errors.decode()


def a_deploy_fails_when_no_host_takes_a_service(cluster):
    """A service that fits nowhere, or that the hosts refuse, fails the deploy with the reason before its timeout."""
    huge = "mem_reservation: 900g"
    absent = "volumes: [{type: bind, source: %s/absent, target: /x, bind: {create_host_path: false}}]" % cluster.folder
    p = Project(cluster, "stuck", "services: {app: {<<: *base, %s}}" % absent)
    has(p.kith("deploy", status=1), "app cannot start: refused by h", "this host has no")
    p.kith("down", "--volumes")
    p.write("services: {app: {<<: *base, %s}}" % huge)
    has(p.kith("deploy", status=1), "app cannot start: no host has room")
    p.write("services: {app: *base}")
    p.kith("deploy")
    pid = p.running("app")[0]["pid"]
    p.write("services: {app: {<<: *base, %s}}" % absent)
    has(p.kith("deploy", status=1), "this host has no")
    expect("the old version", [i["pid"] for i in p.running("app")], [pid])
    p.kith("down", "--volumes")


def the_plan_names_what_may_be_unreachable(cluster):
    """An external network may be misspelt, and the host behind host-gateway depends on the placement."""
    p = Project(cluster, "lonely", """services:
  app: {image: "oci:%s:plain", networks: [porxy], extra_hosts: ["db:host-gateway"]}
networks: {porxy: {external: true}}
""" % cluster.layout)
    has(str(piped(p, "deploy", "--dry-run")), "no other stack is on the network porxy", "app (db): this name reaches only")


def a_raised_reservation_is_reported(cluster):
    """A replica keeps running when its new reservation exceeds its host, and the plan and `kith why` say so."""
    p = Project(cluster, "grown", "services: {app: {<<: *base, mem_reservation: '${MEMORY}'}}", MEMORY="8m")
    p.kith("deploy")
    pid = p.running("app")[0]["pid"]
    expect_not_in("a warning while it fits", "warning", p.kith("why", "app"))
    p.set(MEMORY="9m")
    expect_not_in("the plan", "overcommits", p.kith("deploy", "--dry-run"))
    p.set(MEMORY="900g")
    has(p.kith("deploy", "--dry-run"), "overcommits the memory of h")
    has(piped(p, "deploy")[2], "warning: app: the new reservation does not fit")
    expect("the process", [i["pid"] for i in p.running("app")], [pid])
    has(p.kith("why", "app"), "921600 MiB are reserved there")
    p.kith("stop", "app", "--wait")
    has(p.kith("deploy", "-o", "json", status=1), '"code":"service_failed"', "app cannot start")
    p.kith("down")


def unknown_names_fail(cluster):
    """Every command exits with 1 for a stack or service that does not exist."""
    p = Project(cluster, "names", "services: {app: {<<: *base, read_only: true}}")
    for words in (("volumes", "absent"), ("ps", "absent"), ("down", "absent"), ("logs", "-p", "absent"), ("logs",), ("ps",)):
        has(p.kith(*words, status=1), "there is no stack")
    p.kith("deploy")
    expect("the volumes of a stack without any", json.loads(p.kith("volumes", "names", "-o", "json")), [])
    for words in (("absent",), ("app", "absent"), ("-p", "names", "absent")):
        has(p.kith("logs", *words, status=1), "absent")
    cluster.peers[0].kith("logs", "names")
    p.inside("app", "test -f /.dockerenv")
    expect("Docker's name of a replica", piped(p, "exec", "names-app-1", "--", "cat", data=b"input")[:2], (0, b"input"))
    p.kith("logs", "names-app-1")
    Project(cluster, "elsewhere", "services: {app: *base}").kith("exec", "names-app-1", "--", "true", status=1)
    for name in ("names-app-0", "names-app-2", "names-app-1x"):
        p.kith("exec", name, "--", "true", status=1)
    has(piped(p, "logs", "app", "--tail", "20")[2], "-n 20")
    has(p.kith("rollback", "names", status=1), "`kith release rollback -p names`")
    has(p.kith("undo", status=2), "`kith change ls`")
    has(p.kith("down", "nmaes", status=1), "there is no stack nmaes", "did you mean names?")
    has(p.kith("down", "app", status=1), "app is a service of the stack names")
    for words in (("scale", "apq", "3"), ("logs", "apq"), ("rename", "app", "other"),
                  ("exec", "app/0", "--", "true"), ("cp", "app:/x", ".")):
        has(cluster.peers[0].kith(*words, check=False).stderr, "did you mean names-app, the service app of the stack names?")
    p.kith("volume", "create", "app")
    p.kith("volume", "create", "later_rows", "--stack", "later")
    expect("names and owners", [(v["name"], v.get("stack") or "") for v in cluster.peers[0].ask("volumes")],
           [("app", ""), ("later_rows", "later")])
    has(p.kith("volumes", "later"), "later_rows")
    p.write("services: {app: {<<: *base, volumes: [rows:/rows]}}\nvolumes: {rows: {name: later_rows}}")
    has(p.kith("deploy", status=1), "later_rows belongs to the stack later")
    p.kith("volume", "rm", "app", "later_rows")
    p.kith("down")


def run_passes_its_streams(cluster):
    """More bytes than a log keeps go in and come out unchanged, with errors apart. A terminal and Ctrl-C work."""
    p = Project(cluster, "streams", "services: {db: {<<: *base, user: '1000'}}")
    p.kith("deploy")
    data = random.Random(1).randbytes(6 << 20)
    status, output, errors = piped(p, "run", "db", "--", "sh", "-c", "cat; echo $$ > /dev/stderr; exit 4", data=data)
    expect("status, size, contents and errors", (status, len(output), output == data, errors), (4, len(data), True, "1\n"))
    expect("a program that does not read its input", piped(p, "run", "db", "--", "echo", "done", data=data), (0, b"done\n", ""))
    status, _, errors = piped(p, "run", "db", "--", "absent-program")
    expect("an absent program: " + errors, (status, "absent-program" in errors), (127, True))

    master, slave = pty.openpty()
    with start(p, "run", "db", "--", "sh", "-c", "test -t 0 && echo ready && read word && exit $word",
               stdin=slave, stdout=slave, stderr=slave) as kith:
        expect("on a terminal", select.select([master], [], [], 120)[0] and os.read(master, 100).strip(), b"ready")
        os.write(master, b"5\n")
        expect("its status", kith.wait(120), 5)
    os.close(master)
    os.close(slave)

    with start(p, "run", "db", "--", "sh", "-c", "echo ready; exec sleep 1000", stdin=subprocess.PIPE, stdout=subprocess.PIPE) as kith:
        expect("its output", kith.stdout.readline(), b"ready\n")
        wait("the earlier ones to go", lambda: len(p.states()) == 2, 60)
        shown = [p.kith("service", name, "-o", "json") for name in p.states() if "-run-" in name]
        expect("its stored arguments", {("<sealed command>" in text, "echo ready" in text) for text in shown}, {(True, False)})
        kith.send_signal(signal.SIGINT)
        expect("its status after Ctrl-C", kith.wait(120), 130)
    wait("the one-off containers to go", lambda: list(p.states()) == ["db"], 60)
    p.kith("down")


def logs_have_timestamps(cluster):
    """Lines carry the time at which they were printed, and those of a stack are ordered by it."""
    p = Project(cluster, "times", "services: {a: *base, b: *base}")
    p.kith("deploy")
    spans = []
    for number, service in enumerate("abab"):
        before = time.time()
        p.inside(service, "echo line %d > /proc/1/fd/1" % number)
        wait("the line", lambda: "line %d" % number in p.kith("logs", service), 60)
        spans.append((before, time.time()))
    lines = [line.split(" | ")[1].split(" ", 1) for line in p.kith("logs", "-t").splitlines()]
    expect("the order", [text for _, text in lines], ["line %d" % number for number in range(4)])
    for (stamp, _), (before, after) in zip(lines, spans):
        at = datetime.datetime.strptime(stamp, "%Y-%m-%dT%H:%M:%S.%f%z").timestamp()
        expect("%f <= %s <= %f" % (before, stamp, after), before - 0.001 <= at <= after, True)
    expect("one service", p.kith("logs", "-t", "-n", "1", "b"), " ".join(lines[3]) + "\n")
    p.inside("a", "seq 30000 > /proc/1/fd/1")
    wait("the last line", lambda: p.kith("logs", "-n", "1", "a") == "30000\n", 60)
    expect("more lines than one response holds", [line[25:] for line in p.kith("logs", "-t", "-n", "30000", "a").splitlines()]
           == [str(n) for n in range(1, 30001)], True)
    p.kith("down")


def sync_copies_local_changes(cluster):
    """Local changes reach a volume only with --sync, which keeps the service's own files and follows no link."""
    p = Project(cluster, "site", "services: {web: {<<: *base, volumes: [./www:/www]}, cron: {<<: *base, volumes: [./www:/www]}}")
    www, outside = p.path / "www", p.path / "outside"
    (www / "css").mkdir(parents=True)
    outside.mkdir()
    (www / "css/main").write_text("one")
    p.kith("deploy", "--sync", "www")
    p.inside("web", "echo upload > /www/css/own")
    expect_not_in("a warning without changes", "NOT deployed", piped(p, "deploy", "--dry-run")[2])
    (www / "css/main").write_text("two")
    (www / "index").write_text("new")
    has(piped(p, "deploy")[2], "NOT deployed", "--sync")
    has(piped(p, "deploy", "--dry-run", "--sync", "./www/")[2], "into the volume site_dir.www", "restarts no service")
    expect("the plan of a sync", p.plan("--sync", "www"), dict.fromkeys(("web", "cron"), ("update", ["files in site_dir.www"])))
    expect("without a sync", p.inside("web", "cat /www/css/main; ls /www"), "onecss")
    has(p.kith("deploy", "--sync", "www/css", status=1), "as a whole")
    has(p.kith("deploy", "--sync", "outside", status=1), "has no volume")
    pids = [i["pid"] for i in p.running("web")]
    p.kith("deploy", "--sync", "www")
    expect("after a sync", p.inside("cron", "cat /www/css/main /www/index /www/css/own"), "twonewupload")
    expect("the processes", [i["pid"] for i in p.running("web")], pids)
    expect_not_in("a warning after it", "NOT deployed", piped(p, "deploy", "--dry-run")[2])

    p.inside("web", "ln -s %s /www/link" % outside)
    (www / "link").mkdir()
    (www / "link/file").write_text("x")
    (www / "index").write_text("newer")
    has(p.kith("deploy", "--sync", "www", status=1), "./link is a directory on one side only")
    expect("after a refused sync", (list(outside.iterdir()), p.inside("web", "cat /www/index")), ([], "new"))
    p.inside("web", "rm /www/link")
    p.kith("deploy", "--sync", "www")
    expect("after another one", p.inside("web", "cat /www/index /www/link/file"), "newerx")
    p.kith("down", "--volumes")


def down_reports_the_volumes(cluster):
    """`kith down` names each volume that it keeps or deletes, also one that no service has mounted."""
    p = Project(cluster, "store", "services: {db: {<<: *base, volumes: [rows:/rows]}}\nvolumes: {rows: }")
    p.kith("deploy")
    status, output, errors = piped(p, "down")
    has(output.decode() + errors, "keeping the volume store_rows on h", "removed the services of store", "`kith down store --volumes`")
    expect("the status, and a count of nothing in " + errors, (status, "0 of 0" in errors), (0, False))
    _, output, errors = piped(p, "down", "--volumes")
    has(output.decode() + errors, "deleting the volume store_rows on h", "removed the stack store")
    p.write("services: {db: *base}")
    p.kith("deploy")
    p.kith("volume", "create", "store_spare", "--stack", "store")
    has(piped(p, "down", "--volumes")[2], "deleting the volume store_spare")
    has(p.kith("ps", status=1), "there is no stack")


def commands_that_wait_accept_the_flag(cluster):
    """`kith deploy`, `kith volume move` and `kith down` take --wait, and return when their work is done."""
    p = Project(cluster, "patient", "services: {db: {<<: *base, volumes: [rows:/rows]}}\nvolumes: {rows: }")
    p.kith("deploy", "--detach", "--wait")
    expect("the state", p.states(), {"db": "running"})
    target = {"h1": "h2", "h2": "h1"}[p.running("db")[0]["node_name"]]
    has(p.kith("volume", "move", "patient_rows", target, "--wait", "converged", status=2), "use --wait alone")
    p.kith("volume", "move", "patient_rows", target, "--wait")
    expect("state and host", (p.states(), [i["node_name"] for i in p.running("db")]), ({"db": "running"}, [target]))
    p.kith("down", "--volumes", "--wait")


def a_failed_copy_names_its_cause(cluster):
    """`kith cp` asks for sh and tar only when one of them is missing."""
    p = Project(cluster, "copies", "services: {app: {<<: *base, deploy: {replicas: 2}}}")
    p.kith("deploy")
    for words, cause in ((("app/0:/absent", "."), "No such file"), (("compose.yaml", "app:/"), "has 2 instances")):
        said = p.kith("cp", *words, status=1)
        has(said, cause, "the copy has failed")
        expect_not_in("a wrong cause in " + said, "needs sh and tar", said)
    p.inside("app/0", "busybox rm /bin/sh")
    has(p.kith("cp", "app/0:/bin", "out", status=1), "copies-app/0 needs sh and tar")
    expect("what the failures left", sorted(os.listdir(p.path)), [".env", "compose.yaml"])
    p.kith("down")


def an_import_can_make_a_stack(cluster):
    """The service file of `import compose --stack` takes over a deployed stack with its settings and data."""
    p = Project(cluster, "kept", """services:
  my_db:
    <<: *base
    entrypoint: [sh, -c]
    command: ['while :; do sleep 1; done', '$${word}']
    environment: {WORD: "${WORD} $${x}"}
    healthcheck: {test: 'test -n "$$WORD"', interval: 1s}
    volumes: [rows:/rows, ./conf:/conf:ro, ./seed:/seed, /anonymous]
    secrets: [key]
  web: {<<: *base, depends_on: {my_db: {condition: service_healthy}}}
volumes: {rows: }
secrets: {key: {environment: WORD}}
""", WORD="s3cret")
    (p.path / "conf").write_text("conf\n")
    (p.path / "seed").mkdir()
    p.kith("deploy")
    p.inside("my_db", "echo 1 > /rows/a; echo 2 > /seed/a; echo 3 > /anonymous/a")
    look = "echo $WORD; cat /proc/1/cmdline /conf /rows/a /seed/a /anonymous/a /run/secrets/key"
    before, pid = p.inside("my_db", look), p.running("my_db")[0]["pid"]
    text = p.kith("import", "compose", "--stack", "kept", "compose.yaml")
    has(text, "kith secret set kept-my-db-key", "./conf")
    (p.path / "kept.yaml").write_text(text)
    expect("the secret", piped(p, "secret", "set", "kept-my-db-key", "-", data=b"s3cret")[0], 0)
    p.kith("apply", "kept.yaml", "--wait", "--timeout", "120s")
    expect("the same process", p.running("my_db")[0]["pid"] == pid, False)
    expect("what the container has", p.inside("my_db", look), before)
    expect("the states", p.states(), {"my_db": "healthy", "web": "running"})
    expect("what differs from the Compose file", p.plan(),
           {"my_db": ("update", ["argv", "check", "env", "mounts"]), "web": ("unchanged", [])})
    p.kith("down", "--volumes")


def a_service_is_down_with_the_host_of_its_volume(cluster):
    """`kith ps`, `kith stacks` and `kith why` report the outage, and a deploy fails with the reason."""
    p = Project(cluster, "tied", """services:
  db: {<<: *base, volumes: ["data:/data"], deploy: {placement: {constraints: [node.hostname == h2]}}}
  web:
    <<: *base
    environment: [VERSION]
    depends_on: [db]
    deploy: {placement: {constraints: [node.hostname == h1]}}
volumes: {data: {}}
""", VERSION=1)
    p.kith("deploy")
    has(p.kith("stacks"), " 2/2 ")
    db = p.running("db")[0]
    has(p.kith("why", "db"), db["id"] + " is running")
    cluster.peers[1].kill_host([db["pid"]])
    wait("its state", lambda: p.states() == {"db": "down", "web": "running"}, 60)
    p.set(VERSION=2)
    has(p.kith("deploy", status=1), "its data is on h2, which is down", "returns to release 1")
    wait("the update to be taken back", lambda: p.states()["web"] == "running", 60)
    p.kith("deploy", "--detach")
    wait("the update to wait for db", lambda: p.states()["web"] == "updating", 60)
    has(p.kith("stacks"), " 1/2 ", " db (down) ")
    for name in ("db", db["id"]):
        said = p.kith("why", name)
        has(said, "is unreachable", 'h2 does not respond; its last report was "running')
        expect_not_in("a claim that it runs in " + said, "is running", said)


def main():
    images.need()
    with Cluster(2) as cluster:
        cluster.layout = os.path.join(cluster.folder, "images")
        images.write_image(cluster.layout, "plain", [images.layer({})], {"Env": ["PATH=/bin"], "Cmd": ["sleep", "1000"]})
        cluster.start()
        cluster.wait_alive(60)
        return story(*on(cluster, unknown_names_fail, run_passes_its_streams, logs_have_timestamps, sync_copies_local_changes,
                         down_reports_the_volumes, commands_that_wait_accept_the_flag, a_failed_copy_names_its_cause,
                         an_import_can_make_a_stack, a_deploy_fails_when_no_host_takes_a_service, a_raised_reservation_is_reported,
                         the_plan_names_what_may_be_unreachable, a_service_is_down_with_the_host_of_its_volume))


if __name__ == "__main__":
    finish(main)
