#!/usr/bin/python3
"""The test harness itself: the scheduler of scripts/test, its selection of tests, loopback addresses and teardown."""
import contextlib
import io
import os
import pathlib
import random
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
import addresses  # noqa: E402
import changed_areas  # noqa: E402
import cluster  # noqa: E402
import coverage  # noqa: E402
import fetch  # noqa: E402
import journal  # noqa: E402
import scheduler  # noqa: E402
import skips  # noqa: E402
import suites  # noqa: E402
import testplan  # noqa: E402
from scheduler import Job  # noqa: E402


def shell(name, script="true", timeout_s=60, **more):
    return Job(name, ["sh", "-c", script], "/", timeout_s, **more)


def results(*jobs):
    return {result.job.name: result for result in scheduler.run(list(jobs), cpus=2)}


def random_jobs(draw):
    jobs = []
    for number in range(draw.randrange(1, 60)):
        seconds = draw.uniform(1, 100)
        jobs.append(shell(str(number), real_time=draw.random() < 0.6, seconds=seconds, cpu_seconds=seconds * draw.choice([0.01, 0.3, 2]),
                          lock=draw.choice(["", "", "a", "b"]), after=(draw.choice(jobs).name,) if jobs and draw.random() < 0.2 else ()))
    return jobs


class Scheduler(unittest.TestCase):
    def assert_within_limits(self, running, cpus):
        real_time = [job for job in running if job.real_time]
        locks = [job.lock for job in running if job.lock]
        self.assertEqual(len(locks), len(set(locks)))
        self.assertLessEqual(len(running) - len(real_time), cpus)
        self.assertLessEqual(len(real_time), scheduler.REAL_TIME_JOBS_PER_CPU * cpus)
        if len(real_time) > 1:
            self.assertLessEqual(sum(job.load for job in real_time), scheduler.REAL_TIME_SHARE * cpus + 1e-9)

    def test_every_job_runs_and_no_limit_is_exceeded(self):
        for seed in range(200):
            with self.subTest(seed=seed):
                draw = random.Random(seed)
                waiting, running, succeeded, cpus = scheduler.in_order(random_jobs(draw)), [], set(), draw.randrange(1, 5)
                while waiting:
                    while job := scheduler.next_job(waiting, running, succeeded, cpus):
                        self.assertTrue(succeeded.issuperset(job.after))
                        waiting.remove(job)
                        running.append(job)
                        self.assert_within_limits(running, cpus)
                    succeeded.add(running.pop(draw.randrange(len(running))).name)

    def test_prerequisites_start_first_and_then_the_longest(self):
        jobs = [shell("short", seconds=1), shell("long", seconds=9, after=("build",)), shell("build", seconds=2), shell("mid", seconds=5)]
        self.assertEqual([job.name for job in scheduler.in_order(jobs)], ["build", "long", "mid", "short"])

    def test_a_result_has_the_status_and_both_streams(self):
        result = results(shell("a", "echo $WORD; echo two >&2; exit 3", environment={"WORD": "one"}))["a"]
        self.assertEqual((result.status, result.output), (3, "one\ntwo\n"))

    def test_only_batch_jobs_have_a_low_priority(self):
        with tempfile.TemporaryDirectory() as directory:
            real_time = shell("real time", f"nice; until [ -e {directory}/done ]; do sleep 0.05; done", real_time=True)
            found = results(shell("batch", f"nice; touch {directory}/done"), real_time)
        self.assertEqual(int(found["real time"].output), os.nice(0))
        self.assertEqual(int(found["batch"].output), min(os.nice(0) + scheduler.BATCH_NICE, 19))

    def test_a_build_that_all_real_time_jobs_wait_for_has_the_normal_priority(self):
        found = results(shell("build", "nice"), shell("real time", real_time=True, after=("build",)))
        self.assertEqual(int(found["build"].output), os.nice(0))

    def test_a_running_batch_job_yields_once_a_real_time_job_can_start(self):
        low = min(os.nice(0) + scheduler.BATCH_NICE, 19)
        with tempfile.TemporaryDirectory() as directory:
            wait = "until [ -e %s/%s ]; do sleep 0.05; done"
            build = shell("build", wait % (directory, "started"))
            batch = shell("batch", f"touch {directory}/started; until [ $(nice) = {low} ]; do sleep 0.05; done; touch {directory}/low")
            real_time = shell("real time", wait % (directory, "low"), real_time=True, after=("build",))
            self.assertEqual(results(build, batch, real_time)["batch"].status, 0)

    def test_a_batch_job_after_the_last_real_time_job_has_the_normal_priority(self):
        found = results(shell("real time", real_time=True), shell("batch", "nice", after=("real time",)))
        self.assertEqual(int(found["batch"].output), os.nice(0))

    def test_a_running_batch_job_gets_the_normal_priority_back(self):
        if results(shell("a", "nice -n -1 nice", real_time=True))["a"].output != f"{os.nice(0) - 1}\n":
            self.skipTest("lowering a nice value needs CAP_SYS_NICE")
        with tempfile.TemporaryDirectory() as directory:
            batch = shell("batch", f"touch {directory}/started; until [ $(nice) = {os.nice(0)} ]; do sleep 0.05; done")
            real_time = shell("real time", f"until [ -e {directory}/started ]; do sleep 0.05; done", real_time=True)
            self.assertEqual(results(batch, real_time)["batch"].status, 0)

    def test_a_timeout_fails_the_job(self):
        result = results(shell("a", "sleep 600", timeout_s=0.1))["a"]
        self.assertNotEqual(result.status, 0)
        self.assertIn("timeout", result.output)

    def test_a_timeout_lets_a_test_stop_its_daemons_and_shows_where_it_hung(self):
        program = """import os, subprocess, time
def hang():
    time.sleep(60)
daemon = subprocess.Popen(['sleep', '60'], start_new_session=True)
try:
    open('started', 'w').close()
    hang()
finally:
    daemon.kill()
    print('daemon:', daemon.wait())"""
        directory = self.enterContext(tempfile.TemporaryDirectory())
        job = Job("a", [sys.executable, "-c", program], directory, 60)
        with mock.patch("time.monotonic", lambda: 61 * os.path.exists(directory + "/started")):
            self.assertRegex(results(job)["a"].output, r"(?s)(?=.*daemon: -9).* in hang\n.*timeout of 60 s")

    def test_a_job_cannot_ignore_its_timeout(self):
        self.enterContext(mock.patch("scheduler.CLEANUP_S", 1))
        for trap in ("''", "'exit 0'"):
            result = results(shell("a", f"trap {trap} INT; sleep 600", timeout_s=0.1))["a"]
            self.assertNotEqual(result.status, 0, trap)
            self.assertLess(result.seconds, 600, trap)

    def test_a_failed_prerequisite_fails_the_job_without_running_it(self):
        result = results(shell("build", "false"), shell("a", "echo ran", after=("build",)))["a"]
        self.assertEqual((result.status, result.output), (1, "not run, because it needs build"))

    def test_a_program_that_is_not_executable_fails(self):
        with tempfile.NamedTemporaryFile() as program:
            for real_time in (True, False):
                self.assertNotEqual(results(Job("a", [program.name], "/", 60, real_time))["a"].status, 0)


