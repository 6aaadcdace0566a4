#!/usr/bin/python3
"""The same faults with both kinds of standby: another host, and a standby cluster."""
import json
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from cluster import eventually, expect, expect_in, finish, wait  # noqa: E402
from copy_lab import TABLE, damage_table, sh  # noqa: E402
from sites import PATIENCE_S, Sites  # noqa: E402

VOLUME = "shop_rows"


class Pair:
    """The host with a stack's volume, and the host with its copy."""

    def deploy(self, site, settings):
        layout, path = site.directory / "layout", site.directory / "compose.yaml"
        images.write_image(str(layout), "app", [images.layer({"cold": TABLE})], {"Env": ["PATH=/bin"]})
        site.run("push", f"oci:{layout}:app", "--as", "app:1", "-p", "shop")
        service = {"image": "app:1", "command": "sleep 3000", "restart": "always", "stop_signal": "SIGKILL", "volumes": ["rows:/rows"],
                   "x-kith": {"min_up": "200ms", **settings}}
        path.write_text(json.dumps({"name": "shop", "services": {"db": service}, "volumes": {"rows": {}}}))
        site.run("deploy", "-f", str(path))
        self.home = site.home(VOLUME)

    @property
    def site(self):
        return self.home.cluster

    def swap(self):
        self.home, self.standby = self.standby, self.home

    def copied_rows(self):
        return [sh("cat", path).strip() for path in self.standby.in_pool("*/snap/*/d/*/data/row")]

    def write(self, row, script=":"):
        wait("a write", lambda: self.site.shell("shop-db", f"{script}; echo {row} >/rows/row") == "", PATIENCE_S, 0.5)
        wait("its copy", lambda: row in self.copied_rows(), PATIENCE_S, 0.2)
        self.await_copy()

    def await_row(self, row):
        eventually("the row", [self.site], lambda site: site.shell("shop-db", "cat /rows/row"), row, PATIENCE_S)

    def retained_rows(self):
        paths = [os.path.join(self.standby.data, "data", item["path"]) for item in self.standby.ask("volume", "retained")
                 if item["reason"] != "standby" and item["host"] == self.standby.name]
        return [sh("find", path, "-name", "row", "-exec", "cat", "{}", ";").strip() for path in paths]

    def count_events(self, text):
        return self.standby.kith("events", "-n", "1000").count(text)


class StandbyHost(Pair):
    sizes = {"eu": 2}

    def __init__(self, sites):
        self.deploy(sites["eu"], {"data": {"copies": 1, "every": "1s", "failover": "manual"}})
        [self.standby] = [peer for peer in self.site.peers if peer is not self.home]

    def describe_copy(self):
        return self.site.volume(VOLUME)["copies"][0]

    def await_copy(self):
        self.site.await_pass(VOLUME)

    def switch_over(self):
        self.site.run("volume", "move", VOLUME, self.standby.name)
        self.swap()

    def choose_copy(self):
        self.site.run("volume", "promote", VOLUME)
        self.swap()


class StandbyCluster(Pair):
    sizes = {"eu": 1, "us": 1}

    def __init__(self, sites):
        self.line = sites.bridge("eu", "us")
        self.deploy(sites["eu"], {})
        sites.create_realm("shop", "eu", "us", "--every", "1s")
        [self.standby] = sites["us"].peers

    def describe_copy(self):
        return self.site.volume(VOLUME).get("realm_copy", {})

    def await_copy(self):
        self.standby.cluster.await_copy("shop")

    def switch_over(self):
        self.standby.cluster.take_over("shop")
        self.swap()

    def choose_copy(self):
        expect_in("the problem", "`kith realm takeover shop --force`", self.site.volume(VOLUME)["problem"])
        self.standby.cluster.run("takeover", "shop", "--force", "--wait")
        self.swap()


def restart_with(host, *command):
    """Runs the command while the host is off."""
    host.shut_down()
    host.unmount()
    sh(*command)
    host.mount()
    host.start()
    host.cluster.wait_alive(PATIENCE_S)


def revert_home(pair, older, newer):
    image = pair.home.data + ".img"
    pair.write(older)
    restart_with(pair.home, "cp", "--sparse=always", image, image + ".saved")
    pair.write(newer)
    restart_with(pair.home, "mv", image + ".saved", image)
    problem = pair.site.await_volume(VOLUME, "the fault", lambda v: "went back in time" in v.get("problem", ""))["problem"]
    expect_in("the remedy", f"`kith volume promote {VOLUME} {pair.home.name}`", problem)
    pair.site.refusal("status")
    expect("the copy", pair.copied_rows()[-1], newer)


def a_new_copy_is_verified(pair):
    """Nobody has to ask for that. The standby also keeps an older snapshot."""
    pair.write("first", "cp /cold /rows")
    wait("the verification", lambda: pair.describe_copy().get("verified"), 60, 0.2)
    expect("older snapshots", pair.standby.in_pool("*/older-*") != [], True)


