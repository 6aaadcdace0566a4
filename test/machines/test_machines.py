#!/usr/bin/python3
"""Kith's package on three emulated Debian machines, judged from outside: `scripts/soak machines`. Root only.

    test_machines.py [PART | STEP]...

A step starts from the snapshot that another one has left: STARTS_FROM is that tree. Without arguments all steps run, which takes
hours. The PARTS are `outages`, `hosts`, `data` and `daemon`. A named part or step reuses the snapshot of an earlier run, after an
upgrade to the current package. If there is none, the steps that make it run first.
After each step, the journals must have no crash and no unintended AppArmor denial. The logs of failures are in build/machines.
"""
import functools
import os
import shutil
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support/labs"))
import copy_steps  # noqa: E402
import daemon_steps  # noqa: E402
import host_steps  # noqa: E402
import outage_steps  # noqa: E402
import postgres_snapshots  # noqa: E402
import postgres_steps  # noqa: E402
import pressure_steps  # noqa: E402
import reboot_steps  # noqa: E402
import shop  # noqa: E402
import snapshots  # noqa: E402
import stack_steps  # noqa: E402
from cluster import Failed, Skipped, finish, story  # noqa: E402
from debian_hosts import built_packages  # noqa: E402
from knot_server import fetch_knot  # noqa: E402
from lab import Lab  # noqa: E402
from setup_steps import booted, deployed, joined  # noqa: E402


def chain(*steps):
    return dict(zip(steps[1:], steps))


STARTS_FROM = {
    **chain(None, booted, joined, deployed),
    **dict.fromkeys(outage_steps.STEPS + host_steps.STEPS + pressure_steps.STEPS, deployed),
    host_steps.late_disk: joined,
    **chain(joined, *stack_steps.STEPS),
    **chain(joined, *copy_steps.STEPS),
    **chain(joined, *postgres_steps.STEPS),
    **chain(joined, *reboot_steps.STEPS),
    daemon_steps.installed: booted,
    **dict.fromkeys(daemon_steps.STEPS, daemon_steps.installed),
}
PARTS = {
    "outages": outage_steps.STEPS,
    "hosts": [*host_steps.STEPS, host_steps.late_disk, *pressure_steps.STEPS],
    "data": [*copy_steps.STEPS, *postgres_steps.STEPS, *reboot_steps.STEPS],
    "daemon": [*stack_steps.STEPS, daemon_steps.installed, *daemon_steps.STEPS],
}
assert {booted, joined, deployed}.union(*PARTS.values()) == set(STARTS_FROM), "a release would not need a step that is in no part"


def select(lab, names):
    """The named parts and steps, and those that make their missing snapshots."""
    selected = {step for step in STARTS_FROM if not names or step.__name__ in names}.union(*(PARTS.get(name, ()) for name in names))
    for step, origin in reversed(STARTS_FROM.items()):
        if step in selected and origin and not snapshots.exists(lab, origin.__name__):
            selected.add(origin)
    return [step for step in STARTS_FROM if step in selected]


def run_step(lab, step):
    origin = STARTS_FROM[step]
    snapshots.remove(step.__name__)
    if origin and not snapshots.exists(lab, origin.__name__):
        raise Failed("it needs the step " + origin.__name__)
    try:
        if origin and lab.snapshot != origin.__name__:
            snapshots.restore(lab, origin.__name__)
        lab.snapshot = None
        if origin is deployed:
            shop.await_healthy(lab)
        step(lab)
        lab.check_journals()
    except Failed:
        lab.save_logs(snapshots.DIRECTORY.parent / step.__name__)
        raise
    if step in STARTS_FROM.values():
        snapshots.save(lab, step.__name__)


def main():
    if not set(sys.argv[1:]) <= {*PARTS, *(step.__name__ for step in STARTS_FROM)}:
        sys.exit(__doc__ + "".join("\n%-24s %s" % (step.__name__, step.__doc__) for step in STARTS_FROM))
    if os.getuid() != 0 or os.uname().machine != "x86_64" or not shutil.which("qemu-system-x86_64"):
        raise Skipped("this needs root on amd64, and `scripts/setup machines`")
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)  # so that the machines are turned off
    postgres_snapshots.program("postgres")
    fetch_knot()
    with Lab(built_packages()["kith"]) as lab:
        lab.start()
        return story(*(functools.wraps(step)(lambda step=step: run_step(lab, step)) for step in select(lab, sys.argv[1:])))


if __name__ == "__main__":
    finish(main)
