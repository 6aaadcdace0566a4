#!/usr/bin/python3
"""long_docker_import.py [STEP...]: projects move between a real Docker engine and Kith on one host, while a client writes."""
import contextlib
import functools
import json
import os
import signal
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import expect, expect_in, expect_not_in, finish, story, wait  # noqa: E402
from docker_lab import MOUNTS, SERVE, DockerHost, Site, Visitor, describe_tree, fill_tree  # noqa: E402
from networked import socket_in  # noqa: E402

COPIED = ("named", "anonymous", "relative")
IMPORT_STEPS = ("is created on", "while Docker serves", "stopping Docker's containers", "copying the last changes", "starting the services",
                "now runs in Kith")
EXPORT_STEPS = ("while Kith serves", "stopping the services", "starting Docker's containers")


def has(text, *parts):
    for part in parts:
        expect_in("the output", part, text)


def describe_files(site):
    return {mount: describe_tree(site.root() / mount / "files") for mount in COPIED}


def describe_docker_data(site):
    mounts = json.loads(site.host.docker("inspect", "--format={{json .Mounts}}", site.name + "-web-1"))
    return {m["Source"]: describe_tree(site.host.directory / m["Source"]) for m in mounts if m["Destination"][1:] in COPIED}


def restart_policy(site):
    return site.host.docker("inspect", "--format={{.HostConfig.RestartPolicy.Name}}", site.name + "-web-1")


def expect_nothing_left(host, stack):
    expect("instances", host.running_in_kith(stack), [])
    wait("the removal of the volumes", lambda: not [v for v in host.peer.ask("volumes") if v["name"].startswith(stack)], 30)


def round_trip(host):
    """A rehearsal, the move and the move back keep every write, the image of a moved tag, variables and files."""
    site = Site(host, "wiki", {"volumes": ["./app.conf:/app.conf:ro", "./state.json:/state.json"], "secrets": ["key"]},
                secrets={"key": {"file": "./key"}})
    for name in ("app.conf", "state.json", "key"):
        (site.path / name).write_text("the " + name)
    site.up()
    site.inside("sh", "-c", "echo written >/state.json")
    for mount in COPIED:
        fill_tree(site.root() / mount / "files", 1)
    files = describe_files(site)
    host.import_image("wiki:latest", "2")

    def expect_same():
        expect("owners, modes and times", describe_files(site), files)
        expect("the image, a variable and files",
               site.inside("sh", "-c", "echo $(cat /version) $PASSWORD $(cat /app.conf /run/secrets/key)"), "1 s3$cret the app.confthe key")
        site.expect_writes(visitor)

    with Visitor(site.write) as visitor:
        has(host.kith("import", "docker", "wiki", "--dry-run"), "an anonymous volume", "copied to the volume wiki_named", "used in place")
        has(site.kith("deploy", "--dry-run", "--import-volumes"), "a deploy is refused", "create")
        has(host.kith("import", "docker", "wiki", "--rehearse"), "has passed")
        expect_nothing_left(host, "wiki")
        has(host.kith("import", "docker", "wiki"), "now runs in Kith")
        left = describe_docker_data(site)
        expect("containers", (host.running_in_docker("wiki"), restart_policy(site)), ([], "no"))
    expect_same()
    has(host.kith("import", "docker", "wiki"), "imported already")
    site.inside("sh", "-c", "echo again >>/state.json")
    expect_in("a later deploy", "unchanged", site.kith("deploy"))
    host.kith("env", "set", "-p", "wiki", "PASSWORD=s3$cret")
    with Visitor(site.write) as visitor:
        expect("Docker's data", describe_docker_data(site), left)
        printed = host.kith("export", "docker", "wiki")
        has(printed, "now runs in Docker")
        expect_not_in("the output", "warning: Docker:", printed)
        expect("containers", (host.running_in_docker("wiki"), host.running_in_kith("wiki")), (["wiki-web-1"], []))
    expect_same()
    expect("a single file", site.inside("cat", "/state.json").split(), ["written", "again"])
    original = json.loads(site.compose("config", "--format=json", path=host.directory / "wiki-docker/original"))
    expect("the variable in .env", original["services"]["web"]["environment"]["PASSWORD"], "s3$$cret")
    has(host.kith("import", "docker", "wiki", status=1), "the cluster has the volume wiki_anon")
    with Visitor(site.write) as visitor:
        host.kith("import", "docker", "wiki", "--force")
    expect_same()
    site.remove()


