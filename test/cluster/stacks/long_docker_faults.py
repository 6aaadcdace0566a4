#!/usr/bin/python3
"""long_docker_faults.py [STEP...]: the first of three hosts has Docker, and a host is cut off during or just after a move."""
import contextlib
import functools
import os
import pathlib
import signal
import sys
from collections.abc import Iterator
from typing import Any

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import Peer, expect, expect_in, expect_not_in, finish, story, wait  # noqa: E402
from docker_lab import SERVE, DockerHost, Site, Visitor  # noqa: E402

COPIES = {"x-kith": {"data": {"copies": 1, "every": "5m", "max_loss": "15m"}}}  # no regular pass hides a missing one


def start_site(host: DockerHost, name: str, web: dict[str, Any], **more: Any) -> Site:
    """A host path would rule out copies."""
    site = Site(host, name, web, volumes={"absolute": {}}, **more)
    site.model["services"]["web"]["volumes"][2] = "absolute:/absolute"
    site.save()
    return site.up()


def describe_worker(stack: str, peer: Peer) -> dict[str, Any]:
    """A service without data on that host."""
    return {"image": stack + ":latest", "tmpfs": ["/anonymous"],
            "deploy": {"placement": {"constraints": ["node.hostname == " + peer.name]}}}


def list_volumes(peer: Peer, stack: str) -> list[dict[str, Any]]:
    return [volume for volume in peer.ask("volumes") if volume["name"].startswith(stack + "_")]


def describe_exposure(host: DockerHost) -> str:
    return str(host.peer.kith("exposure", check=False).stdout)


def await_protection(site: Site) -> None:
    wait("automatic failover",
         lambda: all(v["failover"] == "automatic" and not v["problem"] for v in list_volumes(site.host.peer, site.name)), 60)


@contextlib.contextmanager
def cut_off(host: DockerHost, number: int) -> Iterator[None]:
    host.cluster.hosts.silence(number)
    try:
        yield
    finally:
        host.cluster.hosts.heal(number)
        host.cluster.wait_alive(90)


@contextlib.contextmanager
def run_until(host: DockerHost, line: str, *words: str) -> Iterator[Any]:
    """Yields its process group, and a function that lets the command end, and returns its exit status and its output."""
    with host.start_kith(*words) as process:
        assert process.stdout
        output, printed = process.stdout, ""
        while line not in printed and (one := output.readline()):
            printed += one
        expect_in("the output", line, printed)

        def conclude() -> tuple[int, str]:
            text = printed + output.read()
            return process.wait(), text

        yield process.pid, conclude


def read_after_failover(site: Site, path: str) -> str:
    """Returns an empty text if the file is missing."""
    def find_successor() -> list[dict[str, Any]]:
        return [i for i in site.host.cluster.peers[1].ask("instances", site.name + "-web")
                if i["health"] == "healthy" and i["node_name"] != site.host.peer.name]

    with cut_off(site.host, 1):
        file = pathlib.Path("/proc/%d/root%s" % (wait("the failover", find_successor, 90)[0]["pid"], path))
        return file.read_text() if file.exists() else ""


def failover_after_import(host: DockerHost) -> None:
    """A copy from during the import is no protection. One with the data exists when the command ends."""
    site = start_site(host, "fresh", COPIES)
    with Visitor(site.write) as visitor:
        pass
    with run_until(host, "while Docker serves", "import", "docker", "fresh") as (process, conclude):
        os.killpg(process, signal.SIGSTOP)
        try:
            wait("a copy of the incomplete data", lambda: "no standby has the imported" in describe_exposure(host)
                 or "takes over automatically" in describe_exposure(host), 60)
            expect_not_in("the exposure", "takes over automatically", describe_exposure(host))
        finally:
            os.killpg(process, signal.SIGCONT)
        status, printed = conclude()
    expect("the exit status, after\n" + printed, status, 0)
    expect("problems", {volume["problem"] for volume in list_volumes(host.peer, "fresh")}, {""})
    await_protection(site)
    stored = read_after_failover(site, "/named/writes").split()
    expect("imported writes that the new host lacks", set(visitor.acknowledged) - set(map(int, stored)), set())
    site.remove()


def failover_after_sync(host: DockerHost) -> None:
    """Files that a deploy copies into a volume reach the standby before it counts as protection again."""
    site = start_site(host, "synced", COPIES)
    host.kith("import", "docker", "synced")
    (site.path / "data/new").write_text("synced")
    site.kith("deploy", "--sync", "./data")
    await_protection(site)
    expect("the file on the new host", read_after_failover(site, "/relative/new"), "synced")
    site.remove()


def cut_during_import(host: DockerHost) -> None:
    """The host does not commit alone, and does not wait for services that stay unhealthy. Docker runs again before the partition ends."""
    for name, becomes_healthy in (("torn", True), ("stalled", False)):
        cut_import(host, name, becomes_healthy)


