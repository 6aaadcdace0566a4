"""The parts of the operator that need no cluster: the ledger, the budgets, the generator, shrinking and the list of known faults."""
import inspect
import itertools
import math
import random
import unittest

import run  # noqa: F401 (it sets the path)
import reliability
import sequences
from budgets import BUDGETS, LAG, OVERLAP_LOSS_S
from fair_time import INTERVAL_S, MAX_STRETCH, FairClock
from incidents import Incident, Notification, Observations, Start, Visit
from ledger import Allowance, Ledger, Loss
from project import STORES, Project
from sequences import Coverage, kind_of
from violations import REPLAYS, KnownFault, Violation, known_faults


def ledger_with(count):
    ledger = Ledger()
    for n in range(count):
        ledger.acknowledge(n, n, n + 0.5, range(n + 1))
    return ledger


class Ledgers(unittest.TestCase):
    def test_exactly_the_forbidden_writes_are_reported_once(self):
        for seed in range(200):
            rng, ledger = random.Random(seed), ledger_with(30)
            lost, since = set(rng.sample(range(30), rng.randrange(30))), rng.randrange(40)
            ledger.allowances.append(Allowance(35, since, retained=True))
            for n in (40, 41):
                ledger.acknowledge(n, n, n + 0.5, set(range(42)) - lost)
            self.assertEqual(ledger.take_losses(), (sorted(n for n in lost if n < since), {n for n in lost if n >= since}), seed)
            self.assertEqual(ledger.take_losses(), ([], set()))

    def test_a_concurrent_write_may_be_absent(self):
        ledger = ledger_with(3)
        ledger.acknowledge(9, 2.2, 3, [0, 1, 9])
        self.assertEqual(ledger.take_losses(), ([], set()))

    def test_an_allowance_covers_neither_earlier_losses_nor_later_writes(self):
        ledger = ledger_with(3)
        ledger.acknowledge(4, 4, 4.5, [1, 2, 4])
        ledger.allowances.append(Allowance(5, 0, written_until=2))
        ledger.acknowledge(6, 6, 6.5, [4, 6])
        self.assertEqual(ledger.take_losses(), ([0, 2], set()))

    def test_writes_on_a_destroyed_disk_need_not_be_retained(self):
        ledger = ledger_with(3)
        ledger.allowances += [Allowance(3, 0, retained=True), Allowance(3, 2)]
        ledger.acknowledge(4, 4, 4.5, [4])
        self.assertEqual(ledger.take_losses(), ([], {0, 1}))


def clock_with(cpu_share):
    clock = FairClock()
    for n in range(int(400 / INTERVAL_S)):
        clock.record(n * INTERVAL_S, (n + 1) * INTERVAL_S, cpu_share)
    return clock


class FairTime(unittest.TestCase):
    def test_load_stretches_time_up_to_a_limit(self):
        for cpu_share, stretch in ((1, 1), (0.25, 2), (0.01, MAX_STRETCH)):
            clock = clock_with(cpu_share)
            self.assertAlmostEqual(clock.between(10.2, 40.2), 30 / stretch)
            self.assertAlmostEqual(clock.before(100, 10), 100 - 10 * stretch, delta=0.1)
            self.assertEqual(clock.stalls, [])

    def test_a_late_probe_is_a_stall_and_takes_no_time_back(self):
        clock = clock_with(1)
        spent = clock.between(390, 406)
        clock.record(400, 406, 1)
        self.assertGreaterEqual(clock.between(390, 406), spent)
        self.assertEqual([clock.has_stalled(at, at + 2) for at in (397, 399, 407)], [False, True, False])


def incident_with(fault, down_s=0, failover_s=0, lasts_s=50, copies="automatic", host="h1"):
    """The fault begins at 100. The database is on h1, and its visitors fail for `down_s`."""
    seen, hosts = Observations(), ("h1", "h2", "h3")
    for name in hosts:
        for store in STORES:
            seen.visits[name, store] = [Visit(at, "refused" * (store == "orders" and 100 <= at <= 100 + down_s)) for at in range(400)]
    seen.starts += [Start(100 + failover_s, "db", "h2")] * bool(failover_s)
    return Incident(fault, [host], [name for name in hosts if name != host], {"db": {"h1"}, "worker": {"h2"}, "web": {"h2", "h3"}},
                    Project(False, "volume", "", copies), seen, 100, 100 + lasts_s, 100 + lasts_s)