def rehearsal_is_isolated(host):
    """A rehearsal writes to copies of host paths and external volumes, and gets no client."""
    host.docker("volume", "create", "outside")
    mark = "test -z $$KITH_DRILL || { grep -q 0 /absolute/writes && touch /absolute/mark /outside/mark || exit; }; "
    site = Site(host, "try", {"command": ["sh", "-c", mark + SERVE], "volumes": ["outside:/outside"]},
                volumes={"outside": {"external": True}}).up()
    host.kith("import", "docker", "try", "--rehearse")
    expect("what production has", site.inside("ls", "/absolute", "/outside").split(), ["/absolute:", "writes", "/outside:"])
    expect("volumes", [v["name"] for v in host.peer.ask("volumes") if v["state"] != "removing" and "outside" in v["name"]], [])
    site.remove()


def failure_returns_to_docker(host):
    """A service that fails under Kith, or never listens there, gets no client and no job, and Docker continues."""
    job = {"image": "fails:latest", "command": ["sh", "-c", "test -z $$KITH_INSTANCE || touch /absolute/job"],
           "x-kith": {"job": {"every": "1s"}},
           "volumes": [str(host.directory / "fails-absolute") + ":/absolute"]}
    late = "test -z $$KITH_INSTANCE || touch /tmp/sick; "
    site = Site(host, "fails", {"command": ["sh", "-c", late + SERVE],
                                "healthcheck": {"test": "test ! -f /tmp/sick", "interval": "1s", "retries": 3}}, services={"job": job}).up()
    with Visitor(site.write) as visitor:
        has(host.kith("import", "docker", "fails", "--timeout=10s", status=1), "without clients", "stays in Docker")
    site.expect_writes(visitor)
    expect("the policy, and runs of the job", (restart_policy(site), (site.absolute / "job").exists()), ("always", False))
    expect_nothing_left(host, "fails")
    site.model["services"]["web"].update(command=["sh", "-c", "test -z $$KITH_INSTANCE || exec sleep 999; " + SERVE],
                                         stop_grace_period="1s",
                                         healthcheck={"disable": True})
    site.save()
    has(host.kith("import", "docker", "fails", "--timeout=10s", status=1), "does not listen on port 80", "stays in Docker")
    site.model["services"]["web"]["command"] = ["sh", "-c", SERVE]
    site.save()
    host.kith("import", "docker", "fails")
    wait("the job", (site.absolute / "job").exists, 30)
    site.remove()


def interrupt(host, words, line, number):
    """Sends the signal to all processes of the command once it has printed the line."""
    with host.start_kith(*words) as process:
        printed = ""
        for one in process.stdout:
            printed += one
            if line in one:
                os.killpg(process.pid, number)
                break
        printed += process.stdout.read()
    expect_in("the output", line, printed)
    return printed


def expect_one_side(site):
    sides = site.host.running_in_docker(site.name), site.host.running_in_kith(site.name)
    expect("both sides run: %s %s" % sides, all(sides), False)


def kill_and_repeat(site, words, line):
    host = site.host
    with Visitor(site.write) as visitor:
        interrupt(host, words, line, signal.SIGKILL)
        expect_one_side(site)
        host.reboot()
        wait("the instances", lambda: all(i["state"] != "starting" for i in host.peer.ask("instances")), 60)
        expect_one_side(site)
        host.kith(*words)
    expect_one_side(site)
    site.expect_writes(visitor)


def killed_import(host):
    """After a kill at each step and a reboot, only one side runs, and the same command completes the import."""
    for number, line in enumerate(IMPORT_STEPS):
        site = Site(host, "killed%d" % number).up()
        kill_and_repeat(site, ["import", "docker", site.name], line)
        expect("containers after a kill at %r" % line, host.running_in_docker(site.name), [])
        site.remove()


def killed_export(host):
    """The same for an export."""
    for number, line in enumerate(EXPORT_STEPS):
        site = Site(host, "leaving%d" % number).up()
        host.kith("import", "docker", site.name)
        kill_and_repeat(site, ["export", "docker", site.name], line)
        expect("instances after a kill at %r" % line, host.running_in_kith(site.name), [])
        site.remove()


