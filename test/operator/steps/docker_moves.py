"""Steps in which a second project moves between the cluster and a Docker engine on one of its servers, while a visitor writes."""
from __future__ import annotations

import contextlib
import http.client
import json
import os
import re
import signal
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import images
from convergence import demand, persists
from docker_lab import IMAGE_SETTINGS, SERVE, Visitor, make_layer
from drivers.docker_engine import DockerEngine
from processes import send_signal
from servers import Server, children_of
from steps.faults import partition, repair, settle
from steps.kinds import step
from world import Broken, Outcome, World, require

STACK, NAME, PORT = "wiki", "wiki.example", 8090
MOUNTS = {"named": "named:/named", "anonymous": "/anonymous", "relative": "./data:/relative"}
PAGES = {"store": "".join(f'echo "$QUERY_STRING" >>/{mount}/writes || exit\n' for mount in MOUNTS) + "printf '\\r\\nstored'",
         "front": "printf '\\r\\n'; wget -qO- \"http://store/cgi-bin/store?$QUERY_STRING\""}
FILES = {f"srv/cgi-bin/{name}": f"#!/bin/sh\n{text}\n" for name, text in PAGES.items()}
INTERRUPTIONS = ("while Docker serves", "copying the last changes", "starting the services")


def fetch_engine(directory: Path) -> None:
    """Downloads are impossible from inside. Raises Skipped."""
    images.need("iptables", "rsync")
    engine = DockerEngine("", "")
    (directory / "docker-programs").mkdir()
    (directory / "docker-programs/docker").symlink_to(f"{engine.root}/usr/bin/docker")
    (directory / "docker-programs/docker-compose").symlink_to(engine.compose)


class ServerEngine(DockerEngine):
    """It shares the server's processes and disks, and only that server has its socket in the default place."""

    def __init__(self, directory: Path, server: Server) -> None:
        super().__init__(str(directory), "")
        self.server = server

    def enter_place(self) -> list[str]:
        return self.server.command()

    def __enter__(self) -> ServerEngine:
        self.tables = set(self.server.shell("nft list tables").splitlines())
        super().__enter__()
        self.server.shell(f"ln -s {self.folder}/docker.sock /run/docker.sock")
        return self

    def __exit__(self, *_: object) -> None:
        for pid in children_of(self.process.pid):  # nsenter does not pass signals on
            os.kill(pid, signal.SIGTERM)
        self.process.wait()
        for table in set(self.server.shell("nft list tables").splitlines()) - self.tables:
            if "kith" not in table:
                self.server.shell(f"nft delete {table}")
        self.server.shell("rm -f /run/docker.sock; ip link del docker0 || :")


