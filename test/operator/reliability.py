"""What single faults cost a visitor, and whether Kith heals them without a command. steps/measured.py has the step that measures."""
from __future__ import annotations

import bisect
import dataclasses
import itertools
from collections.abc import Iterator

from incidents import Observations
from project import STORES

TTL_S = 60  # the default of `kith ingress dns`
STEP_S = 0.25
DEPLOY = "code"
# Each list of steps runs on a cluster of its own. They hit the host of the database, and then another one.
TRIALS = {
    DEPLOY: [""] * 5,
    "crash": ["db", "web", "worker"],
    "stall-links": ["9"],
    "wrong-clock": ["db ahead", "other behind"],
    **{fault: ["db 9", "other 9"] for fault in ("pause-daemon", "stall-disk")},
    **{fault: ["db", "other"] for fault in (
        "power-off", "shut-down", "reboot", "kill-daemon", "slow-host", "fail-disk", "hang-disk", "fill-disk",
        "missing-disk", "leak-memory", "fill-layer", "partition", "block-tunnel", "narrow-path", "block-inbound", "block-forwarding",
        "enable-firewall", "break-proxy")},
}
# Each event costs the most that any of its kinds has cost, but a deploy the mean. A reboot is a shutdown and a later return.
MONTH = (("deploys", 60, (DEPLOY,)), ("reboots", 3, ("shut-down", "reboot")), ("power loss", 1, ("power-off",)),
         ("failed disk", 1, ("fail-disk",)), ("hiccups of 9 s", 10, ("stall-links", "pause-daemon", "stall-disk")))
MONTH_S = 30 * 86400
HEALED_PERCENT, AVAILABLE_PERCENT = 95, 99.9


@dataclasses.dataclass
class Measurement:
    kind: str
    arguments: str
    healed: bool
    downtime_s: float  # on average over all visitors


def write_sequence(kind: str) -> str:
    """Pooled connections make a failover harder, but would outlast a firewall that refuses only new ones."""
    start = "start database=postgres migrate=yes copies=automatic" + " pooled=yes" * (kind not in ("block-forwarding", "enable-firewall"))
    return "\n".join([start + " disks=2" * (kind == "missing-disk"), "ingress on", "dns-failover", "remediation on",
                      *(f"measure {kind} {arguments}" for arguments in TRIALS[kind])])


def is_failing(seen: Observations, host: str, at: float) -> bool:
    """Whether the latest request of a visitor through that host has failed, for any store."""
    for store in STORES:
        visits = seen.visits[host, store]
        if (index := bisect.bisect_right(visits, at, key=lambda visit: visit.sent)) and visits[index - 1].error:
            return True
    return False


def find_visitor_shares(seen: Observations, start: float, at: float) -> Iterator[tuple[str, float]]:
    """The share of the visitors that goes to each host. Their resolvers asked for the name at any time within the last TTL.

    The name counts as unchanged before `start`, so that a host that an earlier trial has removed gets its full share.
    """
    until = at
    for since, hosts in reversed(seen.records):
        if since <= until and until > at - TTL_S:
            since = max(since, at - TTL_S) if since > start else at - TTL_S
            yield from ((host, (until - since) / TTL_S / len(hosts)) for host in hosts)
            until = since


def measure_downtime(seen: Observations, start: float, end: float) -> float:
    """In wall time. A visitor tries only one address of the name, although a browser would try another after a while."""
    times = (start + n * STEP_S for n in range(int((end - start) / STEP_S)))
    return sum(share * STEP_S for at in times for host, share in find_visitor_shares(seen, start, at) if is_failing(seen, host, at))


def describe(seen: Observations, start: float, end: float) -> str:
    """What the downtime consists of, in seconds after `start`."""
    lines = [f"from {since - start:.0f} s the name has {' '.join(sorted(hosts))}" for since, hosts in seen.records if since > start - TTL_S]
    for (host, store), visits in sorted(seen.visits.items()):
        for failed, group in itertools.groupby((visit for visit in visits if start <= visit.sent < end), lambda visit: bool(visit.error)):
            first, *rest = group
            last = [first, *rest][-1]
            lines += [f"{store} through {host} fail from {first.sent - start:.0f} to {last.sent - start:.0f} s: {last.error}"] * failed
    return "\n".join(lines)


def report(measurements: list[Measurement]) -> tuple[list[str], bool]:
    """The lines, and whether the targets are met. The month is left out unless all of its kinds were measured."""
    lines = [f"{'fault':<28}{'healed':<8}downtime of a visitor"]
    lines += [f"{m.kind + ' ' + m.arguments:<28}{'yes' if m.healed else 'NO':<8}{m.downtime_s:5.1f} s" for m in measurements]
    healed = [m.healed for m in measurements if m.kind != DEPLOY]
    is_met = 100 * sum(healed) >= HEALED_PERCENT * len(healed)
    if healed:
        lines.append(f"healed without a command: {sum(healed)} of {len(healed)}, {100 * sum(healed) / len(healed):.1f} %; "
                     f"the target is {HEALED_PERCENT} %")
    if not {kind for _, _, kinds in MONTH for kind in kinds} <= {m.kind for m in measurements}:
        return lines, is_met
    total_s = 0.0
    for name, count, kinds in MONTH:
        events = [m for m in measurements if m.kind in kinds]
        costs = [m.downtime_s for m in events]
        each_s = sum(costs) / len(costs) if DEPLOY in kinds else max(costs)
        total_s += count * each_s
        is_met &= all(m.healed for m in events)  # otherwise its downtime is only as long as the operator has watched
        lines.append(f"{count:>4} {name:<16}{each_s:5.1f} s each{count * each_s:8.1f} s")
    percent = 100 * (1 - total_s / MONTH_S)
    lines.append(f"a month of these: {total_s:.0f} s of downtime, {percent:.4f} % available; the target is {AVAILABLE_PERCENT} %")
    return lines, is_met and percent >= AVAILABLE_PERCENT
