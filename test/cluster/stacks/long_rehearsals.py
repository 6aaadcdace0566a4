#!/usr/bin/python3
"""`kith deploy --rehearse` on three hosts, next to a PostgreSQL that serves visitors. Arguments select steps by name."""
import contextlib
import glob
import json
import os
import pathlib
import shutil
import socket
import subprocess
import sys
import threading
import time

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE / path) for path in ("../../../scripts/lib", "../../support/labs")]
from api_client import owner_token, request  # noqa: E402
from cluster import expect, expect_in, finish, on, story, wait  # noqa: E402
from copy_lab import PACKAGES, CopyCluster, DiskHost, sh  # noqa: E402
from fetch import fetched  # noqa: E402
from hosts import Namespaces  # noqa: E402
from networked import NetworkedCluster, end_tunnel, inside, socket_in  # noqa: E402

PATIENCE_S = 240
PORT = 8080
DATABASE = """test -d /data/pg || { initdb --no-sync --auth=trust /data/pg && echo 'host all all all trust' >>/data/pg/pg_hba.conf; }
rm -f /data/pg/postmaster.pid; exec postgres -D /data/pg -k /tmp -h 0.0.0.0"""
WEB = """import socket, subprocess
listener = socket.create_server(("", 8000))
while True:
    with listener.accept()[0] as visitor:
        if visitor.recv(4096):
            rows = subprocess.run(["psql", "-Atc", "select * from users order by id"], capture_output=True).stdout
            visitor.sendall(b"HTTP/1.0 200 OK\\r\\n\\r\\n" + rows)"""
SCHEMA = "psql -c 'create table if not exists users (id serial, email text)'"
UNIQUE = SCHEMA + " && psql -c 'update users set email = lower(email)' && psql -c 'alter table users add unique (email)'"
ROWS = "1|A@example.com\n2|a@example.com"


class Host(DiskHost):
    def command(self, *flags):
        return self.cluster.hosts.command(self.number, super().command(*flags))


