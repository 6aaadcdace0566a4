"""The step that measures what another step costs a visitor, for reliability.py."""
import time

import reliability
from incidents import Incident
from project import STORES
from steps.faults import await_copies, hold, repair, settle
from steps.kinds import KINDS, step
from world import Broken, World, now, require

WATCH_S = 180  # for a fault to heal, and then for the TTL
STEADY_S = 20
HOLD_MIN_S = 60  # some faults harm only later, or by what Kith does about them


def serves_all_visitors(world: World, start: float) -> bool:
    """Whether each host that a resolver may still know has served every request for a while."""
    seen, since = world.seen, now() - STEADY_S
    return all(world.served.get((host, store), 0) > since and not any(visit.error for visit in seen.visits[host, store]
                                                                      if visit.sent > since)
               for host, _ in reliability.find_visitor_shares(seen, start, now()) for store in STORES)


def heals(world: World, incident: Incident) -> bool:
    """Keeps the fault until no visitor notices it any more."""
    while world.clock.since(incident.began) < WATCH_S:
        if now() - incident.began > HOLD_MIN_S and serves_all_visitors(world, incident.began):
            return True
        time.sleep(1)
    return False


@step("", quiet=True)
def measure(world: World, name: str, *arguments: str) -> None:
    """A fault that lasts has to heal before its repair. A hiccup has to heal after its end."""
    settle(world, name)
    await_copies(world)
    require(world.seen.records)
    kind, check_records, began = KINDS[name], world.after_hold, now()
    held: list[tuple[Incident, bool]] = []

    def watch(incident: Incident) -> None:
        held.append((incident, heals(world, incident)))
        check_records(incident)

    def record(has_converged: bool) -> None:
        ended = min([now(), *(incident.alone_until for incident, _ in held)])
        world.measurements.append(reliability.Measurement(name, " ".join(arguments), has_converged and all(ok for _, ok in held),
                                                          reliability.measure_downtime(world.seen, began, ended)))
        world.log(f"MEASURED {world.measurements[-1]}\n" + reliability.describe(world.seen, began, ended))

    world.after_hold = watch
    try:
        kind.action(world, *arguments)
        if kind.lasts:
            hold(world)
        repair(world)
    except Broken:
        record(has_converged=False)
        raise
    finally:
        world.after_hold = check_records
    record(has_converged=True)