class Budgets(unittest.TestCase):
    def assert_finds(self, incident, *expected):
        self.assertEqual([" ".join([found.check, found.subject, *found.facts[:1]]) for found in incident.check(400)], list(expected))

    def test_every_lasting_fault_has_a_budget(self):
        self.assertLessEqual({kind.name for kind in sequences.DRAWN if kind.lasts}, BUDGETS.keys())

    def test_a_failover_is_required_in_time(self):
        self.assert_finds(incident_with("power-off", down_s=9, failover_s=7))
        self.assert_finds(incident_with("power-off", down_s=19, failover_s=17), "downtime orders phase=fault")
        self.assert_finds(incident_with("power-off", down_s=55), "no-failover orders phase=fault")

    def test_a_store_without_failover_may_wait_only_for_its_own_host(self):
        self.assert_finds(incident_with("power-off", down_s=55, copies="manual"))
        self.assert_finds(incident_with("power-off", down_s=90, copies="manual"), "downtime orders phase=recovery")
        self.assert_finds(incident_with("power-off", down_s=55, copies="manual", host="h3"), "downtime orders phase=fault")
        self.assert_finds(incident_with("kill-daemon", down_s=9, copies="off"), "downtime orders phase=fault")

    def test_the_site_has_to_follow_a_failover(self):
        self.assert_finds(incident_with("kill-daemon", down_s=40, failover_s=36))
        self.assert_finds(incident_with("kill-daemon", down_s=40, failover_s=7), "downtime orders phase=failover")

    def test_a_failover_needs_a_lasting_fault_of_its_host(self):
        for incident in (incident_with("stall-disk", failover_s=7), incident_with("kill-daemon", failover_s=7, lasts_s=9),
                         incident_with("power-off", failover_s=7, host="h3")):
            self.assert_finds(incident, "needless-failover orders")
            self.assertIsNone(incident.permitted_loss("db", incident.project, 400))

    def test_only_an_automatic_failover_may_lose_its_last_writes(self):
        incident = incident_with("power-off", failover_s=7)
        allowance = incident.permitted_loss("db", incident.project, 400)
        self.assertEqual([allowance.covers(at) for at in (99 - LAG, 101 - LAG, 106, 120)], [False, True, True, False])
        self.assertTrue(allowance.retained)
        for other in (incident_with("power-off"), incident_with("power-off", failover_s=7, copies="manual"),
                      incident_with("reboot", failover_s=7)):
            self.assertIsNone(other.permitted_loss("db", other.project, 400))

    def test_overlapping_faults_have_only_a_budget_of_loss(self):
        incident = incident_with("power-off", down_s=200, lasts_s=200)
        incident.alone_until = incident.began
        self.assert_finds(incident)
        self.assertEqual(incident.permitted_loss("db", incident.project, 400), Allowance(100, 100 - OVERLAP_LOSS_S, math.inf, True))

    def test_a_busy_machine_gets_more_time_but_needs_its_failover(self):
        for failover_s, down_s, expected in ((17, 19, []), (0, 55, ["no-failover orders phase=fault"])):
            incident = incident_with("power-off", down_s, failover_s)
            incident.seen.clock = clock_with(0.1)
            self.assert_finds(incident, *expected)

    def test_an_overloaded_machine_explains_only_timeouts(self):
        for cpu_share, error, counts in ((0.02, "timed out", False), (0.02, "refused", True), (0.25, "timed out", True)):
            seen = Observations()
            seen.clock, seen.visits["h1", "orders"] = clock_with(cpu_share), [Visit(at, error) for at in (10, 16, 22)]
            self.assertEqual(seen.measure_downtime("h1", "orders", 0, 30)[0] > 0, counts)

    def test_the_right_alert_has_to_arrive_in_time(self):
        gone = "host-gone h1 it does not respond"
        for notifications, is_enough in (([], False), ([(170, True, gone)], True), ([(50, True, gone)], True),
                                         ([(50, True, gone), (110, False, gone)], False), ([(170, True, "host-gone h10 too")], False),
                                         ([(170, True, "disk-full h1")], False), ([(250, True, gone)], False)):
            incident = incident_with("power-off", lasts_s=200)
            incident.seen.notifications += [Notification(at, "1", firing, text) for at, firing, text in notifications]
            self.assert_finds(incident, *["no-alert power-off"] * (not is_enough))

    def test_a_loss_needs_its_own_alert(self):
        incident = incident_with("power-off", failover_s=7)
        incident.seen.ledgers["orders"].losses.append(Loss(109, {1: 99}, False))
        incident.seen.notifications.append(Notification(110, "1", True, "volume-degraded shop_orders has no copy"))
        self.assert_finds(incident, "no-alert lost-orders")
        incident.seen.notifications.append(Notification(120, "2", True, "writes-lost shop_orders 4 s"))
        self.assert_finds(incident)