def cut_import(host: DockerHost, name: str, becomes_healthy: bool) -> None:
    gate = {"healthcheck": {"test": "test -f /tmp/open", "interval": "200ms", "start_period": "5m"}}
    site = start_site(host, name, gate)
    with Visitor(site.write) as visitor:
        with run_until(host, "starting the services", "import", "docker", name) as (_, conclude):
            root = wait("the instance", lambda: host.running_in_kith(name), 60)[0]["pid"]
            wait("its files", lambda: os.path.exists("/proc/%d/root/named" % root), 30)
            with cut_off(host, 1):
                if becomes_healthy:
                    (site.root() / "tmp/open").touch()
                status, printed = conclude()
                expect("the exit status, and the reason, after\n" + printed, (status, "majority" in printed), (1, True))
                expect("containers, after\n" + printed, host.running_in_docker(name), [name + "-web-1"])
        host.kith("import", "cancel", name)
    site.expect_writes(visitor)
    wait("the end of the instances", lambda: not host.running_in_kith(name), 30)
    site.remove()


def cut_during_export(host: DockerHost) -> None:
    """A host that is cut off does not start Docker, because the others fail the stack over."""
    site = start_site(host, "split", COPIES)
    host.kith("import", "docker", "split")
    await_protection(site)
    with run_until(host, "while Kith serves", "export", "docker", "split") as (_, conclude), cut_off(host, 1):
        status, printed = conclude()
        expect("containers, after\n" + printed, (status, host.running_in_docker("split")), (1, []))
        expect_in("the output", "stays in Kith", printed)
    wait("the stack", lambda: site.write(0), 90)
    site.remove()


def cut_after_stop(host: DockerHost) -> None:
    """The volumes of a stopped stack stay on their host, so the export can be repeated, and no writes are reported lost."""
    site = start_site(host, "held", COPIES)
    other = host.cluster.peers[1]
    host.kith("import", "docker", "held")
    await_protection(site)
    with Visitor(site.write) as visitor:
        with run_until(host, "starting Docker's containers", "export", "docker", "held") as (_, conclude), cut_off(host, 1):
            conclude()
            wait("the reason", lambda: all("no automatic failover: its stack is moving" in v["problem"]
                                           for v in list_volumes(other, "held")), 60)
        expect_in("a cancellation", "repeat the export to finish it", host.kith("export", "cancel", "held", "--force", status=1))
        expect("Docker's containers", host.running_in_docker("held"), ["held-web-1"])
        host.kith("export", "docker", "held")
    site.expect_writes(visitor)
    expect("hosts and incidents", {(v["host"], bool(v.get("lost_writes"))) for v in list_volumes(other, "held")}, {(host.peer.name, False)})
    site.remove()


def unreachable_instance(host: DockerHost) -> None:
    """A service without data may go on running on a host that is cut off, whether or not that is noticed already."""
    far = host.cluster.peers[2]
    site = start_site(host, "spread", {}, services={"worker": describe_worker("spread", far)})
    host.kith("import", "docker", "spread")
    with run_until(host, "while Kith serves", "export", "docker", "spread", "--timeout=20s") as (_, conclude), cut_off(host, 3):
        status, printed = conclude()
        expect("containers, after\n" + printed, (status, host.running_in_docker("spread")), (1, []))
        wait("the verdict", lambda: any(m["state"] == "dead" for m in host.peer.ask("members")), 60)
        wait("the stack", lambda: site.write(0), 60)
        before = [i["pid"] for i in host.peer.ask("instances", "spread-web")]
        expect_in("the output", far.name + " is unreachable", host.kith("export", "docker", "spread", "--timeout=20s", status=1))
        expect("the processes after a refusal", [i["pid"] for i in host.peer.ask("instances", "spread-web")], before)
    site.remove()


def silent_elsewhere(host: DockerHost) -> None:
    """A service that does not listen on another host fails the import, as it does on the engine's host."""
    worker = {**describe_worker("mute", host.cluster.peers[2]), "stop_grace_period": "1s",
              "command": ["sh", "-c", "test -z $$KITH_INSTANCE || exec sleep 999; " + SERVE]}
    site = start_site(host, "mute", {}, services={"worker": worker})
    site.model["services"]["web"]["deploy"] = worker["deploy"]
    site.save()
    expect_in("the output", "web gets volumes on h1, but", host.kith("import", "docker", "mute", "--timeout=10s", status=1))
    del site.model["services"]["web"]["deploy"]
    site.save()
    expect_in("the output", "worker does not listen on port 80", host.kith("import", "docker", "mute", "--timeout=10s", status=1))
    site.remove()


def main() -> Any:
    steps = {step.__name__: step for step in (failover_after_import, failover_after_sync, cut_during_export, cut_after_stop,
                                              unreachable_instance, cut_during_import, silent_elsewhere)}
    with DockerHost(hosts=3) as host:
        return story(*(functools.partial(steps[name], host) for name in sys.argv[1:] or steps), independent=True)


finish(main)
