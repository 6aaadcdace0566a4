#!/usr/bin/python3
"""Nothing writes where its data would be lost later: outside the pool, or below a disk that is not mounted."""
import os
import shutil
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "../../../scripts/lib"), os.path.join(HERE, "../../support/labs")]
import images  # noqa: E402
from cluster import expect, expect_in, finish, on, story, wait  # noqa: E402
from copy_lab import CopyCluster, sh  # noqa: E402

UNLINKED = "is not linked to its data in the pool"


def await_output(cluster, text, *words):
    wait("`kith %s` to say: %s" % (" ".join(words), text), lambda: text in cluster.run(*words, check=False).stdout, 120, 0.5)


def dereference(link):
    sh("cp", "-a", link + "/", link + ".mine")
    sh("touch", link + ".mine/" + ("data/" if "_volumes" in link else "") + "mine")
    os.remove(link)
    os.rename(link + ".mine", link)


def a_copy_in_place_of_the_link_is_adopted_into_the_pool(cluster):
    """Until then the service waits, also after a restart of the daemon."""
    h1, h2 = cluster.peers
    cluster.run("drain", "h2", "--ack", "all", "--timeout", "25s")
    cluster.run("backups", "init")
    cluster.deploy(cluster.db, data={"copies": 1}, backup=cluster.backup)
    cluster.run("apply", cluster.service_file(cluster.slot.process(data={"copies": 1})))
    cluster.db.await_writer(1)
    cluster.slot.await_writer(1)
    cluster.run("undrain", "h2")
    cluster.run("backups", "run", "db")
    cluster.link = os.path.dirname(cluster.files("db"))
    for name, link in ("db", cluster.link), ("slot", cluster.root + "/slot/0"):
        cluster.run("stop", "--wait", "--", name)
        dereference(link)
        cluster.run("start", name)
        await_output(cluster, UNLINKED, "why", name)
    expect_in("the move", UNLINKED, cluster.refusal("volume", "move", "db", "h2"))
    expect_in("the restore", UNLINKED, cluster.refusal("restore", "db"))
    h1.kill()
    h1.start()
    cluster.wait_alive(60)
    for bank, name in (cluster.db, "db"), (cluster.slot, "slot/0"):
        expect("starts", len(bank.writers), 1)
        cluster.run("volume", "adopt", name)
        expect("seconds of lost commits", bank.handover(2)[0], 0)
        cluster.run("volume", "move", name, "h2", "--wait")
        expect("seconds of lost commits", bank.handover(3)[0], 0)
    expect("the adopted files", [os.path.exists(files + "/mine") for files in (cluster.files("db"), h2.data + "/data/slot/0")], [True] * 2)
    expect("retained data", sorted(r["reason"] for r in h1.ask("volume", "retained") if r["reason"] != "standby"),
           ["restore"] * 2 + ["superseded"] * 2)


def a_running_container_keeps_its_data_in_the_pool(cluster):
    """The replacement is reported. Without it, `adopt` only restores the link."""
    link = os.path.dirname(cluster.files("db"))
    os.remove(link)
    os.makedirs(link + "/data")
    await_output(cluster, UNLINKED, "status")
    shutil.rmtree(link)
    cluster.run("volume", "adopt", "db")
    expect("seconds of lost commits", cluster.db.handover(4)[0], 0)
    for name in "db", "slot":
        cluster.run("stop", "--wait", "--", name)


def a_host_without_its_disk_accepts_no_data(cluster):
    """Each refusal names the way to give the disk up."""
    h1 = cluster.peers[0]
    h1.shut_down()
    shutil.rmtree(cluster.root)
    os.mkdir(cluster.root)
    sh("rm", "-f", cluster.root + ".local")
    os.mkdir(h1.data + "/disk")
    sh("mount", "--bind", h1.data + "/disk", cluster.root)
    h1.start()
    cluster.wait_alive(60)
    for name in "plain", "pooled", "manual":
        cluster.run("volume", "create", name, "--host", "h1")
    with_directory = cluster.plain.service(cluster.image)["mounts"] + [{"slot": "extra", "at": "/extra"}]
    cluster.deploy(cluster.plain, backup=cluster.backup, mounts=with_directory)
    cluster.deploy(cluster.pooled, backup=cluster.backup, data={"snapshots": 1})
    cluster.deploy(cluster.manual, data={"copies": 1})
    cluster.run("apply", cluster.service_file(cluster.anon.process(data="state", backup=cluster.backup)))
    cluster.anon.await_writer(1)
    if not os.path.exists(cluster.root + "/anon"):
        cluster.run("move", "anon/0", "h1", "--wait")
    for bank in cluster.plain, cluster.pooled, cluster.manual:
        bank.await_writer(1)
    cluster.await_pass("manual")
    for name in "plain", "anon", "pooled":
        cluster.run("backups", "run", name)
    h1.lose_power()
    h1.start()
    cluster.wait_alive(60)
    for name in "plain", "anon":
        await_output(cluster, "data.mounted", "why", name)
    for command in ("restore plain", "restore anon", "restore plain --lost", "restore anon --lost", "volume move plain --empty",
                    "move anon/0 --empty", "volume adopt plain", "volume import new %s --host h1" % cluster.db.directory):
        expect_in(command, "data.mounted", cluster.refusal(*command.split()))
    expect_in("the restore", "cannot open the pool", cluster.refusal("restore", "pooled"))
    cluster.run("volume", "promote", "manual", "--wait")
    expect("stamps", sh("find", cluster.root, "-name", "*.lineage", "-not", "-path", "*/_blobs/*"), "")


def lost_data_are_restored_once_the_disk_is_given_up(cluster):
    """The replaced volumes have no data, so a drain does not wait for them."""
    os.remove(cluster.root + ".mounted")
    for bank in cluster.plain, cluster.anon, cluster.pooled:
        starts = len(bank.writers)
        await_output(cluster, "kith restore", "why", bank.name)
        cluster.run("restore", bank.name, "--lost")
        expect("restored commits", bank.await_writer(starts + 1).found > 0, True)
    await_output(cluster, "kith volume rm plain.old-", "volumes")
    cluster.run("drain", "h1", "--wait")


def main():
    images.need("restic")
    with CopyCluster(2) as cluster:
        cluster.root, cluster.backup = cluster.peers[0].data + "/data", {"to": cluster.folder, "every": "744h"}
        for name in "db", "slot", "plain", "anon", "pooled", "manual":
            setattr(cluster, name, cluster.bank(name))
        cluster.start().wait_alive(60)
        return story(*on(cluster, a_copy_in_place_of_the_link_is_adopted_into_the_pool, a_running_container_keeps_its_data_in_the_pool,
                         a_host_without_its_disk_accepts_no_data, lost_data_are_restored_once_the_disk_is_given_up))


if __name__ == "__main__":
    finish(main)