class Selection(unittest.TestCase):
    SUITES = ["lint", "sim", "cluster", "fuzz"]

    def names(self, *words):
        return {test.name for test in suites.select(list(words), suites.suites_named(words, self.SUITES), "build-test")}

    def test_each_test_is_in_exactly_one_tier(self):
        self.assertEqual(self.names(), self.names("quick"))
        self.assertCountEqual([name for tier in testplan.TIERS for name in self.names(tier)],
                              [test.name for test in testplan.tests(self.SUITES, "build-test")])

    def test_a_suite_has_both_tiers_unless_one_is_named(self):
        self.assertEqual(self.names("sim"), self.names("quick", "sim") | self.names("sim", "long"))
        self.assertIn("sim/long_sweep", self.names("sim") - self.names("quick", "sim"))

    def test_one_test_can_be_named(self):
        self.assertEqual(self.names("cluster/long_cost.py", "lint/docs.py"), {"cluster/long_cost.py", "lint/docs.py"})

    def test_an_area_can_be_named(self):
        area = {name for name in self.names("cluster") if name.startswith("cluster/data/")}
        self.assertIn("cluster/data/test_volumes.py", area)
        self.assertEqual(self.names("cluster/data"), area)
        self.assertEqual(self.names("cluster/data/"), area)
        self.assertIn("cluster/data/long_backups.py", self.names("long", "cluster/data"))

    def test_no_cluster_test_is_too_deep_to_be_found(self):
        top = pathlib.Path(testplan.ROOT, "test")
        files = {str(path.relative_to(top)) for name in ("test_*.py", "long_*.py") for path in (top / "cluster").rglob(name)}
        replays = {f"{testplan.OPERATOR}/{path.stem}" for path in pathlib.Path(testplan.ROOT, testplan.REPLAYS).iterdir()}
        known = {f"{testplan.OPERATOR}/{row[0]}" for row in testplan.rows(testplan.KNOWN_FAULTS)}
        self.assertEqual(self.names("cluster"), files - {testplan.OPERATOR} | replays - known)

    def test_cached_bytecode_is_not_a_test(self):
        with tempfile.TemporaryDirectory() as root, mock.patch.object(testplan, "ROOT", root):
            for name in ("area/test_a.py", "__pycache__/test_b.cpython-311.pyc"):
                path = pathlib.Path(root, "test/sim", name)
                path.parent.mkdir(parents=True)
                path.touch()
            self.assertEqual([job.name for job in testplan.test_programs("sim", "build-test")], ["sim/area/test_a.py"])

    def test_a_mistyped_word_is_refused(self):
        for word in ("lnog", "cluster/test_nothing.py", "cluster/dat", "--recrod"):
            self.assertRaises(suites.UsageError, self.names, word)

    def test_a_stale_entry_of_the_long_list_is_refused(self):
        with mock.patch("testplan.listed_tiers", return_value={"cluster/test_renamed.py": "long"}):
            self.assertRaisesRegex(suites.UsageError, "test_renamed", self.names)

    def test_the_plan_names_only_tests_that_exist(self):
        self.assertLessEqual(testplan.USE_MESH_ADDRESSES | testplan.NEED_RELEASE | set(testplan.TEST_UPGRADES),
                             self.names("quick", "long", "slow") | {testplan.OPERATOR})

    def test_a_single_test_gets_all_of_its_builds(self):
        for name in [*testplan.FURTHER_BUILDS, "cluster/long_stack_upgrade.py"]:
            jobs = testplan.ready_to_run(suites.select([name], ["cluster"], "build-test"))
            self.assertLessEqual({build for job in jobs for build in job.after}, {job.name for job in jobs})

    def test_the_quick_tier_needs_no_further_build(self):
        self.assertEqual([test.name for test in suites.select([], self.SUITES, "build-test") if test.after], [])