def cancelled(host):
    """Ctrl-C returns at once, and `cancel` does after a kill. A held stack has no clients, and is not shown as healthy."""
    def through_ingress():
        with socket_in(host.cluster.outside, seconds=2) as connection, contextlib.suppress(OSError):
            connection.connect((host.cluster.address(1), 80))
            connection.sendall(b"GET /cgi-bin/write?0 HTTP/1.0\r\nHost: undone.example\r\n\r\n")
            return b"stored" in connection.makefile("rb").read()
        return False

    gate = host.directory / "gate"
    gate.mkdir()
    slow = {"image": "undone:latest", "volumes": ["%s:/gate:ro" % gate], "depends_on": ["web"],
            "healthcheck": {"test": "test -f /gate/open", "interval": "200ms", "start_period": "5m"}}
    route = {"ingress": {"host": "undone.example", "port": 80}}
    site = Site(host, "undone", {"restart": "no", "x-kith": route}, services={"slow": slow}).up()
    with Visitor(site.write) as visitor:
        has(interrupt(host, ["import", "docker", "undone"], "copying the last changes", signal.SIGINT), "stays in Docker")
        visitor.await_write()
        interrupt(host, ["import", "docker", "undone"], "web 1/1", signal.SIGKILL)
        (gate / "open").touch()
        wait("the release", lambda: "live" in host.kith("releases", "undone"), 60)
        expect("a write through the port, and through the ingress", (site.write(0), through_ingress()), (False, False))
        has(host.kith("status", status=1), "undone-web: its clients are held")
        has(host.kith("import", "cancel", "undone"), "cancelled")
        visitor.await_write()
        expect_nothing_left(host, "undone")
        host.kith("import", "docker", "undone")
        wait("the ingress", through_ingress, 30)
        has(host.kith("import", "cancel", "undone", status=1), "has committed")
        has(interrupt(host, ["export", "docker", "undone"], "copying the last changes", signal.SIGKILL), "needs a proxy in Docker")
        has(host.kith("export", "cancel", "undone"), "stays in Kith")
    site.expect_writes(visitor)
    wait("the ingress", through_ingress, 30)
    expect("the directory of the export", (host.directory / "undone-docker").exists(), False)
    site.remove()


def bad_input(host):
    """Each is named before anything stops: no engine, a full disk, a shared volume, a driver, other variables."""
    host.docker("volume", "create", "--opt=type=tmpfs", "--opt=device=tmpfs", "driven")
    site = Site(host, "bad", {"volumes": ["driven:/driven"]}, volumes={"driven": {"external": True}}).up()
    started = host.docker("inspect", "--format={{.State.StartedAt}}", "bad-web-1")
    has(host.kith("import", "docker", "bad", status=1, DOCKER_HOST="unix://%s/absent" % host.directory), "Docker does not respond")
    has(host.kith("import", "docker", "bad", status=1, PATH=str(host.programs)), "has no Docker", "-a ssh://")
    has(host.kith("import", "docker", "absent", status=1), "no container of the project absent", "bad")
    host.docker("run", "--detach", "--name=neighbour", "--network=bad_default", "--volume=bad_named:/shared", "bad:latest")
    (site.path / ".env").write_text("PASSWORD=other\n")
    printed = host.kith("import", "docker", "bad", status=1)
    has(printed, "volume driven has the driver local with options", "neighbour shares the volume bad_named",
        "shares the network bad_default",
        "other values of PASSWORD", "nothing was changed")
    expect_not_in("the output", "s3$cret", printed)
    expect("the start of the container", host.docker("inspect", "--format={{.State.StartedAt}}", "bad-web-1"), started)
    host.docker("rm", "--force", "neighbour")
    site.remove()

    site = Site(host, "synced", {"x-kith": {"data": {"copies": 1, "sync": "postgres"}}})
    site.model["services"]["web"]["volumes"] = ["named:/named", "named:/relative", "named:/absolute"]
    site.save()
    has(site.up().kith("import", "docker", "synced", "--dry-run", status=1), "no variable PGDATA")
    site.remove()

    site = Site(host, "large").up()
    fill_tree(site.path / "data/files", 8)
    data = host.directory / "h1/data"
    data.mkdir(exist_ok=True)
    in_host = ["unshare", "--mount", "sh", "-c", 'mount -t tmpfs -o size=4m none "$0" && exec "$@"', str(data)]
    done = subprocess.run([*in_host, host.cluster.program("kith"), "import", "docker", "large"], env=host.env,
                          capture_output=True, text=True,
                          check=False)
    has(done.stderr, "free some space", "nothing was changed")
    expect("containers", host.running_in_docker("large"), ["large-web-1"])
    site.remove()


def import_volumes(host):
    """`kith deploy --import-volumes` takes every mount and the image, and refuses writers, stale data and a wrong engine."""
    site = Site(host, "plain").up()
    for mount in COPIED:
        fill_tree(site.root() / mount / "files", 0)
    with open(site.root() / "named/sparse", "wb") as sparse:
        sparse.truncate(1 << 30)
    files = describe_files(site)
    host.import_image("plain:latest", "2")
    has(site.kith("deploy", "--import-volumes", status=1), "is using the volume plain_named", "is using %s" % (site.path / "data"),
        "%s, which would have two writers" % site.absolute)
    site.compose("stop")
    has(site.kith("deploy", "--import-volumes", status=1), "starts again at the next boot")
    host.docker("update", "--restart=no", "plain-web-1")
    has(site.kith("deploy", "--import-volumes", status=1, DOCKER_HOST="unix://%s/absent" % host.directory), "Docker does not respond")
    site.kith("deploy", "--import-volumes")
    st = (site.root() / "named/sparse").stat()
    expect("the size and the blocks of a sparse file", (st.st_size, st.st_blocks), (1 << 30, 0))
    expect("owners, modes and times", describe_files(site), files)
    expect("the image and the rows", site.inside("cat", "/version", *("/%s/writes" % mount for mount in MOUNTS)).split(),
           ["10", "0", "0", "0"])
    site.kith("down")
    has(site.kith("deploy", "--import-volumes", status=1), "the cluster has the volume plain_named already")
    site.kith("deploy")
    expect("the anonymous volume after `kith down`", site.inside("cat", "/anonymous/writes"), "0")
    site.remove()

    site = Site(host, "unnamed").up()
    site.model["services"]["web"].update(volumes=["/anonymous"], image=host.cluster.probe_image())
    site.save()
    has(site.kith("deploy", status=1), "has the anonymous volume")
    site.model["services"]["web"]["volumes"] = ["named:/named"]
    site.save()
    has(site.kith("deploy", "-p", "elsewhere", "--import-volumes", status=1), "no container and no volume of the project elsewhere")
    site.remove()


