"""Faults that are planted to show that each check can fail. The generator never draws them."""
import os
import signal
from pathlib import Path

from project import STACK
from servers import children_of
from steps.kinds import step
from world import World

# Shell cases that replace the response of `kith`.
LIES = {
    "always-healthy": """*status) echo '{"ok": true, "checks": []}'""",
    "never-healthy": """*status) echo '{"ok": false, "checks": [{"check": "", "result": "failed", "text": "", "advice": ""}]}'""",
    "idle-restart": "*restart*) true",
    "silent-restart": "*restart*) sleep 32; false",
    "failing-forget": "*forget*) false",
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
    "plant-lie failing-forget\nreplace-host other": ["remedy forget"],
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
    world.entry().shell("nft 'table ip planted { chain in { type filter hook prerouting priority -300; tcp dport 8080 drop; }; }'")


@step("")
def plant_leftovers(world: World) -> None:
    server = world.entry()
    server.shell(f"nft add table ip planted; mkdir {server.data}/planted; mount -t tmpfs none {server.data}/planted; "
                 "tail -f /dev/null >/dev/null 2>&1 &")
