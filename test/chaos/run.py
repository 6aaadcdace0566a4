#!/usr/bin/python3
"""Random faults on five real hosts, under workloads that check docs/internals/guarantees.md. Needs root.

Without WORKLOADs it runs the controls, which have to fail, and then all workloads in groups, for --minutes in all. A run fails
on a violation, on a daemon that aborts or hangs, and if the cluster is not healthy within 15 s after the last fault. Then its
directory is kept, with the daemons' logs and history.json. The seed fixes the faults, not their timing.
"""
from __future__ import annotations

import argparse
import collections
import dataclasses
import importlib
import json
import os
import pkgutil
import random
import shutil
import signal
import sys
import tempfile
import threading
import time
import traceback
from collections.abc import Sequence

import nemesis
import workloads
from lab import HOSTS, Lab, missing_requirement, now, sh, wait
from workload import Workload

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
SOAK = [["register", "bank", "locks", "health-locks"], ["quorum", "jobs", "plain"], ["busy-quorum", "features"], ["data"], ["copies"]]
RUN_S = 300  # the longest run of a soak: health is judged once in each
HEALTHY_WITHIN_S = 15
POLL_ALLOWANCE_S = 1  # for the poll that finds the cluster healthy; a slower one could hide a late recovery
CONTROL_S, CONTROL_FAULTS, CONTROL_TRIES = 45, ("halves", "isolate"), 4


def unhealthy(lab: Lab) -> list[str]:
    views = [lab.query(host, "services") for host in HOSTS]
    if None in views:
        return ["a host does not answer"]
    found = {f"{s['name']} has {s['healthy']} healthy and {s['running']} running of {s['count']}"
             for view in views for s in view if s["count"] and not s["healthy"] == s["running"] == s["count"]}
    return sorted(found) if lab.all_vote() else ["not all hosts vote", *sorted(found)]


def run_client(load: Workload, client: int) -> None:
    try:
        while not load.stop.is_set():
            load.step(client)
    except Exception:  # a client that died would silently test nothing
        load.lab.problems.append(f"a client of {load.name} failed: {traceback.format_exc()}")


def await_health(lab: Lab, since: float) -> None:
    """Waiting for a lease can take 14.5 s, and a poll of all hosts takes the rest. So the last poll that failed is what counts."""
    at_least = now() - since

    def poll() -> bool:
        nonlocal at_least
        began = now() - since
        problems = unhealthy(lab)
        at_least = began if problems else at_least
        return not problems

    healthy = wait(poll, 90)
    took = now() - since
    print(f"  {'healthy' if healthy else 'not healthy'} {took:.1f} s after the last fault")
    if not healthy or at_least > HEALTHY_WITHIN_S or took > HEALTHY_WITHIN_S + POLL_ALLOWANCE_S:
        lab.problems.append(f"not healthy within {HEALTHY_WITHIN_S} s: {'; '.join(unhealthy(lab)) or f'it took {took:.1f} s'}")
        with open(f"{lab.directory}/state.txt", "w", encoding="utf-8") as file:
            for words in ("members -o wide", "instances -o wide", "data", "events -n 200"):
                file.write(f"$ kith {words}\n{lab.run(HOSTS[0], *words.split()).stdout}")


def play(lab: Lab, kinds: Sequence[type[Workload]], faults: Sequence[str], seed: int, seconds: float) -> dict[str, list[str]]:
    """The violations of each workload."""
    stop, enemy = threading.Event(), nemesis.Nemesis(lab, seed, faults, max(kind.holds_s for kind in kinds))
    loads = [kind(lab, stop, enemy.log) for kind in kinds]
    for load in loads:
        load.set_up()
    threads = [threading.Thread(target=run_client, args=(load, client), daemon=True) for load in loads for client in load.clients]
    for thread in threads:
        thread.start()
    end = now() + seconds
    while not enemy.log or now() < end:
        time.sleep(enemy.random.uniform(1, 7))
        enemy.round()
    stop.set()
    for thread in threads:
        thread.join()
    wait(lambda: all(lab.info(host) for host in HOSTS), HEALTHY_WITHIN_S)  # the last fault may just have started the daemons
    for load in loads:
        load.restore()
    await_health(lab, max(fault.end for fault in enemy.log))
    print(f"  {len(enemy.log)} faults: {dict(collections.Counter(fault.kind for fault in enemy.log))}")
    violations = {load.name: list(load.check()) for load in loads}
    for load in loads:
        print(f"  {load.name}: {len(violations[load.name])} violations; {load.summary()}")
        if not any(load.summary().values()):
            lab.problems.append(f"{load.name} achieved nothing")
    with open(f"{lab.directory}/history.json", "w", encoding="utf-8") as file:
        json.dump({"wall_offset": time.time() - now(), "faults": enemy.log, **{load.name: load.history for load in loads}},
                  file, default=dataclasses.asdict)
    return violations


