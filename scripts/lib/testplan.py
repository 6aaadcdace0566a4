"""Lists the tests of scripts/test as jobs, with their tier and their expected duration.

A test is named SUITE/NAME or SUITE/AREA/NAME. It belongs to the tier `slow` if test/slow.txt lists it, to `long` if
NAME starts with `long_` or test/long.txt lists it, and otherwise to `quick`. test/durations.txt has the measured
durations, which decide only the order and the number of tests that run at the same time.

The suite debian13 repeats the cluster tests on Debian 13. Those of test/debian13.txt belong to `long`, and the others to no tier.
"""
import dataclasses
import glob
import json
import os
import subprocess
from pathlib import Path

import layers
from layers import ROOT
from scheduler import Job, Result

TIERS = ["quick", "long", "slow"]
SUITES = ["unit", "lint", "sim", "cluster", "debian13", "fuzz"]
# In test/sim and test/cluster. The pattern for areas skips __pycache__.
PROGRAM_NAMES = ["test_*", "long_*", "[!_]*/test_*", "[!_]*/long_*"]
TIER_LISTS = {"test/long.txt": "long", "test/slow.txt": "slow", "test/debian13.txt": "long"}
ON_DEBIAN_13 = "test/support/labs/debian13.py"
OPERATOR, REPLAYS, KNOWN_FAULTS = "cluster/long_operator.py", "test/operator/replays", "test/operator/known-faults.txt"
RELEASES = "test/compat/released"
DURATIONS = "test/durations.txt"
DURATIONS_HEADER = "# Written by `scripts/test --record`: name, seconds, CPU seconds. Unit tests under a second are omitted.\n"
UNMEASURED = {"unit": (0.5, 0.25)}  # seconds and CPU seconds
UNMEASURED_DEFAULT = (60.0, 30.0)
WITHOUT_SANITIZERS = 0.6  # of a cluster test's CPU time

REAL_TIME_TIMEOUT_S = 1800
BATCH_TIMEOUT_S = 3600  # a batch job gets only the CPU time that real-time jobs leave

# Unit tests of these directories use no clock or socket, so they do not depend on timing.
COMPUTE_ONLY = {layers.short_name(directory).replace("/", "-")
                for directory in layers.PURE | {"sim", "formats/spec", "formats/view", "lib/jsonschema", "metrics/forecast"}}
COMPUTE_ONLY_TESTS = {"daemon-trend_traces"}  # likewise, in other directories

# The mesh has fixed addresses, 127.77.0.0/16, and these tests use them outside a network namespace.
USE_MESH_ADDRESSES = {"cluster/network/test_mesh.py", "cluster/network/test_mesh_tls.py", "cluster/security/test_exposure.py",
                      "cluster/long_autoscaling.py", "cluster/test_api.py"}