class ChangedAreas(unittest.TestCase):
    def selected(self, *files):
        """What the change adds to continuous integration."""
        def names(changed):
            with mock.patch("changed_areas.changed_files", return_value=changed), contextlib.redirect_stderr(io.StringIO()):
                return {test.name for test in suites.select(["ci"], [*Selection.SUITES, "debian13"], "build-test")}

        always = names([])
        self.assertLess({"lint/static.py", "sim/long_sweep", "cluster/long_installation.py", "cluster/test_services.py"}, always)
        self.assertLess({row[0] for row in testplan.rows("test/debian13.txt")}, always)
        return names(list(files)) - always

    def test_a_document_selects_nothing(self):
        self.assertEqual(self.selected("README.md", "docs/releases.md"), set())

    def test_a_source_selects_its_area_and_first_its_namesakes(self):
        names = self.selected("src/core/control/storage/backup_runs.c")
        self.assertEqual({os.path.dirname(name) for name in names}, {"cluster/data"})
        self.assertIn("cluster/data/long_backups.py", names)

    def test_a_wide_change_keeps_to_the_budget_and_has_the_changed_test(self):
        names, measured = self.selected("src/lib/base/buf.c", "test/cluster/stacks/test_push.py"), testplan.durations()
        self.assertIn("cluster/stacks/test_push.py", names)
        self.assertLessEqual(sum(testplan.expected_duration(name, measured)[1] for name in names), changed_areas.BUDGET_CPU_S)

    def test_the_table_has_existing_paths_and_all_areas(self):
        table = testplan.rows(changed_areas.AREAS)
        self.assertEqual([row[0] for row in table if not os.path.isdir(os.path.join(testplan.ROOT, row[0]))], [])
        self.assertEqual(set(changed_areas.areas_of("src/lib/base/buf.c", table)),
                         {os.path.dirname(test.name) for test in testplan.tests(["cluster"], "build-test")} - {testplan.OPERATOR})


