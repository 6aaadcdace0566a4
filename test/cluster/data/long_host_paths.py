#!/usr/bin/python3
"""A container never starts on an empty directory in place of a host path's data. The disks exist only in this test's namespace."""
import os
import pathlib
import re
import signal
import sys

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE / path) for path in ("../../../scripts/lib", "../../support/labs", "../stacks")]
import images  # noqa: E402
from cluster import Cluster, Skipped, expect, expect_in, finish, on, story, wait  # noqa: E402
from copy_lab import isolate_mounts, sh  # noqa: E402
from test_stacks import Project  # noqa: E402

PATIENCE_S = 120


class Disk:
    def __init__(self, cluster, name):
        self.path = pathlib.Path(cluster.folder, "mnt", name)
        self.image = f"{self.path}.img"
        self.path.mkdir(parents=True)
        sh("mkfs.ext4", "-q", self.image, "16M")
        self.mount()
        (self.path / "files").mkdir()
        for directory in (self.path, self.path / "files"):
            (directory / "row").write_text("old")

    def mount(self):
        sh("mount", "-o", "loop", self.image, str(self.path))

    def unmount(self):
        sh("umount", "--lazy", str(self.path))


def project(cluster, name, path):
    return Project(cluster, name, 'services: {app: {<<: *base, volumes: ["${FILES}:/files"], environment: ["V=${V-}"]}}', FILES=path)


def stopped_after_use(cluster, name, path):
    p = project(cluster, name, path)
    p.kith("deploy")
    p.kith("stop", "app", "--wait")
    return p


def await_status(p, cause):
    """Returns the output of `kith status`, which has to fail."""
    def look():
        expect_in("the status", cause, (done := p.cluster.peers[0].kith("status", check=False)).stdout)
        return done.returncode and done.stdout

    status = wait("the cause in the status", look, PATIENCE_S, 0.5)
    expect("its containers", p.running("app"), [])
    return status


def await_row(p, row):
    wait("the container", lambda: p.running("app"), PATIENCE_S, 0.3)
    expect("its row", p.inside("app", "cat /files/row || echo none"), row)


def a_late_disk_is_awaited(cluster):
    """The path may be below the mount point, the mount point itself, or behind a link. Nothing is created in its place."""
    disk = Disk(cluster, "late disk")
    link = disk.path.with_name("link")
    link.symlink_to(disk.path)
    paths = {"below": disk.path / "files", "top": disk.path, "linked": link / "files"}
    projects = {name: stopped_after_use(cluster, name, path) for name, path in paths.items()}
    disk.unmount()
    for p in projects.values():
        p.kith("start", "app")
    for name, p in projects.items():
        await_status(p, f"{paths[name]}: {disk.path} is not mounted")
    expect("below the mount point", os.listdir(disk.path), [])
    projects["top"].kith("stop", "app", "--wait")
    projects["top"].kith("start", "app")
    restart_daemon(cluster)
    disk.mount()
    for p in projects.values():
        await_row(p, "old")
        p.kith("down")


def a_disk_can_be_given_up(cluster):
    """The remedy in the status works."""
    disk = Disk(cluster, "retired")
    p = stopped_after_use(cluster, "retired", disk.path)
    disk.unmount()
    (disk.path / "row").write_text("copied")
    p.kith("start", "app")
    os.unlink(re.search(r"delete (\S+) to do without it", await_status(p, "is not mounted"))[1])
    await_row(p, "copied")
    p.kith("down")


def the_remedy_has_all_steps(cluster):
    """The disk is in fstab, and the path is below its mount point."""
    disk = Disk(cluster, "gone")
    cluster.fstab.write_text(f"LABEL=gone {disk.path} ext4 nofail\n")
    p = stopped_after_use(cluster, "gone", disk.path / "files")
    disk.unmount()
    p.kith("start", "app")
    status = await_status(p, "remove it from /etc/fstab and create the path and delete")
    cluster.fstab.write_text("")
    (disk.path / "files").mkdir()
    os.unlink(re.search(r"delete (\S+)", status)[1])
    await_row(p, "none")
    p.kith("down")


def fstab_protects_a_first_deploy(cluster):
    """Kith has never seen this disk. A deploy with another path ends the wait."""
    disk = Disk(cluster, "listed")
    disk.unmount()
    cluster.fstab.write_text(f"# comment\nLABEL=listed\t{disk.path}/ ext4 defaults,nofail 0 0\n")
    p = project(cluster, "listed", disk.path / "files")
    p.kith("deploy", "--detach")
    await_status(p, "remove it from /etc/fstab")
    p.set(FILES=p.path.with_name("elsewhere"))
    p.kith("deploy")
    await_row(p, "none")
    expect("below the mount point", os.listdir(disk.path), [])
    p.kith("down")