BUILDS = {
    "build/release": ["scripts/build", "kith-sim", "kith-sim-planted", "kithd", "kith", "kith-run", "kith-bus", "kith-earn",
                      "kith-dns", "kith-init", "kith-selftest", "kith-image", "kith-backup", "test/test-control-copy_seeds",
                      "test/test-control-volumes", "test/test-control-release_seeds", "test/release-seeds-planted",
                      "test/sync-seeds-planted", "cluster-helpers"],
    "build/replays": ["scripts/build", "replays"],
    "build/436b2a3": ["scripts/build", "--release", "436b2a3"],
    "build/30dba99e": ["scripts/build", "--release", "30dba99e"],
    "build/21175617": ["scripts/build", "--release", "21175617"],
    "build/fuzz": ["scripts/fuzz", "--quick", "--build-only"],
    "build/packages": ["scripts/package"],
    # These fill caches at a low priority. On a machine where they are skipped, the tests skip themselves too.
    "build/hosts": ["sh", "-c", "test/cluster/long_installation.py --prepare || [ $? = 77 ]"],
    "build/images": ["sh", "-c", "test/support/labs/app_images.py || [ $? = 77 ]"],
    "build/debian13": ["sh", "-c", ON_DEBIAN_13 + " --prepare || [ $? = 77 ]"],
}
# The packages reuse the release's objects.
BUILT_AFTER = {"build/packages": "build/release", "build/hosts": "build/packages", "build/debian13": "build/packages"}
FURTHER_BUILDS = {
    "cluster/data/long_postgres_restore.py": ("build/images",),
    "cluster/data/long_postgres_sync.py": ("build/images",),
    "cluster/data/long_postgres_upgrade.py": ("build/images",),
    "cluster/data/long_postgres_upgrade_sync.py": ("build/images",),
    "cluster/data/long_postgres_wal.py": ("build/images",),
    "cluster/data/long_reboots.py": ("build/images",),
    "cluster/data/long_scheduled_drills.py": ("build/images",),
    "cluster/long_cost.py": ("build/replays",),
    "cluster/long_shutdown_order.py": ("build/packages",),
    "cluster/long_ssh_client.py": ("build/packages",),
    "cluster/long_installation.py": ("build/packages", "build/hosts"),
    "cluster/long_operator.py": ("build/images",),
    "cluster/long_packages.py": ("build/packages",),
    "cluster/stacks/long_applications.py": ("build/images",),
    "cluster/stacks/long_docker_ssh.py": ("build/packages",),
    "cluster/stacks/long_server_builds.py": ("build/packages",),
}
NEED_RELEASE = {"lint/static.py", "sim/test_scenarios", "sim/long_copy_seeds", "sim/long_release_seeds", "sim/long_sync_seeds",
                "sim/long_volume_seeds"}
# The releases that each test upgrades from. The test finds their programs in variables such as $KITH_BUILD_0_2_0.
TEST_UPGRADES = {
    "cluster/data/long_host_paths.py": "0.4.0",
    "cluster/data/long_mixed_failover.py": "0.4.0",
    "cluster/data/long_mixed_versions.py": "0.3.0",
    "cluster/data/long_operations.py": "0.4.0",
    "cluster/data/long_postgres_wal.py": "0.4.0",
    "cluster/data/long_standby_idle.py": "0.4.0",
    "cluster/data/long_standby_limits.py": "0.3.0",
    "cluster/data/long_standby_mixed.py": "0.4.0",
    "cluster/long_operator.py": "0.3.0 0.4.0",
    "cluster/long_realm_upgrade.py": "0.4.0",
    "cluster/stacks/long_pending_releases.py": "0.4.0",
    "cluster/security/long_issuer_upgrade.py": "0.4.0",
    "cluster/long_stack_upgrade.py": "0.3.0",
    "cluster/network/long_published_ports.py": "0.3.0",
    "cluster/network/long_routes.py": "0.3.0",
    "cluster/network/test_ingress.py": "0.2.0",
    "cluster/network/test_network_hosts.py": "0.2.0",
    "cluster/observability/test_logs_upgrade.py": "0.2.0",
    "cluster/security/test_two_teams_upgrade.py": "0.2.0",
    "cluster/stacks/long_image_layers.py": "0.2.0",
    "cluster/test_voter_rule.py": "0.2.0",
}

# Options of scripts/sweep. Sanitizers check the code that every seed runs, and the release build has the many seeds.
SANITIZED_SWEEPS = {
    "sweep": "--seeds 2",
    "sweep-churn": "--seeds 6 --churn",
    "long_sweep-sanitized": "--from 3 --seeds 6",
}
RELEASE_SWEEPS = {
    "long_sweep": "--from 9 --seeds 42",
    "long_sweep-jobs": "--seeds 20 -- --jobs",
    "long_sweep-leases": "--seeds 30 --leases",
    "long_sweep-churn": "--seeds 150 --churn",
    "long_sweep-moves": "--seeds 150 --churn --moves",
    "long_planted-faults": "--planted",
}
FUZZ_SECONDS = 2  # for each target