class Repeats(unittest.TestCase):
    """Real programs with one step, which fails in its first runs."""
    TIMEOUT = "wait('a host', lambda: False, 0)"
    PROGRAM = """from cluster import *
def step():
    with open('runs', 'a') as runs:
        runs.write('x')
    if os.path.getsize('runs') <= %d:
        with Cluster(1, secure=False) as lab:
            def daemon(script):
                lab.peers[0].command = lambda: ['sh', '-c', 'ulimit -c 0; ' + script]
                lab.peers[0].start().wait_end(60)
            %s
sys.exit(story(step))
"""

    def outcome(self, code, failing_runs=1):
        """The number of runs, and whether it counts as failed."""
        directory = self.enterContext(tempfile.TemporaryDirectory())
        job = Job("cluster/a", [sys.executable, "-c", self.PROGRAM % (failing_runs, code)], directory, 60, real_time=True,
                  environment={"PYTHONPATH": os.path.dirname(cluster.__file__), "TMPDIR": directory})
        with contextlib.redirect_stdout(io.StringIO()) as self.printed:
            [(_, tally)] = suites.final_results([job])
        return os.path.getsize(os.path.join(directory, "runs")), bool(tally.failed)

    def test_a_timeout_is_repeated_once_and_both_results_are_printed(self):
        self.assertEqual(self.outcome(self.TIMEOUT), (2, False))
        self.assertRegex(self.printed.getvalue(), r"passed alone in \d+ s: cluster/a\n +FAILED: step: waited 0 s in vain for: a host")
        self.assertEqual(self.outcome(self.TIMEOUT, failing_runs=2), (2, True))

    def test_a_broken_check_is_not_repeated(self):
        for code in ("expect('writers', 2, 1)", "wait('rows', lambda: expect('rows', 0, 9), 0)", "1 / 0", "os._exit(1)",
                     "raise Failed('lost-write: waited 9 s in vain')", "story(lambda: expect('writers', 2, 1)); " + self.TIMEOUT):
            self.assertEqual(self.outcome(code), (1, True), code)

    def test_a_crash_fails_at_once_whether_or_not_the_test_notices(self):
        for script in ("kill -SEGV $$", "echo ==7==ERROR: AddressSanitizer: use", "echo a.c:1:2: runtime error: shift"):
            for then in (self.TIMEOUT, "daemon('true')"):
                self.assertEqual(self.outcome(f"daemon('{script}'); {then}"), (1, True), script)


class Skips(unittest.TestCase):
    KINDS = [("skipped: no root\n", 77), ("", 77), ("ok: a\nskipped: b: no btrfs\n1 passed, 0 failed, 1 skipped\n", 0),
             ("1 passed, 0 failed, 1 skipped\n", 0), ("skipped: power loss\n1 passed, 0 failed, 0 skipped\n", 0), ("OK (skipped=1)\n", 0),
             ("[  SKIPPED ] zones\n[  PASSED  ] 2 test(s).\n[  SKIPPED ] 1 test(s), listed below:\n[  SKIPPED ] zones\n", 0)]

    def outcome(self, output, status, allowed="", ci="true"):
        """The number of failures, and the last line of the output."""
        result = scheduler.Result(shell("unit/a"), status, output)
        with mock.patch("scheduler.run", return_value=[result]), mock.patch("testplan.ready_to_run"), mock.patch("suites.say"), \
                mock.patch("layers.read", return_value=allowed), mock.patch.dict(os.environ, CI=ci):
            return suites.run_tests([])[0].failed, result.output.rpartition("\n")[2]

    def test_each_kind_fails_in_ci_until_the_printed_line_is_listed(self):
        for kind in self.KINDS:
            with self.subTest(kind):
                failed, line = self.outcome(*kind)
                self.assertEqual(failed, 1)
                self.assertRaises(ValueError, skips.parse, line)
                line = line.replace("REASON", "a reason")
                self.assertEqual(self.outcome(*kind, allowed=line)[0], 0)
                self.assertEqual(self.outcome(*kind, allowed=line.replace("unit/a", "unit/b"))[0], 1)
                self.assertEqual(self.outcome(*kind, allowed="unit/a | another skip | a reason")[0], 1)
                self.assertEqual(self.outcome(*kind, ci="")[0], 0)

    def test_reference_data_may_be_absent_but_not_incomplete(self):
        for directory, failures in (("/nonexistent", 0), ("/", 1)):
            with mock.patch("skips.REFERENCE_DATA", directory):
                self.assertEqual(self.outcome("skipped: no vectors.json (set KITH_DATA)\n", 77)[0], failures)
                self.assertEqual(self.outcome("skipped: no root\n", 77)[0], 1)

    def test_the_list_is_well_formed(self):
        skips.parse(pathlib.Path(testplan.ROOT, skips.ALLOWED).read_text())