def a_request_finds_damage(pair):
    """It can be made on either side, and the copy is replaced although nothing is written."""
    for repairs, host in enumerate((pair.home, pair.standby), start=1):
        host.kith("volume", "verify", VOLUME, timeout=PATIENCE_S)
        damage_table(pair.standby.pool + ".img")
        host.kith("volume", "verify", VOLUME, timeout=PATIENCE_S, check=False)  # it succeeds if the repair is faster
        expect("findings", pair.count_events("its copy is damaged"), repairs)
        wait("the repair", lambda: pair.count_events("its new copy is sound") == repairs, PATIENCE_S, 0.2)
        wait("its report", lambda: pair.describe_copy()["verified"], PATIENCE_S, 0.2)


def a_planned_switch_repairs_first(pair):
    """The service never starts on the bad block, and nothing is retained."""
    damage_table(pair.standby.pool + ".img")
    pair.switch_over()
    pair.await_row("first")
    pair.site.shell("shop-db", "cmp /cold /rows/cold")
    pair.write("second")
    expect("retained generations", (len(pair.home.in_pool("*/live-*")), pair.standby.in_pool("*/live-*")), (1, []))


def the_copy_replaces_reverted_data(pair):
    """A host that returns to an older disk waits, and the operator continues with the copy."""
    revert_home(pair, "third", "fourth")
    pair.choose_copy()
    pair.await_row("fourth")


def the_copy_is_retained_beside_reverted_data(pair):
    """The operator prefers the older data. Passes resume."""
    revert_home(pair, "fifth", "sixth")
    pair.site.run("volume", "promote", VOLUME, pair.home.name)
    pair.await_row("fifth")
    pair.write("seventh")
    wait("the retained row", lambda: "sixth" in pair.retained_rows(), PATIENCE_S, 1)


def a_late_report_is_no_divergence(pair):
    """The bridge breaks just after a pass, so the home does not learn which snapshot the copy has. It takes several more."""
    def await_snapshot(host):
        last = host.in_pool("*/snap/*/d")[-1]
        pair.site.shell("shop-db", "echo >>/rows/log")
        wait("a new snapshot", lambda: host.in_pool("*/snap/*/d")[-1] > last, PATIENCE_S, 0.01)

    retained = pair.standby.in_pool("*/live-*")
    await_snapshot(pair.standby)
    pair.line.cut = True
    for _ in range(4):
        await_snapshot(pair.home)
    pair.line.repair()
    pair.write("eighth")
    expect("retained generations", pair.standby.in_pool("*/live-*"), retained)


def a_damaged_copy_needs_force(pair):
    """Without the active cluster it cannot be repaired."""
    standby = pair.standby.cluster
    pair.line.cut = True
    wait("the loss of the bridge", lambda: standby.ask("bridge", pair.site.name)[0]["state"] != "up", PATIENCE_S, 0.5)
    damage_table(pair.standby.pool + ".img")
    for words in (["volume", "verify", VOLUME], ["verify", "shop"], ["takeover", "shop", "--lost"]):
        expect_in("the refusal", "its copy is damaged", standby.refusal(*words))
    standby.run("takeover", "shop", "--lost", "--force")
    pair.swap()
    pair.await_row("eighth")


def fill(directory, left_mib):
    sh("sync", "-f", directory)
    space = os.statvfs(directory)
    sh("fallocate", "--length", str(space.f_bavail * space.f_frsize - (left_mib << 20)), directory + "/filler")
    return directory + "/filler"


def a_snapshot_does_not_fill_the_next_pool(pair):
    """The space runs out during its transfer. The move ends, the service writes, and the snapshot follows later."""
    def describe_snapshot():
        return next(item for item in pair.site.ask("volume", "snapshots", VOLUME) if item["id"] == snapshot["id"])

    pair.write("saved", "dd if=/dev/urandom of=/rows/large bs=1M count=200")
    [snapshot] = pair.site.ask("volume", "snapshot", VOLUME)
    pair.write("deleted", "rm -f /rows/large")
    pair.write("before the move")
    for path in pair.standby.in_pool("*/older-*/*/data/large"):  # Kith would make room by deleting it
        sh("btrfs", "subvolume", "delete", path.rsplit("/", 3)[0])
    sh("btrfs", "filesystem", "sync", pair.standby.pool)
    sh("btrfs", "subvolume", "sync", pair.standby.pool)  # deleted snapshots free their space late
    fillers = fill(pair.standby.data, 300), fill(pair.standby.pool, 640)
    pair.switch_over()
    expect_in("the refusal", "cannot grow", pair.site.refusal("volume", "restore", VOLUME, snapshot["id"]))
    expect("the snapshot's host", describe_snapshot()["host"], pair.standby.name)
    pair.write("after the move")
    sh("rm", *fillers)
    wait("the snapshot", lambda: describe_snapshot()["state"] == "ready", PATIENCE_S, 0.5)
    pair.site.run("volume", "restore", VOLUME, snapshot["id"])
    pair.await_row("saved")


def play(kind, *more):
    with Sites(**kind.sizes) as sites:
        sites.start()
        return sites.play(a_new_copy_is_verified, a_request_finds_damage, a_planned_switch_repairs_first,
                          the_copy_replaces_reverted_data, the_copy_is_retained_beside_reverted_data, *more, fixture=kind(sites))


def main():
    images.need("nft")
    return (play(StandbyCluster, a_late_report_is_no_divergence, a_damaged_copy_needs_force)
            or play(StandbyHost, a_snapshot_does_not_fill_the_next_pool))


if __name__ == "__main__":
    finish(main)