def behind_traefik(host):
    """The export has the labels and the external network again. `kith doctor` notices the project in Docker only before it."""
    host.docker("network", "create", "proxy")
    labels = {"traefik.enable": "true", "traefik.docker.network": "proxy", "traefik.http.routers.cal.rule": "Host(`cal.example`)"}
    site = Site(host, "cal", {"labels": labels, "networks": ["default", "proxy"]}, networks={"proxy": {"external": True}},
                **{"x-kith": {"traefik": True}}).up()
    host.kith("import", "docker", "cal")

    def diagnose():
        with host.start_kith("-a", host.peer.socket, "doctor") as process:
            return process.stdout.read()

    expect_not_in("the findings", "Docker runs", diagnose())
    host.docker("run", "--detach", "--name=again", "--label=com.docker.compose.project=cal", "--label=com.docker.compose.service=web",
                "--label=com.docker.compose.oneoff=False", "--label=com.docker.compose.config-hash=0", "cal:latest")
    has(diagnose(), "Docker runs again, although its project has become the stack cal")
    host.docker("rm", "--force", "again")
    printed = host.kith("export", "docker", "cal")
    has(printed, "cal.example needs Traefik")
    expect_not_in("the output", "x-kith.ingress", printed)
    container = json.loads(host.docker("inspect", "cal-web-1"))[0]
    expect("labels", {key: value for key, value in container["Config"]["Labels"].items() if key.startswith("traefik.")}, labels)
    expect("networks", sorted(container["NetworkSettings"]["Networks"]), ["cal_default", "proxy"])
    expect_not_in("the findings", "Docker runs", diagnose())
    site.remove()


def swapped_directories(host):
    """Two directories change places between the passes. Their files have the same names, sizes and times."""
    swap = "trap 'cd /named; mv a c; mv b a; mv c b; exit 0' TERM; httpd -f -p 80 -h /srv & wait"
    site = Site(host, "swap", {"command": ["sh", "-c", swap]}).up()
    site.inside("sh", "-c", "cd /named; mkdir a b; echo a >a/f; echo b >b/f; touch -d '2020-01-01 00:00' a/f b/f; sleep 3")
    host.kith("import", "docker", "swap")
    expect("the files", site.inside("cat", "/named/a/f", "/named/b/f").split(), ["b", "a"])
    site.remove()


def through_ssh(host):
    """From another machine, the command runs on the host, and its arguments stay text."""
    (host.programs / "kith").symlink_to(host.cluster.program("kith"))
    ssh = host.programs / "ssh"
    ssh.write_text('#!/bin/sh\n[ "$1" != -G ] || exit 0\nfor command; do :; done\n'
                   'KITH_ADDR=%s DOCKER_HOST=%s exec sh -c "$command"\n' % (host.peer.socket, host.env["DOCKER_HOST"]))
    ssh.chmod(0o755)
    laptop = {"KITH_ADDR": "ssh://root@server", "DOCKER_HOST": "unix://%s/absent" % host.directory}
    site = Site(host, "far", {"x-kith": {"data": {"snapshots": 1}}}).up()
    with Visitor(site.write) as visitor:
        has(host.kith("import", "docker", "far", **laptop), "running on ssh://root@server", "now runs in Kith")
        visitor.await_write()
        host.kith("volume", "snapshot", "far_named")
        host.kith("export", "docker", "far", "it's $far", **laptop)
    site.expect_writes(visitor)
    expect("the directory", (host.directory / "it's $far/compose.yaml").exists(), True)
    site.remove()


def main():
    steps = {step.__name__: step for step in (round_trip, rehearsal_is_isolated, failure_returns_to_docker, cancelled, bad_input,
                                              import_volumes, behind_traefik, swapped_directories, through_ssh, killed_import,
                                              killed_export)}
    with DockerHost() as host:
        return story(*(functools.partial(steps[name], host) for name in sys.argv[1:] or steps), independent=True)


finish(main)