class Resuming(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch("suites.say"))
        self.enterContext(mock.patch.dict(os.environ, {"PATH": os.environ["PATH"]}, clear=True))

    def part(self, commit, unmodified=True, **statuses):
        """The tests that ran, and the tally."""
        ran = self.directory / "ran"
        ran.write_text("")
        tests = [shell("unit/" + name, f"echo {name} >>{ran}; exit {status}") for name, status in statuses.items()]
        with mock.patch("evidence.head", return_value=commit), mock.patch("evidence.is_unmodified", return_value=unmodified):
            total, _ = suites.run_tests(tests, journal.Journal(self.directory / "journal"))
        return sorted(ran.read_text().split()), (total.passed, total.failed)

    def test_a_failed_test_is_repeated_only_on_a_later_commit(self):
        self.assertEqual(self.part("first", a=0, b=1), (["a", "b"], (1, 1)))
        self.assertEqual(self.part("first", a=0, b=0, c=0), (["c"], (2, 1)))
        self.assertEqual(self.part("second", a=0, b=0, c=0), (["b"], (3, 0)))
        self.assertEqual(self.part("second", a=0, b=0, c=0), ([], (3, 0)))

    def test_a_pass_does_not_count_if_it_was_narrowed_or_the_checkout_modified(self):
        self.part("first", unmodified=False, a=0)
        with mock.patch.dict(os.environ, KITH_ROUNDS="1"):
            self.part("first", b=0)
        self.assertEqual(self.part("first", a=0, b=0), (["a", "b"], (2, 0)))


class Assertions(unittest.TestCase):
    def test_a_failure_ends_only_the_steps_on_the_same_fixture(self):
        def fail(_):
            raise cluster.Failed("planted")

        def mark(fixture):
            fixture.append("ran")

        for independent in (False, True):
            first, second = [], []
            with contextlib.redirect_stdout(io.StringIO()):
                status = cluster.story(*cluster.on(first, fail, mark), *cluster.on(second, mark), independent=independent)
            self.assertEqual((status, first, second), (1, ["ran"] * independent, ["ran"]))

    def test_eventually_needs_all_hosts_and_shows_the_last_value(self):
        with cluster.Cluster(2, secure=False) as lab:
            values = iter([1, 0, 0, 1, 1, 1])
            cluster.eventually("one", lab.peers, lambda _: next(values), 1)
            self.assertEqual(list(values), [])
            self.assertRaisesRegex(cluster.Failed, "{'h2': 2}, not 1", cluster.eventually, "one", lab.peers, lambda p: p.number, 1, 0)

    def test_containment_shows_both_values(self):
        self.assertRaisesRegex(cluster.Failed, "'a' is not in 'bc'", cluster.expect_in, "text", "a", "bc")
        self.assertRaisesRegex(cluster.Failed, "'b' is in 'bc'", cluster.expect_not_in, "text", "b", "bc")

    def test_an_error_needs_its_code_and_a_failing_status(self):
        def peer(status):
            return mock.Mock(**{"kith.return_value": mock.Mock(returncode=status, stderr='{"error": "text", "code": "usage"}')})

        self.assertEqual(cluster.expect_error(peer(2), "usage"), "text")
        self.assertRaises(cluster.Failed, cluster.expect_error, peer(2), "timeout")
        self.assertRaises(cluster.Failed, cluster.expect_error, peer(0), "usage")


