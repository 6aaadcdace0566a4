"""Plays one sequence on a new cluster. It must run in network, mount and pid namespaces of its own, which run.py makes."""
from __future__ import annotations

import contextlib
import dataclasses
import itertools
import subprocess
import time
import traceback
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path

from convergence import await_service, check_budgets, converge, demand, remove_everything
from docker_reference import DockerReference
from project import STACK, Checkout, Project
from receiver import receive_alerts
from sequences import Sequence, kind_of
from servers import Server, make_network
from steps.clusters import remove_second_cluster
from steps.faults import await_voters, join, repair
from watchers import Watchers
from world import Broken, NotApplicable, World

HEAD_START_S = 2  # of a step that the next one overlaps
DIAGNOSTICS = (["status"], ["instances"], ["volumes"], ["standby", "-o", "yaml"], ["events", "-n", "80"])


@dataclasses.dataclass
class Setup:
    build: str
    previous_build: str  # the cluster starts with it if the sequence has an upgrade
    debian_images: str
    newer_postgres: str


class Player:
    def __init__(self, directory: Path, setup: Setup, sequence: Sequence) -> None:
        start = sequence.start
        project = Project(start["database"] == "postgres", start["notes"], "good-1" * (start["migrate"] == "yes"), start["copies"],
                          pooled=start["pooled"] == "yes")
        (directory / "backups").mkdir()
        self.world = World(directory, setup.build, project, Checkout(directory / STACK, STACK, setup.debian_images, directory / "backups"))
        self.world.checkout.newer_postgres = setup.newer_postgres
        self.setup, self.sequence = setup, sequence
        self.executed: list[str] = []  # the kinds of the steps that were applicable
        self.cleanup = contextlib.ExitStack()

    def start_cluster(self) -> None:
        world, start = self.world, self.sequence.start
        world.upgrades = self.sequence.has("upgrade")
        world.may_be_mixed = world.checkout.for_old_hosts = world.upgrades and start["from"] == "0.3.0"
        build = self.setup.previous_build if world.upgrades else self.setup.build
        make_network(world.directory)
        subprocess.run([f"{build}/kith", "cluster", "init"], env=world.environment, capture_output=True, check=True)
        world.servers += [Server(world.directory, n + 1, build, int(start["disks"]), n < int(start["plain"]))
                          for n in range(int(start["hosts"]))]
        self.cleanup.callback(world.processes.remove_cgroups)
        self.cleanup.callback(self.power_off)
        for server in world.servers:
            join(world, server, founder=server.number == 1)
        await_voters(world)
        world.kith("backups init")
        self.cleanup.enter_context(receive_alerts(world))
        if start["docker"] == "yes":
            world.after_deploy = self.cleanup.enter_context(contextlib.closing(DockerReference(world))).compare
        self.cleanup.callback(Watchers(world, len(world.servers)).stopped.set)

    def power_off(self) -> None:
        for server in self.world.all_servers():
            server.power_off()

    def run_step(self, line: str) -> None:
        world, kind = self.world, kind_of(line)
        arguments = line.removesuffix("&").split()[1:]
        world.steps_begun += 1
        world.log(f"STEP {line}")
        if kind.family:
            if not kind.quiet:
                world.overlap_incidents()
            world.recent += dict.fromkeys([kind.name, "-".join([kind.name, *arguments[:1]])])
        try:
            kind.action(world, *arguments)
            self.executed.append(kind.name)
        except NotApplicable:
            world.log(f"not applicable: {line}")

    def run_steps(self) -> None:
        world = self.world
        background: tuple[str, Future[None]] | None = None
        with ThreadPoolExecutor(1) as executor:
            for line in self.sequence.steps:
                if background and (background[1].done() or not can_overlap(background[0], line)):
                    background[1].result()
                    background = None
                if background:
                    world.disturb()
                elif line.endswith("&"):
                    background = (line, executor.submit(self.run_step, line))
                    time.sleep(HEAD_START_S)
                    continue
                self.run_step(line)
                if not world.recovering and line != "repair":
                    self.check_between_steps()
            if background:
                background[1].result()

    def check_between_steps(self) -> None:
        """What a failed release or a rollback has left stays for the next step to meet."""
        if self.world.in_effect:
            converge(self.world)
        else:
            demand(self.world, "no-recovery", "site", await_service(self.world))
            check_budgets(self.world)

    def play(self) -> None:
        world = self.world
        with self.cleanup:
            try:
                self.start_cluster()
                converge(world)
                self.run_steps()
                repair(world)
                remove_second_cluster(world)
                remove_everything(world)
            except Broken:
                check_budgets(world, all_disks_work=False)
                for via, words in itertools.product([None, *world.remote[:1]], DIAGNOSTICS):
                    with contextlib.suppress(NotApplicable):
                        world.log(world.execute(words, via, 20)[1])
            except Exception:
                world.violate("harness", "step", traceback.format_exc())


def can_overlap(first: str, second: str) -> bool:
    return not kind_of(second).quiet and not (kind_of(first).changes_stack and kind_of(second).changes_stack)