def a_path_that_disappears_is_not_created_again(cluster):
    """An update leaves the running container alone, and a restart waits. A new stack gets a new directory, as with Docker."""
    files = Disk(cluster, "renamed").path / "files"
    p = project(cluster, "renamed", files)
    p.kith("deploy")
    [before] = p.running("app")
    files.rename(files.with_name("moved"))
    p.set(FILES=files, V=2)
    expect_in("the update", "has disappeared", p.kith("deploy", status=1))
    expect("the process", [instance["pid"] for instance in p.running("app")], [before["pid"]])
    p.kith("stop", "app", "--wait")
    p.kith("start", "app")
    await_status(p, f"waits for its host path {files}: it has disappeared")
    files.mkdir()
    await_row(p, "none")
    p.kith("down")
    files.rmdir()
    p.kith("deploy")
    p.kith("down")


def a_disk_over_a_path_is_reported(cluster):
    """The next start waits, also if the disk has a copy. It needs no remedy if the files were moved."""
    def is_reported():
        return "a disk was mounted over the data of h1" in cluster.peers[0].kith("status", check=False).stdout

    def cover_and_start():
        disk.mount()
        p.kith("start", "app")

    outer = Disk(cluster, "outer")
    disk = Disk(cluster, "outer/inner")
    disk.unmount()
    (disk.path / "row").write_text("new")
    p = project(cluster, "covered", disk.path)
    p.kith("deploy")
    disk.mount()
    wait("the alert", is_reported, PATIENCE_S, 0.5)
    p.kith("stop", "app", "--wait")
    p.kith("start", "app")
    await_status(p, f"{disk.path}: the mount at {disk.path} hides its files")
    disk.unmount()
    await_row(p, "new")
    wait("the end of the alert", lambda: not is_reported(), PATIENCE_S, 0.5)

    p.kith("stop", "app", "--wait")
    cover_and_start()
    record = pathlib.Path(re.search(r"delete (\S+) if they were copied", await_status(p, "hides its files"))[1])
    record.unlink()
    await_row(p, "old")

    p.kith("stop", "app", "--wait")
    disk.unmount()
    record.write_text(str(outer.path))
    (disk.path / "row").unlink()
    cover_and_start()
    await_row(p, "old")
    p.kith("down")
    disk.unmount()


def a_temporary_path_is_created_again(cluster):
    """A reboot empties a tmpfs."""
    memory = pathlib.Path(cluster.folder, "mnt/memory")
    sh("mount", "--mkdir", "-t", "tmpfs", "none", str(memory))
    p = stopped_after_use(cluster, "memory", memory / "cache")
    (memory / "cache").rmdir()
    p.kith("start", "app")
    await_row(p, "none")
    p.kith("down")


def restart_daemon(cluster):
    cluster.peers[0].signal(signal.SIGTERM)
    cluster.peers[0].wait_end(PATIENCE_S)
    cluster.start().wait_alive(PATIENCE_S)


def an_upgrade_protects_running_containers():
    """Release 0.4.0 has started the container, and the host loses power after the upgrade."""
    if not (release := os.environ.get("KITH_BUILD_0_4_0")):
        raise Skipped("$KITH_BUILD_0_4_0 is not set")
    with Cluster(1) as cluster:
        new_build, cluster.build = cluster.build, release
        start(cluster)
        disk = Disk(cluster, "upgraded")
        p = project(cluster, "upgraded", disk.path / "files")
        p.kith("deploy")
        cluster.build = new_build
        restart_daemon(cluster)
        cluster.stop_hard()
        disk.unmount()
        cluster.start().wait_alive(PATIENCE_S)
        p.kith("restart", "app")
        await_status(p, "is not mounted")


def start(cluster):
    cluster.layout = os.path.join(cluster.folder, "images")
    images.write_image(cluster.layout, "plain", [images.layer({})], {"Env": ["PATH=/bin"], "Cmd": ["sleep", "1000"]})
    cluster.start().wait_alive(PATIENCE_S)


def main():
    isolate_mounts()
    with Cluster(1) as cluster:
        cluster.fstab = pathlib.Path(cluster.folder, "fstab")
        cluster.fstab.touch()
        sh("mount", "--bind", str(cluster.fstab), "/etc/fstab")
        start(cluster)
        status = story(*on(cluster, a_late_disk_is_awaited, a_disk_can_be_given_up, the_remedy_has_all_steps, fstab_protects_a_first_deploy,
                           a_path_that_disappears_is_not_created_again, a_disk_over_a_path_is_reported, a_temporary_path_is_created_again),
                       an_upgrade_protects_running_containers)
        for path in filter(os.path.ismount, pathlib.Path(cluster.folder).glob("mnt/*")):
            sh("umount", "--lazy", str(path))
        return status


if __name__ == "__main__":
    finish(main)