def run(build: str, names: Sequence[str], faults: Sequence[str], seed: int, seconds: float) -> tuple[bool, set[str]]:
    """Whether it passed, and the controls that found violations."""
    kinds = [Workload.by_name[name] for name in names]
    faults = [fault for fault in faults if not any(fault in kind.excluded_faults for kind in kinds)]
    directory = tempfile.mkdtemp(prefix="kith-chaos-")
    print(f"{' '.join(names)}: seed {seed}, {seconds:.0f} s")
    for kind in kinds:
        kind.prepare(directory)
    with Lab(build, directory, founders=seed % 2 == 0, disks=any(fault in nemesis.POWER for fault in faults),
             containers=any(kind.has_containers for kind in kinds)) as lab:
        violations = play(lab, kinds, faults, seed, seconds)
    problems = lab.problems + [f"{kind.name}: {text}" for kind in kinds if not kind.is_control for text in violations[kind.name][:10]]
    for problem in problems:
        print(f"FAILED: {problem}")
    if problems:
        print(f"  logs and history: {directory}")
    else:
        shutil.rmtree(directory)
    return not problems, {kind.name for kind in kinds if kind.is_control and violations[kind.name]}


def run_controls(build: str, names: Sequence[str], seed: int) -> bool:
    silent, passed = set(names), True
    for attempt in range(CONTROL_TRIES):
        if silent:
            good, found = run(build, sorted(silent), CONTROL_FAULTS, seed + attempt, CONTROL_S)
            passed, silent = passed and good, silent - found
    print(f"FAILED: no violation found by {', '.join(sorted(silent))}" if silent else "all controls found violations")
    return passed and not silent


def can_mount_images() -> bool:
    return bool(shutil.which("mkfs.ext4") and shutil.which("losetup")) and sh("losetup", "--find", check=False).returncode == 0


def parse_arguments() -> argparse.Namespace:
    for module in pkgutil.iter_modules(workloads.__path__):
        importlib.import_module(f"workloads.{module.name}")
    epilog = "workloads:\n" + "\n".join(f"  {name}: {kind.__doc__}" for name, kind in Workload.by_name.items())
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter, epilog=epilog)
    parser.add_argument("names", nargs="*", metavar="WORKLOAD", help="run these together")
    parser.add_argument("--build", default=os.environ.get("KITH_BUILD", os.path.join(ROOT, "build")))
    parser.add_argument("--minutes", type=float, default=60, help="of faults, in all (default 60)")
    parser.add_argument("--seed", type=int, default=random.randrange(1_000_000))
    parser.add_argument("--fault", action="append", choices=[*nemesis.GROUPS, *nemesis.ALL], metavar="KIND",
                        help="repeatable (default all): %(choices)s")
    options = parser.parse_args()
    if unknown := set(options.names) - set(Workload.by_name):
        parser.error(f"no such workload: {', '.join(sorted(unknown))}")
    return options


def main() -> int:
    options = parse_arguments()
    if reason := missing_requirement():
        print(f"skipped: {reason}")
        return 77
    sys.stdout = open(sys.stdout.fileno(), "w", buffering=1, encoding="utf-8", closefd=False)  # progress shows in a pipe too
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(2))  # so that the namespaces are removed
    faults = [kind for name in options.fault or nemesis.ALL for kind in nemesis.GROUPS.get(name, [name])]
    if set(faults) & set(nemesis.POWER) and not can_mount_images():
        print("skipped: power loss, which needs mkfs.ext4 and loop devices")
        faults = [kind for kind in faults if kind not in nemesis.POWER]
    controls = [name for name in options.names or Workload.by_name if Workload.by_name[name].is_control]
    chosen = [name for name in options.names if name not in controls]
    groups = [chosen] if chosen else [] if options.names else SOAK
    results = [run_controls(options.build, controls, options.seed)] if controls else []
    seconds = options.minutes * 60 / max(1, len(groups))
    repeats = max(1, round(seconds / RUN_S))
    for n, group in enumerate(groups * repeats):
        results.append(run(options.build, group, faults, options.seed + n + n // len(groups), seconds / repeats)[0])
    print(f"{sum(results)} passed, {results.count(False)} failed, 0 skipped")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