def job(name: str, command: list[str], real_time: bool = False, after: str = "") -> Job:
    after = after or ("build/release" if name in NEED_RELEASE else "")
    return Job(name, command, ROOT, REAL_TIME_TIMEOUT_S if real_time else BATCH_TIMEOUT_S, real_time,
               after=(after,) if after else (), lock="mesh" if name in USE_MESH_ADDRESSES else "")


def unit_tests(build: str) -> list[Job]:
    listed = subprocess.run(["meson", "introspect", "--tests", build], cwd=ROOT, stdout=subprocess.PIPE, check=True)
    jobs = []
    for test in json.loads(listed.stdout):
        real_time = (test["name"] not in COMPUTE_ONLY_TESTS and
                     COMPUTE_ONLY.isdisjoint(suite.partition(":")[2] for suite in test["suite"]))
        found = job("unit/" + test["name"], test["cmd"], real_time)
        found.directory = test["workdir"] or os.path.join(ROOT, build)
        found.environment = test["env"]
        if real_time:
            found.timeout_s = 3 * test["timeout"]
        jobs.append(found)
    return jobs


def has_commit(commit: str) -> bool:
    """False in a shallow clone or an unpacked archive, where the tests of an upgrade skip themselves."""
    return subprocess.run(["git", "cat-file", "-e", commit + "^{commit}"], cwd=ROOT, capture_output=True, check=False).returncode == 0


def provide_release(test: Job, version: str) -> None:
    [commit] = [commit for commit, released in rows(RELEASES) if released == version]
    if has_commit(commit):
        test.after += ("build/" + commit,)
        test.environment["KITH_BUILD_" + version.replace(".", "_")] = os.path.join(ROOT, f"build/release-{commit}/build")


def split_into_replays(test: Job) -> list[Job]:
    """All of the operator's replays together would take most of an hour. Those of known faults are left out."""
    if test.name != OPERATOR:
        return [test]
    names = {path.stem for path in Path(ROOT, REPLAYS).iterdir()} - {row[0] for row in rows(KNOWN_FAULTS)}
    return [dataclasses.replace(test, name=f"{test.name}/{name}", command=[*test.command, name]) for name in sorted(names)]


def test_programs(suite: str, build: str) -> list[Job]:
    """One that is not executable is listed too, and fails: otherwise nobody would notice that it never runs."""
    top = os.path.join(ROOT, "test")
    paths = [path for name in PROGRAM_NAMES for path in sorted(glob.glob(os.path.join(top, suite, name)))]
    jobs = [job(os.path.relpath(path, top), [path], suite == "cluster") for path in paths if os.path.isfile(path)]
    for found in jobs:
        found.environment = {"KITH_BUILD": os.path.join(ROOT, build), "KITH_RELEASE": os.path.join(ROOT, "build")}
    for found in in_tiers(jobs, ["long", "slow"]) if suite == "cluster" else []:
        found.after = ("build/release", *FURTHER_BUILDS.get(found.name, ()))
        found.environment["KITH_POLLING"] = os.path.join(ROOT, "build/kith")
        for version in TEST_UPGRADES.get(found.name, "").split():
            provide_release(found, version)
    return [part for found in jobs for part in split_into_replays(found)]


def on_debian_13(test: Job) -> Job:
    return dataclasses.replace(test, name=test.name.replace("cluster/", "debian13/", 1), command=[ON_DEBIAN_13, *test.command],
                               after=(*test.after, "build/release", "build/packages", "build/debian13"))


def sweeps(build: str) -> list[Job]:
    def sweep(name: str, options: str, directory: str, after: str) -> Job:
        return job("sim/" + name, ["scripts/sweep", "--build", directory, *options.split()], after=after)

    return ([sweep(name, options, build, "") for name, options in SANITIZED_SWEEPS.items()] +
            [sweep(name, options, "build", "build/release") for name, options in RELEASE_SWEEPS.items()])


def lints() -> list[Job]:
    paths = sorted(glob.glob(os.path.join(ROOT, "scripts/lint/*.py")))
    return [job("lint/" + os.path.basename(path), [path]) for path in paths]