class Wiki:
    """`front` has the port and the route, and runs on another server. `store` has the volumes, and `files` a host path.

    That path is empty on the engine's server, and has unrelated files on the others."""

    def __init__(self, world: World, server: Server, directory: Path) -> None:
        self.world, self.server, self.directory, self.engine = world, server, directory, ServerEngine(directory, server)
        self.other = next(other for other in world.servers if other is not server)
        self.project, self.path, self.disk = directory / STACK, directory / "path", directory / "disk"
        self.visitor = Visitor(lambda number: self.write(server, PORT, number))
        for path in (self.project / "data", self.path, self.disk):
            path.mkdir(parents=True)
        (self.path / "unrelated").write_text("of another server")
        self.server.shell(f"mount --bind {self.disk} {self.path}")  # before the engine gets its own mounts

    def start(self, copies: bool) -> None:
        (self.project / "front.conf").write_text("shipped")
        archive = self.directory / "image.tar"
        archive.write_bytes(make_layer(FILES))
        self.engine.run("docker", "import", *IMAGE_SETTINGS, str(archive), f"{STACK}:latest")
        services: dict[str, dict[str, Any]] = {
            "front": {"ports": [f"{PORT}:80"], "depends_on": ["store"], "volumes": ["./front.conf:/front.conf:ro"],
                      "deploy": {"placement": {"constraints": [f"node.hostname == {self.other.name}"]}},
                      "x-kith": {"ingress": {"host": NAME, "port": 80}}},
            "store": {"volumes": list(MOUNTS.values()), "x-kith": {"data": {"copies": 1, "every": "5s"}} if copies else {}},
            "files": {"volumes": [f"{self.path}:/files"]}}
        (self.project / "compose.yaml").write_text(json.dumps({"volumes": {"named": {}}, "services": {
            name: {"image": f"{STACK}:latest", "restart": "always", **keys} for name, keys in services.items()}}))
        self.engine.run(self.engine.compose, "--project-directory", str(self.project), "up", "--detach")
        self.visitor.start()
        self.await_write("docker")

    def remove(self) -> None:
        self.world.kith("down", STACK, "--volumes", may_fail=True)
        self.engine.run(self.engine.compose, "--project-name", STACK, "down", "--timeout=1")
        self.server.shell(f"umount {self.path}")

    def write(self, server: Server, port: int, number: int) -> bool:
        with contextlib.closing(http.client.HTTPConnection(server.address, port, timeout=2)) as connection:
            try:
                connection.request("GET", f"/cgi-bin/front?{number}", headers={"Host": NAME})
                return connection.getresponse().read() == b"stored"
            except (OSError, http.client.HTTPException):
                return False

    def await_write(self, subject: str) -> None:
        count = len(self.visitor.acknowledged)
        demand(self.world, "no-recovery", subject,
               persists(lambda: "the wiki does not serve" * (len(self.visitor.acknowledged) < count + 2)))

    def kith(self, command: str, *words: str, may_fail: bool = False) -> Outcome:
        outcome = self.world.kith(command, *words, via=self.server, may_fail=may_fail)
        if not outcome.ok and not may_fail:
            raise Broken()
        return outcome

    def deploy(self, service: str, **keys: Any) -> Outcome:
        """Sets keys of the service first."""
        file = self.project / "compose.yaml"
        model = json.loads(file.read_text())
        model["services"][service].update(keys)
        file.write_text(json.dumps(model))
        return self.kith("deploy", "-f", str(file))

    def in_docker(self) -> list[str]:
        return sorted(self.engine.run("docker", "ps", '--format={{.Label "com.docker.compose.service"}}').split())

    def in_kith(self) -> dict[str, str]:
        """The server of each running service."""
        return {row["service"].removeprefix(f"{STACK}-"): row["node_name"] for row in self.world.query("instances") or []
                if row["pid"] and row["service"].startswith(f"{STACK}-")}

    def list_volumes(self) -> list[dict[str, Any]]:
        return [volume for volume in self.world.query("volumes") or [] if volume["name"].startswith(f"{STACK}_")]

    def run_inside(self, service: str, *argv: str) -> str:
        if self.in_docker():
            return self.engine.run("docker", "exec", f"{STACK}-{service}-1", *argv)
        return self.world.execute(["exec", f"{STACK}-{service}", "--", *argv], None, 60)[1]

    def demand_side(self, subject: str, in_docker: bool) -> None:
        """Only that side runs. It serves, has all acknowledged writes and the shipped file, and uses the server's own path."""
        world, mark = self.world, f"mark{next(self.world.numbers)}"
        self.await_write(subject)
        sides = self.in_docker(), sorted(self.in_kith())
        demand(world, "two-writers", subject, f"Docker and Kith run {sides}" * all(sides))
        demand(world, "no-effect", subject, f"Docker and Kith run {sides}" * (sides[not in_docker] != ["files", "front", "store"]))
        for mount in MOUNTS:
            acknowledged = set(map(str, list(self.visitor.acknowledged)))
            lost = acknowledged - set(self.run_inside("store", "cat", f"/{mount}/writes").split())
            demand(world, "lost-write", subject, f"/{mount} lacks {len(lost)} acknowledged writes" * bool(lost))
        demand(world, "no-effect", subject, "a shipped file differs" * (self.run_inside("front", "cat", "/front.conf") != "shipped"))
        self.run_inside("files", "touch", f"/files/{mark}")
        demand(world, "empty-start", subject, "the wiki has the host path of another server" * (not (self.disk / mark).exists()))

    def import_project(self) -> None:
        self.kith("import docker", STACK)
        self.demand_side("import", in_docker=False)
        homes = [volume["host"] for volume in self.list_volumes()]
        demand(self.world, "no-effect", "import", f"the volumes are on {homes}" * (homes != [self.server.name] * len(MOUNTS)))
        demand(self.world, "no-effect", "import", persists(lambda: [
            f"no response on {server.name}:{port}" for server in self.world.servers for port in (PORT, 80)
            if not self.write(server, port, 0)]))

    def await_copies(self) -> None:
        demand(self.world, "no-recovery", "copies", persists(lambda: [row for row in self.list_volumes() if not row.get("copies")]))

    def disturb(self, line: str, fault: Callable[[int], None], verb: str, *words: str) -> None:
        """Calls `fault` with the process group of the command once that has printed the line."""
        command = self.server.command(f"{self.server.build}/kith", "-a", f"{self.server.data}/kithd.sock", verb, "docker", STACK, *words)
        with subprocess.Popen(command, env=self.world.environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, start_new_session=True) as process:
            printed = ""
            for one in process.stdout or []:
                printed += one
                if line in one:
                    fault(process.pid)
        self.world.log(f"$ kith {verb} docker {STACK}: disturbed\n{printed}")
        demand(self.world, "failed", f"{verb}-docker", printed * (line not in printed))

    def cut_off(self) -> None:
        partition(self.world, self.server.name)

    def cut_off_during(self, group: int) -> None:
        """A partition can take seconds to make, in which the command would get past the moment that is meant."""
        # nsenter stops itself when it sees that its child has stopped. That must not happen after the SIGCONT.
        send_signal(children_of(group), signal.SIGSTOP)
        os.waitid(os.P_PID, group, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        os.killpg(group, signal.SIGSTOP)
        try:
            self.cut_off()
        finally:
            os.killpg(group, signal.SIGCONT)

    def await_failover(self, subject: str, acknowledged: set[int]) -> None:
        """Another server gets the volumes with these writes. Then the partition ends, and later writes may be lost."""
        def find_missing() -> str:
            homes = {row["host"] for row in self.world.query("volumes", via=self.other) or [] if row["name"].startswith(f"{STACK}_")}
            if self.server.name in homes:
                return "the volumes have not failed over"
            stored = self.world.execute(["exec", f"{STACK}-store", "--", "cat", "/named/writes"], self.other, 10)[1].split()
            return "the new server lacks the imported writes" * bool(set(map(str, acknowledged)) - set(stored))

        demand(self.world, "empty-start", subject, persists(find_missing))
        repair(self.world)
        self.visitor.acknowledged.clear()

    def demand_refusal(self, reason: str) -> tuple[str, ...]:
        """The export names the reason before anything stops. Returns the groups of that pattern."""
        before = [row["pid"] for row in self.world.query("instances", f"{STACK}-store")]
        outcome = self.kith("export docker", STACK, str(self.directory / "exported"), may_fail=True)
        found = None if outcome.ok else re.search(reason, outcome.output)
        demand(self.world, "no-effect", "export", f"it was not refused with '{reason}': {outcome.output}" * (not found))
        demand(self.world, "outage", "export", "a refused export has stopped the wiki" * (
            [row["pid"] for row in self.world.query("instances", f"{STACK}-store")] != before))
        return found.groups() if found else ()


@contextlib.contextmanager
def run_wiki(world: World, name: str, where: str, copies: bool = False) -> Iterator[Wiki]:
    """Installs Docker on a server, starts the project there, and removes both afterwards."""
    programs, path = world.directory / "docker-programs", world.environment["PATH"]
    require(not world.upgrades and programs.exists())
    settle(world, name)
    require(not world.drained)
    server, directory = world.choose_server(where), world.directory / f"docker{next(world.numbers)}"
    with contextlib.ExitStack() as cleanup:
        world.environment["PATH"] = f"{path}:{programs}"
        cleanup.callback(lambda: world.environment.update(PATH=path))
        wiki = Wiki(world, server, directory)
        cleanup.enter_context(wiki.engine)
        cleanup.callback(wiki.visitor.is_leaving.set)
        wiki.start(copies)
        yield wiki
        wiki.remove()


def import_misplaced(wiki: Wiki) -> None:
    """Services that would leave the server's path or its network are named, and nothing changes."""
    file = wiki.project / "compose.yaml"
    original = file.read_text()
    model = json.loads(original)
    model["services"]["files"]["deploy"] = model["services"]["front"]["deploy"]
    model["services"]["agent"] = {"image": f"{STACK}:latest", "network_mode": "host"}
    file.write_text(json.dumps(model))
    outcome = wiki.kith("import docker", STACK, may_fail=True)
    reasons = (f"files uses paths of {wiki.server.name}", "agent uses the host's network, and may start", "nothing was changed")
    demand(wiki.world, "no-effect", "import", outcome.output * (outcome.ok or not all(reason in outcome.output for reason in reasons)))
    file.write_text(original)
    wiki.demand_side("refusal", in_docker=True)


@step("lifecycle", ("db", "other", "db rehearse", "other copies", "other misplaced", "other cut-off"), quiet=True)
def import_docker(world: World, where: str, option: str = "") -> None:
    """The data stay on the engine's server, the project serves through all servers, and its next deploy changes nothing."""
    with run_wiki(world, "import-docker", where, copies=option in ("copies", "cut-off")) as wiki:
        if option == "cut-off":
            acknowledged = set(wiki.visitor.acknowledged)
            wiki.kith("import docker", STACK)
            wiki.cut_off()
            wiki.await_failover("import", acknowledged)
            return
        if option == "rehearse":
            wiki.kith("import docker", STACK, "--rehearse")
            wiki.demand_side("rehearsal", in_docker=True)
        elif option == "misplaced":
            import_misplaced(wiki)
        wiki.import_project()
        if option == "copies":
            wiki.await_copies()
        outcome = wiki.deploy("files")
        demand(world, "outage", "import", outcome.output * (outcome.output.count("unchanged") < 3))
        wiki.demand_side("deploy", in_docker=False)


@step("lifecycle", [f"{where} {number} {then}" for where, then in (("db", "cancel"), ("other", "repeat"))
                    for number in range(len(INTERRUPTIONS))], quiet=True)
def interrupted_import(world: World, where: str, number: str, then: str) -> None:
    """The command is killed at one of its steps. Another server may not take over. Then it is cancelled or repeated."""
    with run_wiki(world, "interrupted-import", where) as wiki:
        wiki.disturb(INTERRUPTIONS[int(number)], lambda group: os.killpg(group, signal.SIGKILL), "import")
        outcome = world.kith("import cancel", STACK, via=wiki.other, may_fail=True)
        demand(world, "no-effect", "import-cancel", outcome.output * (outcome.ok or f"begun on {wiki.server.name}" not in outcome.output))
        if then == "repeat":
            wiki.import_project()
            return
        wiki.kith("import cancel", STACK)
        wiki.demand_side("import-cancel", in_docker=True)
        demand(world, "leftover", "volume", persists(wiki.list_volumes))


def move_volume(wiki: Wiki) -> None:
    wiki.kith("volume move", f"{STACK}_named", wiki.other.name)
    wiki.await_write("volume-move")
    wiki.kith("volume move", *wiki.demand_refusal(rf"is on {wiki.other.name}: .*`kith volume move (\S+) (\S+)`"))


def move_path(wiki: Wiki) -> None:
    for server in (wiki.other, wiki.server):
        wiki.deploy("files", deploy={"placement": {"constraints": [f"node.hostname == {server.name}"]}})
        wiki.kith("move", f"{STACK}-files", server.name, "--wait")
        if server is wiki.other:
            wiki.demand_refusal(f"files uses {wiki.path} on {server.name}")


def update_image(wiki: Wiki) -> None:
    """The engine's server has never run the new image of `front`. It has to prefetch that."""
    layout = wiki.directory / "layout"
    images.write_image(str(layout), "new", [make_layer({**FILES, "second-front": ""})], {"Env": ["PATH=/bin"], "Cmd": ["sh", "-c", SERVE]})
    wiki.kith("push", f"oci:{layout}:new", "--as", "front:2", "-p", STACK)
    wiki.deploy("front", image="front:2")
    demand(wiki.world, "no-effect", "prefetch", persists(lambda: "the engine's server lacks the image" * (
        not wiki.server.shell(f"find {wiki.server.data}/images -name second-front || :").strip())))


BEFORE_EXPORT: dict[str, Callable[[Wiki], None]] = {"copies": Wiki.await_copies, "moved-volume": move_volume, "moved-path": move_path,
                                                    "new-image": update_image}


@step("lifecycle", ("other",), quiet=True)
def partitioned_export(world: World, where: str) -> None:
    """The engine's server is cut off while the data are copied. It must not start Docker, because the others fail over."""
    with run_wiki(world, "partitioned-export", where, copies=True) as wiki:
        acknowledged = set(wiki.visitor.acknowledged)
        wiki.import_project()
        wiki.disturb("while Kith serves", wiki.cut_off_during, "export", str(wiki.directory / "exported"))
        demand(world, "two-writers", "export", f"Docker runs {wiki.in_docker()}" * bool(wiki.in_docker()))
        wiki.await_failover("export", acknowledged)
        wiki.demand_side("export", in_docker=False)


@step("lifecycle", ("db", "other", *(f"other {option}" for option in BEFORE_EXPORT)), quiet=True)
def export_docker(world: World, where: str, option: str = "") -> None:
    """An imported project returns to Docker. While a part of it is only on another server, that is refused with a remedy."""
    with run_wiki(world, "export-docker", where, copies=option == "copies") as wiki:
        wiki.import_project()
        if option:
            BEFORE_EXPORT[option](wiki)
        wiki.kith("export docker", STACK, str(wiki.directory / "exported"))
        wiki.demand_side("export", in_docker=True)
        if option == "new-image":
            demand(world, "no-effect", "export", "Docker has the old image" * ("second-front" not in wiki.run_inside("front", "ls", "/")))