class Addresses(unittest.TestCase):
    def test_a_network_is_handed_out_once(self):
        with mock.patch("addresses.BYTES", [98, 99]), mock.patch("addresses.ATTEMPTS", 1000):
            self.assertEqual(len({addresses.loopback_net() for _ in range(4)}), 4)
            self.assertRaisesRegex(OSError, "no free", addresses.loopback_net)


class Downloads(unittest.TestCase):
    def test_a_benchmark_must_fetch_a_program_before_it_enters_a_namespace(self):
        root = self.enterContext(tempfile.TemporaryDirectory())
        self.enterContext(mock.patch.multiple(fetch, ROOT=root, STRICT=True))
        program = pathlib.Path(root, "build/package/program")
        program.parent.mkdir(parents=True)
        program.touch()
        in_lab = mock.patch("fetch.FIRST_NETWORK", "net:[0]")
        with in_lab:
            self.assertRaisesRegex(cluster.Failed, "before entering", fetch.fetched, ["package"], "program")
        fetch.fetched(["package"], "program")
        with in_lab:
            self.assertEqual(fetch.fetched(["package"], "program"), str(program))


class LineCoverage(unittest.TestCase):
    def test_only_sources_count(self):
        report = ("SF:/top/src/a.c\nDA:3,0\nDA:4,10\nBRDA:4,0,0,0\nend_of_record\n"
                  "SF:/top/test/t.c\nDA:1,1\nend_of_record\nSF:/top/build/src/gen.c\nDA:1,0\nend_of_record\n")
        self.assertEqual(coverage.parse_lcov(report, "/top"), {"src/a.c": {3: False, 4: True}})

    def test_a_source_counts_once_under_all_its_paths(self):
        report = ("SF:/top/build/../src/a.h\nDA:3,0\nDA:4,1\nDA:5,0\nend_of_record\n"
                  "SF:/other/build/../src/a.h\nDA:3,2\nDA:4,0\nDA:5,0\nend_of_record\n")
        self.assertEqual(coverage.parse_lcov(report, "/top"), {"src/a.h": {3: True, 4: True, 5: False}})

    def test_new_lines_are_those_that_git_reports_as_added(self):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        draw, wanted = random.Random(1), {}
        for name in map(str, range(20)):
            kinds = [draw.choice(["kept", "added", "removed"]) for _ in range(draw.randrange(1, 12))] + ["added"]
            lines = [f"{kind} {n}\n" for n, kind in enumerate(kinds)]
            for side, omitted in ("old", "added"), ("new", "removed"):
                (root / side).mkdir(exist_ok=True)
                (root / side / name).write_text("".join(line for line in lines if not line.startswith(omitted)))
            wanted["new/" + name] = {n: True for n, kind in enumerate((kind for kind in kinds if kind != "removed"), 1) if kind == "added"}
        diff = subprocess.run(["git", "diff", "--no-index", "--unified=0", "old", "new"], cwd=root, capture_output=True, text=True).stdout
        self.assertEqual(coverage.select_added({path: dict.fromkeys(range(1, 20), True) for path in wanted}, diff), wanted)

    def test_a_range_spans_lines_without_code(self):
        self.assertEqual(coverage.format_ranges({1: False, 2: True, 4: False, 7: False, 8: True}), "1 4-7")


class Teardown(unittest.TestCase):
    def test_the_children_of_a_service_end_with_the_cluster(self):
        with cluster.Cluster(1, secure=False) as lab:
            # Stands in for kith-run. The pipe stays open while any of its descendants runs.
            argv = ["kith-run", "-c", "(sleep 60 & echo started; wait) & wait", os.path.join(lab.peers[0].data, "run")]
            runner = subprocess.Popen(argv, executable="/bin/sh", stdout=subprocess.PIPE)
            self.assertEqual(runner.stdout.readline(), b"started\n")
        self.assertEqual(runner.communicate(timeout=30)[0], b"")


if __name__ == "__main__":
    unittest.main()
