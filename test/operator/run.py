#!/usr/bin/python3
"""A generated operator: deploys, commands and faults on real hosts, under checks that do not trust Kith. Needs root.

Without FILEs it draws sequences for $KITH_MINUTES (default: 60), from new seeds or from $KITH_SEED onwards. A sequence with
a violation that known-faults.txt does not list is shrunk, and saved in the output directory. With FILEs it replays them.
An upgrade starts from the programs in $KITH_BUILD_0_3_0 or $KITH_BUILD_0_4_0, by default those of scripts/build --release.
README.md in this directory explains the steps and the checks.
"""
from __future__ import annotations

import argparse
import collections
import dataclasses
import itertools
import json
import os
import random
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / directory) for directory in ("scripts/lib", "test/support/labs", "test/chaos")]
import app_images  # noqa: E402
import postgres_images  # noqa: E402
import reliability  # noqa: E402
import sequences  # noqa: E402
from cluster import Skipped, finish  # noqa: E402
from copy_lab import isolate_mounts, sh  # noqa: E402
from drivers import ufw  # noqa: E402
from drivers.docker_engine import DockerEngine  # noqa: E402
from knot_server import fetch_knot  # noqa: E402
from play import Player, Setup  # noqa: E402
from proxied import debian_haproxy  # noqa: E402
from sequences import RELEASES, Coverage, Sequence  # noqa: E402
from servers import CLOCK_LIBRARY, remove_cgroups  # noqa: E402
from steps import builds, bus, docker_moves  # noqa: E402
from steps.planted import CONTROLS  # noqa: E402
from violations import Violation, known_as, known_faults  # noqa: E402

RUN_TIMEOUT_S = 3600


@dataclasses.dataclass
class Result:
    violations: list[Violation]
    executed: list[str]
    writes: int
    measurements: list[reliability.Measurement]

    def unknown(self) -> list[Violation]:
        return [violation for violation in self.violations if not known_as(violation)]


def play_inside(directory: Path) -> None:
    """The entry point in the new namespaces."""
    setup = Setup(**json.loads((directory / "setup.json").read_text()))
    bus.provide_server(directory)
    player = Player(directory, setup, sequences.parse((directory / "sequence.steps").read_text()))
    player.play()
    world = player.world
    result = Result(world.violations, player.executed, sum(ledger.total for ledger in world.ledgers.values()), world.measurements)
    (directory / "result.json").write_text(json.dumps(dataclasses.asdict(result)))


def find_release(version: str) -> str:
    variable, commit = "KITH_BUILD_" + version.replace(".", "_"), RELEASES[version]
    build = os.path.abspath(os.environ.get(variable, ROOT / f"build/release-{commit}/build"))
    if not os.path.exists(f"{build}/kithd"):
        raise Skipped(f"an upgrade needs release {version}: run scripts/build --release {commit}, or set ${variable}")
    return build


def fetch_programs(sequence: Sequence, directory: Path) -> None:
    """For the steps that a sequence can do without. Each finds its programs in the directory, or is not applicable."""
    for fetch, steps in ((docker_moves.fetch_engine, ("import-docker", "interrupted-import", "export-docker", "partitioned-export")),
                         (builds.fetch_builder, ("host-build",)), (bus.fetch_server, ("bus-jobs",))):
        try:
            if any(map(sequence.has, steps)):
                fetch(directory)
        except Skipped as reason:
            print(f"skipped: {', '.join(steps)}: {reason}", flush=True)


