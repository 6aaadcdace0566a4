"""Faults that are planted to show that each check can fail. The generator never draws them."""
import json
import os
import signal
from dataclasses import replace
from pathlib import Path

from copy_lab import sh
from deploying import push_and_deploy
from lab import wait
from project import STACK
from servers import apply_network_faults, children_of
from steps.faults import await_copies
from steps.kinds import step
from world import TIMEOUT_S, World

# Shell cases that replace the response of `kith`.
LIES = {
    "always-healthy": """*status) echo '{"ok": true, "checks": []}'""",
    "never-healthy": """*status) echo '{"ok": false, "checks": [{"check": "", "result": "failed", "text": "", "advice": ""}]}'""",
    "idle-restart": "*restart*) true",
    "silent-restart": "*restart*) sleep 32; false",
    "failing-forget": "*host*' rm h'*) false",
    "nothing-retained": "*retained*) echo []",
    "failing-prune": "*prune*) false",
}
# Each sequence, and the violations that it has to cause.
CONTROLS = {
    "plant-loss\nplant-writer\nplant-lie idle-restart\nrestart web\nplant-lie silent-restart\nrestart web\nplant-crash\nwait 3":
        ["lost-write orders", "two-writers db", "no-effect restart", "stuck restart", "crash kithd"],
    "plant-lie failing-prune\nplant-leftovers":
        ["failed images-prune", "leftover process", "leftover mount", "leftover rule", "leftover image"],
    "plant-lie always-healthy\nplant-outage": ["false-health orders", "no-recovery site"],
    "plant-lie never-healthy": ["false-alarm status"],
    "plant-lie failing-forget\nreplace-host other": ["remedy rm"],
    "copies automatic\nplant-manual-failover\npower-off db\nhold": ["no-failover orders"],
    "copies automatic\ncrash worker\nplant-failover": ["needless-failover orders", "lost-write orders"],
    "plant-silence tunnel-blocked\nblock-tunnel db\nhold": ["no-alert block-tunnel"],
    "copies automatic\nplant-lie nothing-retained\npartition db\nwait 25": ["not-retained orders"],
    "routes on\nplant-open-route\nwait 5": ["exposure staff"],
}


@step("")
def plant_lie(world: World, name: str) -> None:
    directory = world.directory / name
    directory.mkdir()
    (directory / "kithd").symlink_to(f"{world.build}/kithd")
    (directory / "kith").write_text(f'#!/bin/sh\ncase "$*" in {LIES[name]} ;; *) exec {world.build}/kith "$@" ;; esac\n')
    (directory / "kith").chmod(0o755)
    for server in world.servers:
        server.build = world.build = str(directory)


@step("")
def plant_manual_failover(world: World) -> None:
    """The operator still expects an automatic one."""
    push_and_deploy(world, world.checkout, replace(world.project, copies="manual"))


@step("")
def plant_open_route(world: World) -> None:
    compose = world.checkout.compose(world.project)
    del compose["services"][world.project.web]["x-kith"]["ingress"][-1]["basic_auth"]
    world.checkout.file.write_text(json.dumps(compose))
    world.kith("deploy", "-f", str(world.checkout.file))


@step("")
def plant_failover(world: World) -> None:
    """A partition that has no incident looks like a failover without a cause. Kith announces its loss, which must not excuse it."""
    home = world.choose_server("db")
    await_copies(world)
    home.faults.add("partition")
    apply_network_faults(world.servers)
    wait(lambda: world.last_server_of("db") is not home, TIMEOUT_S)


@step("")
def plant_silence(world: World, rule: str) -> None:
    world.kith("alerts silence", f"{rule}/*", "1h")


@step("")
def plant_loss(world: World) -> None:
    Path(f"/proc/{world.running('db')[0].pid}/root/data/records").write_text("")


@step("")
def plant_writer(world: World) -> None:
    world.execute(["run", "-p", STACK, world.project.db, "--", "timeout", "3", "python3", "/app/application.py"], None, 60)


@step("")
def plant_crash(world: World) -> None:
    daemon = world.servers[-1].daemon
    assert daemon
    world.disturb()
    os.kill(children_of(daemon.pid)[0], signal.SIGKILL)
    daemon.wait()


@step("")
def plant_outage(world: World) -> None:
    """Connections are refused, because an overloaded test machine would explain timeouts."""
    sh("nft", "table ip planted { chain out { type filter hook output priority 0; "
              f"ip daddr {world.entry().address} tcp dport {world.project.port} reject with tcp reset; }}; }}")


@step("")
def plant_leftovers(world: World) -> None:
    server = world.entry()
    server.shell(f"nft add table ip planted; mkdir {server.data}/planted; mount -t tmpfs none {server.data}/planted; "
                 "tail -f /dev/null >/dev/null 2>&1 &")