class Lab(CopyCluster):
    """The stacks run on the first host. Its neighbour in `outside` is no member."""
    host_class = Host

    def __init__(self, hosts):
        self.hosts = hosts
        super().__init__(3, net=hosts.net, disks={1: ("4G", "ext4")})
        self.outside = "/run/netns/" + hosts.name(4)
        self.file = pathlib.Path(self.directory, "compose.yaml")
        self.meminfo = pathlib.Path(self.directory, "meminfo")
        self.meminfo.write_text(pathlib.Path("/proc/meminfo").read_text())
        sh("mount", "--bind", str(self.meminfo), "/proc/meminfo")  # in this test's mount namespace, before kithd opens it
        packages, self.programs = PACKAGES["postgres"]
        self.postgres = shutil.copytree(fetched(packages, self.programs).removesuffix(self.programs), self.directory + "/postgres",
                                        symlinks=True, ignore=shutil.ignore_patterns("*.deb", "bitcode"))

    def service(self, script, *volumes, **more):
        return {"image": "host:1", "command": ["bash", "-ec", script.replace("$", "$$")], "stop_grace_period": "200ms",
                "volumes": ["/usr:/usr:ro", self.postgres + ":/pg:ro", *volumes],
                "environment": {"PATH": f"/pg/{self.programs}:/usr/bin", "PGHOST": "db", "PGDATABASE": "postgres", "WORD": "s3cret"},
                "deploy": {"placement": {"constraints": ["node.hostname == " + self.peers[0].name]}}, **more}

    def write(self, name, services, **top):
        self.file.write_text(json.dumps({"name": name, "services": services, "volumes": {"rows": {}}, **top}))

    def write_shop(self, migration):
        self.write("shop", {
            "db": self.service(DATABASE, "rows:/data", healthcheck=healthcheck("pg_isready -h 127.0.0.1")),
            "migrate": self.service(migration, depends_on={"db": {"condition": "service_healthy"}}),
            "web": self.service("", command=["python3", "-Sc", WEB], ports=[f"{PORT}:8000"],
                                depends_on={"migrate": {"condition": "service_completed_successfully"}}),
        }, **{"x-kith": {"data": {"snapshots": 2}}})

    def write_notes(self, migration="true", required=False, **more):
        """A stack that starts quickly. Its application needs the file in its anonymous volume, once it has written that."""
        script = 'test "$KITH_DRILL" || echo kept >/tmp/note; cat /tmp/note; exec sleep 9999'
        app = self.service(script, "rows:/data", "/tmp", healthcheck=healthcheck("test -f /tmp/note"),
                           depends_on={"migrate": {"condition": "service_completed_successfully"}})
        self.write("notes", {"migrate": self.service(migration, "rows:/data"), "app": app, **more},
                   **{"x-kith": {"data": {"snapshots": 1}, **({"rehearsal": "required"} if required else {})}})

    def spawn(self, *flags, peer=None, token=None):
        env = {**os.environ, "KITH_DIR": self.operator, **({"KITH_TOKEN": token} if token else {})}
        return subprocess.Popen([self.program("kith"), "-a", (peer or self.peers[0]).socket, "deploy", "-f", self.file, *flags], env=env,
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def release(self, *flags, status=0, token=None):
        return await_exit(self.spawn(*flags, token=token), status)

    def http(self, method, path, **body):
        peer = self.peers[0]
        with inside("/run/netns/" + self.hosts.name(1)):
            response = request(peer, method, "/api/v1" + path, owner_token(peer), json.dumps(body).encode() if body else None)
        return response[0], json.loads(response[1])

    def await_end(self, operation):
        return wait("the end of the rehearsal", lambda: (found := self.http("GET", "/operations/" + operation)[1]).get("state")
                    in ("succeeded", "failed") and found, PATIENCE_S, 0.3)

    def scratch(self, kind):
        return [item for item in self.http("GET", "/" + kind)[1] if "--rehearsal-" in json.dumps(item)]

    def snapshots(self):
        return [snapshot for volume in self.peers[0].ask("volumes") if "--rehearsal-" not in volume["name"]
                for snapshot in self.peers[0].ask("volume", "snapshots", volume["name"]) if snapshot["reason"] == "request"]

    def await_removal(self):
        def look():
            expect("what is left", [*self.scratch("services"), *self.scratch("stacks"), *self.scratch("volumes"), *self.snapshots(),
                                    *glob.glob(self.peers[0].data + "/data/*--rehearsal-*/*/*")], [])
            return True

        wait("the removal of the clone", look, PATIENCE_S, 0.5)

    def is_migrating(self):
        return any(i["service"].endswith("-migrate") and i["pid"] for i in self.scratch("instances"))


def healthcheck(command):
    return {"test": command, "interval": "30s", "start_period": "5m", "start_interval": "500ms"}


def await_exit(client, status):
    output = client.communicate(timeout=2 * PATIENCE_S)[0]
    expect("the status after: " + output, client.returncode, status)
    return output


def has(text, *parts):
    for part in parts:
        expect_in("the output", part, text)


@contextlib.contextmanager
def undisturbed_shop(lab):
    """Every visitor gets the same rows, no container restarts, and there is no new release."""
    def describe():
        return [sorted(i["pid"] for i in lab.peers[0].ask("instances", name)) for name in ("shop-db", "shop-web")], \
            [release["id"] for release in lab.peers[0].ask("releases", "shop")]

    def visit():
        while not done.wait(0.2):
            responses.append(NetworkedCluster.get(lab.outside, lab.address(1), PORT, "/", PATIENCE_S))

    before, responses, done = describe(), [], threading.Event()
    visitor = threading.Thread(target=visit)
    visitor.start()
    try:
        yield
        lab.await_removal()
    finally:
        done.set()
        visitor.join()
    expect(f"the {len(responses)} responses", set(responses), {ROWS})
    expect("production's processes and releases", describe(), before)
    print(f"production has served {len(responses)} requests meanwhile")


def a_migration_fails_on_the_rows_of_production(lab):
    """The same migration passes while the table is empty. It changes rows before it fails."""
    lab.write_shop(SCHEMA)
    has(lab.release("--rehearse", status=1), "it is not deployed")
    lab.release()
    lab.write_shop(UNIQUE)
    has(lab.release("--rehearse"), "the migration migrate completed after", "migrate | ALTER TABLE", "the rehearsal passed")
    lab.run("exec", "shop-db", "--", "psql", "-c", "insert into users (email) values ('A@example.com'), ('a@example.com')")
    with undisturbed_shop(lab):
        output = lab.release("--rehearse", status=1)
    print(output)
    has(output, "the migration migrate failed after", "migrate | UPDATE 2", "(a@example.com) is duplicated")
    expect("the status of the cluster", lab.run("status", check=False).returncode, 0)


def the_clone_reaches_nothing_of_production(lab):
    """Not an outside database, a published port or an external network, although production's own migration reaches all three."""
    with socket_in(lab.outside) as database:
        database.bind((lab.address(4), 5432))
        database.listen()
        address = lab.run("exec", "shop-web", "--", "getent", "ahostsv4", "db").split()[0]
        targets = f"{lab.address(4)}/5432 {lab.address(1)}/{PORT} {address}/5432 db/5432"
        script = f'echo "$WORD"; for to in {targets}; do timeout $TIMEOUT bash -c ": </dev/tcp/$to" && echo reached $to; done'

        def write(timeout_s):
            lab.write("guest", {"migrate": lab.service(f"TIMEOUT={timeout_s}; {script}", networks=["shop"]),
                                "app": lab.service("sleep 9999", depends_on={"migrate": {"condition": "service_completed_successfully"}}),
                                "mail": lab.service("true", **{"x-kith": {"job": {"every": "1h"}}})},
                      networks={"shop": {"external": True, "name": "shop_default"}})

        write(PATIENCE_S)
        lab.release()
        expect("what production reaches", lab.run("logs", "guest-migrate").count("reached"), 4)
        write(2)
        with undisturbed_shop(lab):
            output = lab.release("--rehearse", status=1)
    has(output, "migrate | s3cret", "such as an external database, are blocked", "the external network shop_default",
        "the job mail does not run")
    expect("what the clone reaches", output.count("reached"), 0)
    lab.run("down", "guest")
    lab.run("down", "shop", "--volumes")


def what_cannot_be_isolated_is_refused(lab):
    """Each refusal has its reason, and creates nothing."""
    lab.run("volume", "create", "notes_plain")
    for reason, volumes, keys in [("host path " + lab.directory, [lab.directory + ":/files"], {}),
                                  ("external volume notes_plain", ["shared:/files"], {}),
                                  ("notes_plain has no snapshots", ["plain:/files"], {}),
                                  ("socket", [lab.directory + "/db.sock:/db.sock:ro"], {}),
                                  ("host networking", [], {"network_mode": "host"}),
                                  ("uses a device", [], {"devices": ["/dev/null:/dev/other"]}),
                                  ("is privileged", [], {"privileged": True}),
                                  ("SYS_ADMIN", [], {"cap_add": ["SYS_ADMIN"]}),
                                  ("PID or IPC", [], {"pid": "host"}),
                                  ("not enough unreserved memory", [], {"mem_reservation": "100000g"})]:
        lab.write("notes", {"other": lab.service("true", *volumes, **keys)},
                  volumes={"plain": {}, "shared": {"external": True, "name": "notes_plain"}})
        has(lab.release("--rehearse", status=1).partition("cannot rehearse notes")[2], reason)
    expect("the stacks", lab.scratch("stacks"), [])
    lab.run("volume", "rm", "notes_plain")
    os.makedirs(lab.directory + "/hidden/below")
    with socket.socket(socket.AF_UNIX) as hidden:
        hidden.bind(lab.directory + "/hidden/below/db")
        lab.write_notes(other=lab.service("sleep 9999", lab.directory + "/hidden:/files:ro"))
        has(lab.release("--rehearse", status=1), "hidden/below/db is a socket")
    lab.await_removal()


def a_stack_requires_rehearsals(lab):
    """A pass counts for one release. A deploy token rehearses, and cannot give the requirement up."""
    lab.write_notes("echo first", required=True)
    has(lab.release(), "the rehearsal passed", "is live")
    lab.write_notes("sleep 1; echo second", required=True)
    compose = lab.file.read_text()
    has(str(lab.http("PUT", "/stacks/notes", compose=compose, dry_run=True)), "'needs_rehearsal': True")
    has(str(lab.http("PUT", "/stacks/notes", compose=compose)), "409", "requires a rehearsal")
    report = lab.await_end(lab.http("PUT", "/stacks/notes", compose=compose, rehearse=True)[1]["rehearsal"]["id"])
    expect("the report", {s["name"]: (s["result"], s["output"], s["duration_ms"] > 0) for s in report["services"]},
           {"migrate": ("passed", "second\n", True), "app": ("passed", "kept\n", False)})
    expect("another password", lab.http("PUT", "/stacks/notes", compose=compose.replace("s3cret", "other"))[0], 409)
    expect("the same release, twice", [lab.http("PUT", "/stacks/notes", compose=compose)[0] for _ in range(2)], [202, 409])
    wait("the release", lambda: lab.peers[0].ask("releases", "notes")[0]["state"] == "live", PATIENCE_S, 0.3)
    lab.run("release", "rollback", "-p", "notes")

    lab.run("token", "create", "ci", "--role", "deploy:notes", "--out", lab.directory + "/ci.token")
    token = pathlib.Path(lab.directory, "ci.token").read_text().strip()
    lab.write_notes("touch /data/damage; echo third; false", required=True)
    has(lab.release(status=1, token=token), "the rehearsal failed", "migrate | third")
    done = lab.run("deploy", "-f", str(lab.file), "--rehearse", "-o", "json", check=False)
    expect("the result as JSON", (done.returncode, json.loads(done.stdout)["state"]), (1, "failed"))
    expect("production's files", lab.run("exec", "notes-app", "--", "ls", "/data"), "")
    has(lab.release("--skip-rehearsal", status=1, token=token), "giving up its required rehearsal")
    lab.write_notes()
    has(lab.release(status=1, token=token), "giving up its required rehearsal")
    expect("rehearsals when skipped, and afterwards", (lab.release("--skip-rehearsal") + lab.release()).count("rehears"), 0)
    lab.await_removal()


def leave_little_space(data):
    """70 MiB more than the host keeps for production. Repeat it: the space of deleted data returns at any later time."""
    disk = shutil.disk_usage(data)
    if (excess := disk.free - disk.total * 3 // 20 - (70 << 20)) > 10 << 20:
        sh("fallocate", "--offset", str(os.path.getsize(data + "/ballast")), "-l", str(excess), data + "/ballast")


def it_ends_before_production_runs_short(lab):
    """A migration fills the disk, a clone does not fit, and the host reports little memory."""
    data, pids = lab.peers[0].data, [i["pid"] for i in lab.peers[0].ask("instances", "notes-app")]
    lab.write_notes("for i in $(seq 200); do fallocate -l 20M /data/$i; sleep 0.2; done")
    sh("fallocate", "-l", str(shutil.disk_usage(data).free - (1200 << 20)), data + "/ballast")
    client, free = lab.spawn("--rehearse"), []
    wait("the client", lambda: free.append(shutil.disk_usage(data).free) or client.poll() is not None, PATIENCE_S, 0.1)
    has(await_exit(client, 1), "short of disk space")
    print(f"at least {min(free) >> 20} MiB stayed free")
    expect("the reserve has stayed free", min(free) > shutil.disk_usage(data).total // 20, True)
    lab.await_removal()
    # The space of the removed clone may return later, and would let the next one fit.
    wait("the clone's space", lambda: shutil.disk_usage(data).free > free[0] - (20 << 20), PATIENCE_S, 0.3)

    lab.write_notes("sleep 9999")
    lab.run("exec", "notes-app", "--", "dd", "if=/dev/urandom", "of=/data/large", "bs=1M", "count=100", "conv=fsync")
    leave_little_space(data)
    time.sleep(3)  # until its next sample, the host takes those two writes for a steady writer, and cancels any rehearsal
    client = lab.spawn("--rehearse")
    wait("the client", lambda: leave_little_space(data) or client.poll() is not None, PATIENCE_S, 0.05)
    has(await_exit(client, 1), "the clone needs")
    sh("rm", data + "/ballast")
    lab.run("exec", "notes-app", "--", "rm", "/data/large")
    lab.await_removal()

    client = lab.spawn("--rehearse")
    wait("the migration", lab.is_migrating, PATIENCE_S, 0.3)
    expect("its OOM score", {pathlib.Path(f"/proc/{i['pid']}/oom_score_adj").read_text() for i in lab.scratch("instances") if i["pid"]},
           {"1000\n"})
    plenty = lab.meminfo.read_text()
    lab.meminfo.write_text("MemTotal: 1000000 kB\nMemAvailable: 100000 kB\n")
    has(await_exit(client, 1), "short of memory")
    lab.meminfo.write_text(plenty)
    lab.await_removal()
    expect("production's process", [i["pid"] for i in lab.peers[0].ask("instances", "notes-app")], pids)


def it_outlives_its_client_and_its_coordinator(lab):
    """Both are killed at each step. Another host takes over; the daemon on the host with the data is restarted instead."""
    def report():
        return lab.http("GET", "/operations/" + operation)[1]

    steps = {"accepted": lambda: "state" in report(), "cloning": lambda: lab.scratch("volumes"), "migrating": lab.is_migrating,
             "ready": lambda: all(s["result"] == "passed" for s in report().get("services", [{"result": ""}])),
             "cleaning": lambda: report().get("state") == "cleaning", "removing": lambda: "removal" in str(report().get("waiting_for"))}
    lab.write_notes("sleep 2; echo ran >>/data/runs; cat /data/runs")
    for step, victim in [*((step, lab.peers[1]) for step in steps), ("cloning", lab.peers[0]), ("migrating", lab.peers[0])]:
        with lab.spawn("--rehearse", peer=victim) as client:
            operation = next(line for line in client.stdout if "(operation " in line or line.startswith("kith: "))
            has(operation, "(operation ")
            operation = operation.split()[-1].rstrip(")")
            wait(step, lambda step=step: steps[step]() or report().get("state") in ("succeeded", "failed"), PATIENCE_S, 0.05)
            victim.kill()
            client.kill()
        if victim is not lab.peers[0]:
            lab.await_end(operation)
        victim.start()
        lab.wait_alive(PATIENCE_S)
        ended = lab.await_end(operation)
        wait("the result on all hosts", lambda: all(o["state"] in ("succeeded", "failed") for p in lab.peers for o in p.ask("operations")),
             PATIENCE_S, 0.3)
        print(f"{victim.name} was killed at {step}, and {ended['host']} has finished", flush=True)
        expect(f"the result: {ended}", (ended["state"], [s["output"] for s in ended["services"] if s["migration"]]),
               ("succeeded", ["ran\n"]))
        lab.await_removal()


def main():
    steps = [a_migration_fails_on_the_rows_of_production, the_clone_reaches_nothing_of_production, what_cannot_be_isolated_is_refused,
             it_ends_before_production_runs_short, a_stack_requires_rehearsals, it_outlives_its_client_and_its_coordinator]
    with Namespaces(4) as hosts, contextlib.ExitStack() as tunnels, Lab(hosts) as lab:
        for peer in lab.peers:
            tunnels.callback(end_tunnel, hosts, peer.number)
        lab.start().wait_alive(PATIENCE_S)
        lab.run("push", lab.image, "--as", "host:1")
        lab.write_notes()
        lab.release()
        return story(*on(lab, *[step for step in steps if any(word in step.__name__ for word in sys.argv[1:] or [""])]))


if __name__ == "__main__":
    finish(main)