class Reliability(unittest.TestCase):
    def observe(self, failing, records):
        """`failing` has the seconds in which each host fails."""
        seen = Observations()
        seen.records = records
        for host, store in itertools.product("abc", STORES):
            seen.visits[host, store] = [Visit(at, "refused" * (at in failing.get(host, ()))) for at in range(300)]
        return reliability.measure_downtime(seen, 0, 300)

    def test_an_outage_of_all_hosts_counts_whole(self):
        self.assertAlmostEqual(self.observe(dict.fromkeys("abc", range(10, 17)), [(-1, set("abc"))]), 7)

    def test_a_dead_host_costs_its_share_until_resolvers_have_forgotten_it(self):
        self.assertAlmostEqual(self.observe({"a": range(10, 300)}, [(-1, set("abc")), (22, set("bc"))]), (12 + 60 / 2) / 3, delta=0.1)
        self.assertAlmostEqual(self.observe({"a": range(10, 100)}, [(-1, set("abc"))]), 90 / 3, delta=0.1)

    def test_an_earlier_trial_does_not_reduce_the_downtime(self):
        self.assertAlmostEqual(self.observe({"a": range(30)}, [(-90, set("bc")), (-1, set("abc"))]), 30 / 3)

    def test_the_shares_of_the_hosts_add_up(self):
        for seed in range(100):
            rng, seen = random.Random(seed), Observations()
            seen.records = [(at, set(rng.sample("abc", rng.randint(1, 3)))) for at in sorted(rng.sample(range(200), 5))]
            at = rng.uniform(seen.records[0][0] + 0.1, 300)
            self.assertAlmostEqual(sum(share for _, share in reliability.find_visitor_shares(seen, seen.records[0][0], at)), 1)

    def test_the_targets_decide(self):
        def report(downtime_s, unhealed=()):
            return reliability.report([reliability.Measurement(kind, arguments, kind not in unhealed, downtime_s)
                                       for kind, trials in reliability.TRIALS.items() for arguments in trials])

        self.assertIn("750 s of downtime, 99.9711 %", report(10)[0][-1])
        self.assertEqual([met for _, met in (report(10), report(35), report(1, ["power-off"]), report(1, ["crash"]))],
                         [True, False, False, False])

    def test_each_trial_names_a_step(self):
        for kind, trials in reliability.TRIALS.items():
            self.assertTrue(sequences.parse(reliability.write_sequence(kind)).has(kind))
            for arguments in trials:
                inspect.signature(kind_of(kind).action).bind(None, *arguments.split())


class Sequences(unittest.TestCase):
    def assert_playable(self, sequence):
        for line in sequence.steps:
            inspect.signature(kind_of(line).action).bind(None, *line.removesuffix("&").split()[1:])

    def test_a_seed_draws_one_playable_sequence(self):
        coverage = Coverage()
        for seed in range(100):
            sequence = sequences.draw(seed, coverage, True)
            self.assertEqual(sequences.parse(str(sequence)), sequences.draw(seed, coverage, True))
            self.assert_playable(sequence)
            coverage.add([kind_of(line).name for line in sequence.steps])
        self.assertEqual(coverage.used, {"wait", "hold", "repair", *(kind.name for kind in sequences.DRAWN)})

    def test_pairs_that_have_not_run_are_preferred(self):
        def covered(guided):
            coverage = Coverage()
            for seed in range(len(sequences.FAMILIES) ** 2 // 6):
                coverage.add([kind_of(line).name for line in sequences.draw(seed, coverage if guided else Coverage(), False).steps])
            return len(coverage.families)

        self.assertLess(covered(False), covered(True))
        self.assertEqual(covered(True), len(sequences.FAMILIES) ** 2)

    def test_shrinking_keeps_only_the_causes(self):
        for seed in range(50):
            sequence = sequences.draw(seed, Coverage(), False)
            causes = {kind_of(line).name for line in random.Random(seed).sample(sequence.steps, 2)}
            shortest = sequences.shrink(sequence, lambda candidate: all(map(candidate.has, causes)))
            self.assertEqual((shortest.start, sorted(kind_of(line).name for line in shortest.steps)), (sequences.START, sorted(causes)))

    def test_mistakes_are_named(self):
        for text, cause in (("", "start"), ("start hots=3", "hots"), ("start\nreboots db", "reboots"), ("start from=0.1", "0.4.0")):
            self.assertRaisesRegex(ValueError, cause, sequences.parse, text)

    def test_each_known_fault_has_a_replay(self):
        self.assertLessEqual({fault.replay for fault in known_faults()}, {path.stem for path in REPLAYS.iterdir()})
        for path in REPLAYS.parent.glob("*/*.steps"):
            self.assert_playable(sequences.parse(path.read_text()))

    def test_a_signature_needs_all_its_conditions(self):
        fault = KnownFault("replay", "data", "lost-write", "notes", ["notes=file|notes=directory", "~missing"])
        self.assertTrue(fault.matches(Violation("lost-write", "notes", ["notes=file", "copies=off"], "3 are missing")))
        for other in (("crash", "notes", ["notes=file"], "missing"), ("lost-write", "orders", ["notes=file"], "missing"),
                      ("lost-write", "notes", ["notes=volume"], "missing"), ("lost-write", "notes", ["notes=file"], "")):
            self.assertFalse(fault.matches(Violation(*other)), other)


if __name__ == "__main__":
    unittest.main()