class Runner:
    def __init__(self, build: str, output: Path) -> None:
        isolate_mounts()
        self.build, self.output = os.path.abspath(build), output
        output.mkdir(parents=True, exist_ok=True)

    def run(self, name: str, sequence: Sequence) -> Result:
        """Keeps the logs in the output directory, under `name`."""
        if sequence.start["docker"] == "yes":
            DockerEngine("", "")  # downloads are impossible from inside
        if sequence.has("dns-failover"):
            fetch_knot()
        previous_build = find_release(sequence.start["from"]) if sequence.has("upgrade") else ""
        images = app_images.layout("postgres", "python") if sequence.start["database"] == "postgres" else ""
        setup = Setup(self.build, previous_build, images, postgres_images.reference(18) if sequence.has("upgrade-postgres") else "")
        kept = self.output / name
        kept.mkdir(exist_ok=True)
        with tempfile.TemporaryDirectory(prefix="kith-op-") as temporary, open(kept / "operator.log", "wb") as log:
            directory = Path(temporary)
            directory.chmod(0o755)
            (directory / "sequence.steps").write_text(str(sequence))
            (directory / "setup.json").write_text(json.dumps(dataclasses.asdict(setup)))
            shutil.copy(debian_haproxy(), directory)
            if sequence.has("wrong-clock"):
                sh("cc", "-shared", "-fPIC", "-o", str(directory / CLOCK_LIBRARY), str(ROOT / "test/cluster/false_clock.c"))
            fetch_programs(sequence, directory)
            if sequence.has("enable-firewall"):
                ufw.unpack(directory / "ufw")
            path = f"{directory}:/usr/sbin:/usr/bin:/sbin:/bin"
            # The shell is process 1, and reaps orphans. With its own session, the probe of fair time is scheduled as a daemon is.
            subprocess.run(["unshare", "--mount", "--net", "--pid", "--fork", "--mount-proc", "--kill-child", "bash", "-c", '"$@"; exit',
                            "init", "setsid", "timeout", str(RUN_TIMEOUT_S), sys.executable, __file__, "--inside", temporary],
                           stdin=subprocess.DEVNULL, stdout=log, stderr=log, env={"PATH": path, "LC_ALL": "C.UTF-8"}, check=False)
            remove_cgroups(directory)
            for file in (*directory.glob("*.log"), *directory.glob("*.steps"), *directory.glob("result.json")):
                shutil.copy(file, kept)
            if not (directory / "result.json").exists():
                return Result([Violation("harness", "run", [], f"it did not finish: see {log.name}")], [], 0, [])
        found = json.loads((kept / "result.json").read_text())
        return Result([Violation(**fields) for fields in found["violations"]], found["executed"], found["writes"],
                      [reliability.Measurement(**fields) for fields in found["measurements"]])

    def shrink(self, name: str, sequence: Sequence, violation: Violation, minutes: float) -> None:
        deadline = time.monotonic() + 60 * minutes

        def still_fails(candidate: Sequence) -> bool:
            return time.monotonic() < deadline and any((other.check, other.subject) == (violation.check, violation.subject)
                                                       for other in self.run(f"{name}-shrinking", candidate).unknown())

        shortest = sequences.shrink(Sequence(sequence.start, sequence.steps[:violation.steps_begun]), still_fails)
        path = self.output / f"{name}.steps"
        path.write_text(f"# {violation.check} {violation.subject}: {violation.detail.splitlines()[0][:100]}\n{shortest}")
        print(f"replay it with: test/operator/run.py {path}\n{shortest}", flush=True)

    def judge(self, name: str, sequence: Sequence, shrink_minutes: float) -> Result:
        began, result = time.monotonic(), self.run(name, sequence)
        known = sorted(set(map(known_as, result.violations)) - {""})
        print(f"{'FAILED' if result.unknown() else 'ok'}: {name}: {len(result.executed)} steps and {result.writes} writes in "
              f"{time.monotonic() - began:.0f} s" + f"; known: {' '.join(known)}" * bool(known), *result.unknown(),
              sep="\n    ", flush=True)
        if result.unknown():
            self.shrink(name, sequence, result.unknown()[0], shrink_minutes)
        return result

    def replay(self, path: Path, shrink_minutes: float = 0) -> bool:
        """The replay of a known fault has to show that fault, so that the list cannot outlive a fix."""
        result = self.judge(path.stem, sequences.parse(path.read_text(encoding="utf-8-sig")), shrink_minutes)
        listed = [fault for fault in known_faults() if fault.replay == path.stem]
        if listed and not any(fault.matches(violation) for fault in listed for violation in result.violations):
            print(f"FAILED: {path.stem} did not show its fault. If that is fixed, remove it from known-faults.txt")
            return False
        return not result.unknown()

    def control(self, steps: str) -> bool:
        expected = CONTROLS[steps]
        result = self.run("control-" + expected[0].split()[0], sequences.parse(f"start\n{steps}"))
        missed = set(expected) - {f"{violation.check} {violation.subject}" for violation in result.unknown()}
        print(f"FAILED: planted faults were missed: {', '.join(missed)}" if missed else f"ok: caught {', '.join(expected)}", flush=True)
        return not missed