def fuzzing() -> list[Job]:
    """libFuzzer counts wall-clock time, so a target that waits for a CPU would try fewer inputs."""
    targets = [os.path.basename(path)[len("fuzz_"):-len(".c")] for path in sorted(glob.glob(os.path.join(ROOT, "test/fuzz/fuzz_*.c")))]
    command = ["scripts/fuzz", "--quick", "--no-build", "--seconds", str(FUZZ_SECONDS)]
    return [job("fuzz/long_" + target, [*command, target], real_time=True, after="build/fuzz") for target in targets]


def tests(suites: list[str], build: str) -> list[Job]:
    """All tests of these suites, in both tiers. For the unit suite, `build` must be configured."""
    listers = {"unit": lambda: unit_tests(build), "lint": lints, "sim": lambda: test_programs("sim", build) + sweeps(build),
               "cluster": lambda: test_programs("cluster", build), "fuzz": fuzzing,
               "debian13": lambda: [on_debian_13(test) for test in test_programs("cluster", build)]}
    return [found for suite in suites for found in listers[suite]()]


def suite_of(name: str) -> str:
    return name.partition("/")[0]


def rows(path: str) -> list[list[str]]:
    lines = (line.partition("#")[0].split() for line in layers.read(ROOT, path).splitlines())
    return [line for line in lines if line]


def listed_tiers() -> dict[str, str]:
    return {row[0]: tier for path, tier in TIER_LISTS.items() for row in rows(path)}


def unlisted_tier(name: str) -> str | None:
    if suite_of(name) == "debian13":
        return None
    return "long" if "/long_" in name else "quick"


def in_tiers(jobs: list[Job], tiers: list[str]) -> list[Job]:
    listed = listed_tiers()
    return [found for found in jobs if listed.get(found.name, unlisted_tier(found.name)) in tiers]


def stale_entries(suites: list[str], jobs: list[Job]) -> list[str]:
    """Listed names without a test. After a rename, the test would silently change its tier."""
    return sorted(name for name in listed_tiers().keys() - {found.name for found in jobs} if suite_of(name) in suites)


def durations() -> dict[str, tuple[float, float]]:
    return {name: (float(seconds), float(cpu_seconds)) for name, seconds, cpu_seconds in rows(DURATIONS)}


def expected_duration(name: str, measured: dict[str, tuple[float, float]]) -> tuple[float, float]:
    if name not in measured and suite_of(name) == "debian13":
        seconds, cpu_seconds = expected_duration(name.replace("debian13/", "cluster/", 1), measured)
        return seconds, cpu_seconds * WITHOUT_SANITIZERS
    return measured.get(name, UNMEASURED.get(suite_of(name), UNMEASURED_DEFAULT))


def ready_to_run(jobs: list[Job]) -> list[Job]:
    """The tests with the builds that they need, and with their expected durations."""
    needed = {name for found in jobs for name in found.after}
    jobs = jobs + [job(name, command, after=BUILT_AFTER.get(name, "")) for name, command in BUILDS.items() if name in needed]
    measured = durations()
    for found in jobs:
        found.seconds, found.cpu_seconds = expected_duration(found.name, measured)
        found.timeout_s = max(found.timeout_s, 2 * found.seconds)
    return jobs


def record(results: list[Result], complete: bool) -> None:
    """Updates the durations of the jobs that passed. After a complete run, it also drops the names that no longer exist."""
    names = {result.job.name for result in results}
    measured = {name: figures for name, figures in durations().items() if name in names or not complete}
    for result in results:
        if result.status == 0:
            # The wall-clock time of a batch job depends on what else ran.
            measured[result.job.name] = (max(result.seconds if result.job.real_time else result.cpu_seconds, 0.1), result.cpu_seconds)
    with open(os.path.join(ROOT, DURATIONS), "w", encoding="utf-8") as file:
        file.write(DURATIONS_HEADER)
        for name, (seconds, cpu_seconds) in sorted(measured.items()):
            if seconds >= 1 or suite_of(name) != "unit":
                file.write(f"{name} {seconds:.1f} {cpu_seconds:.1f}\n")