def has_docker() -> bool:
    try:
        return bool(DockerEngine("", ""))
    except Skipped as reason:
        print(f"skipped: the comparison with Docker: {reason}")
        return False


def soak(runner: Runner, minutes: float, jobs: int, shrink_minutes: float) -> list[bool]:
    """`minutes` is the sum over all clusters. A given seed always draws the same sequence; new ones prefer pairs that have not run."""
    fixed, with_docker = os.environ.get("KITH_SEED"), has_docker()
    seeds = itertools.count(int(fixed or random.SystemRandom().randrange(10 ** 9)))
    history = runner.output / "executed.txt"
    history.touch()
    deadline = time.monotonic() + 60 * minutes / jobs
    results: list[Result] = []
    drawn: set[str] = set()
    drawing = threading.Lock()

    def coverage() -> Coverage:
        return Coverage(map(str.split, history.read_text().splitlines()))

    def work(_: int) -> None:
        while time.monotonic() < deadline:
            with drawing:
                seed, covered = next(seeds), coverage()
                covered.used |= drawn  # other clusters may still be playing them
                sequence = sequences.draw(seed, Coverage() if fixed else covered, with_docker)
                drawn.update(sequences.kind_of(line).name for line in sequence.steps)
            result = runner.judge(str(seed), sequence, shrink_minutes)
            results.append(result)
            with history.open("a") as file:
                print(*result.executed, file=file)

    with ThreadPoolExecutor(jobs) as executor:
        list(executor.map(work, range(jobs)))
    print(coverage().report())
    for name, count in collections.Counter(name for result in results for name in set(map(known_as, result.violations)) if name).items():
        print(f"known fault {name}: in {count} of {len(results)} sequences")
    return [not result.unknown() for result in results]


def measure_reliability(runner: Runner, kinds: list[str], jobs: int) -> list[bool]:
    """A trial that could not run fails, so that a share cannot improve by leaving faults out."""
    def play(kind: str) -> Result:
        return runner.judge(f"reliability-{kind}", sequences.parse(reliability.write_sequence(kind)), shrink_minutes=0)

    with ThreadPoolExecutor(jobs) as executor:
        results = dict(zip(kinds, executor.map(play, kinds)))
    lines, is_met = reliability.report([measurement for result in results.values() for measurement in result.measurements])
    incomplete = [kind for kind, result in results.items() if len(result.measurements) < len(reliability.TRIALS[kind])]
    print(*lines, *(f"FAILED: not all trials of {kind} have run" for kind in incomplete), sep="\n")
    return [is_met, *(not result.unknown() and kind not in incomplete for kind, result in results.items())]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("files", nargs="*", type=Path, metavar="FILE", help="a sequence to replay")
    parser.add_argument("--build", default=os.environ.get("KITH_BUILD", ROOT / "build"), help="the programs to test")
    parser.add_argument("--output", type=Path, default=ROOT / "build/operator", help="for logs, failing sequences and the pairs that ran")
    parser.add_argument("--jobs", type=int, default=1, help="clusters that run at the same time, and share $KITH_MINUTES")
    parser.add_argument("--shrink", type=float, metavar="MINUTES", help="for each failure; default: 10, and 0 for FILEs")
    parser.add_argument("--controls", action="store_true", help="plant faults, which the checks have to catch")
    parser.add_argument("--reliability", nargs="*", choices=reliability.TRIALS, metavar="KIND",
                        help="measure what single faults cost a visitor, and how many heal without a command; default: all kinds")
    parser.add_argument("--inside", type=Path, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.inside:
        play_inside(options.inside)
        return 0
    runner = Runner(options.build, options.output)
    if options.reliability is not None:
        passed = measure_reliability(runner, options.reliability or list(reliability.TRIALS), options.jobs)
    elif options.files or options.controls:
        with ThreadPoolExecutor(options.jobs) as executor:
            passed = [*executor.map(runner.control, CONTROLS if options.controls else []),
                      *executor.map(lambda path: runner.replay(path, options.shrink or 0), options.files)]
    else:
        passed = soak(runner, float(os.environ.get("KITH_MINUTES", 60)), options.jobs, 10 if options.shrink is None else options.shrink)
    print(f"{sum(passed)} passed, {len(passed) - sum(passed)} failed")
    return 0 if all(passed) else 1


if __name__ == "__main__":
    finish(main)
