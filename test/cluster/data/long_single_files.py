#!/usr/bin/python3
"""`kith volume export` of data in use, and single files of backups. The client talks to the host without the data."""
import functools
import json
import os
import pathlib
import sqlite3
import sys
import tarfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from backup_lab import Backups  # noqa: E402
from cluster import Cluster, expect, expect_in, finish, story, wait  # noqa: E402

FILL = ("mkdir -p /files/dir/sub; echo one >/files/dir/sub/a; echo two >'/files/[b]*'; echo other >/files/b; echo three >/anonymous/c;"
        "busybox chown 7:8 /files/dir/sub/a; chmod 4640 /files/dir/sub/a; touch -d 2020-01-02 /files/dir/sub/a")


def inside(lab, command):
    return lab.kith("exec", "shop-web", "--", "sh", "-c", command).strip()


def deploy(lab):
    layout = str(lab.directory / "layout")
    images.write_image(layout, "plain", [images.layer({"tmp": None})], {"Cmd": ["sleep", "9999"], "Env": ["PATH=/bin"]})
    web = {"image": "oci:%s:plain" % layout, "network_mode": "host", "stop_signal": "SIGKILL", "volumes": ["files:/files", "/anonymous"],
           "deploy": {"placement": {"constraints": ["node.hostname == h2"]}}, "x-kith": {"backup": str(lab.target)}}
    lab.kith("backups", "init")
    lab.kith("deploy", "-f", lab.write("compose.yaml", json.dumps({"name": "shop", "services": {"web": web}, "volumes": {"files": {}}})))
    inside(lab, FILL)


def volumes_are_exported(lab):
    """The archive of a volume or a data directory keeps owners, modes and times, and can be imported."""
    archive = str(lab.directory / "files.tar")
    lab.kith("volume", "export", "shop_files", "--out", archive)
    with tarfile.open(archive) as tar:
        a = tar.getmember("./dir/sub/a")
        expect("a file", (a.uid, a.gid, a.mode, a.mtime), (7, 8, 0o4640, int(inside(lab, "stat -c %Y /files/dir/sub/a"))))
    lab.kith("volume", "import", "copy", archive)
    expect_in("the data directory", "three", lab.kith("volume", "export", "shop-web/0"))
    lab.refusal("there is no volume", "volume", "export", "absent")
    expect("working files", list(pathlib.Path(lab.cluster.peers[1].data, "data/_retained").glob("export-*")), [])


def an_export_is_of_one_instant(lab):
    """A database that keeps writing is consistent in the archive, and is not restarted."""
    lab.kith("apply", lab.bank("bank", str(lab.target), "data: state\n"), "--wait")
    before, = json.loads(lab.kith("instances", "bank", "-o", "json"))
    wait("a commit", lambda: any(path.read_bytes().strip(b"0") for path in lab.directory.glob("h?/data/bank/0/acknowledged")), 60)
    for number in range(2):
        archive = lab.directory / ("bank%d.tar" % number)
        lab.kith("volume", "export", "bank/0", "--out", str(archive))
        with tarfile.open(archive) as tar:
            tar.extractall(archive.with_suffix(""))
        db = sqlite3.connect(archive.with_suffix("") / "bank.db")
        acknowledged = int((archive.with_suffix("") / "acknowledged").read_text())
        query = "SELECT (SELECT sum(balance) FROM accounts), n - ? IN (0, 1) FROM commits"
        expect("the database", db.execute(query, [acknowledged]).fetchall(), [(200000, 1)])
    expect("the process", [i["pid"] for i in json.loads(lab.kith("instances", "bank", "-o", "json"))], [before["pid"]])
    lab.kith("rm", "bank")


def files_are_listed_and_restored(lab):
    """One file or directory returns while the service runs. Its neighbours stay, and what it replaces is kept."""
    def list_files(path):
        return json.loads(lab.kith("backups", "files", "-p", "shop", "web", path, "-o", "json"))

    restore = functools.partial(lab.kith, "backups", "restore-file", "shop-web")
    lab.kith("backups", "run", "shop-web")
    expect("a directory", [(f["name"], f["type"]) for f in list_files("/files/")], [("[b]*", "file"), ("b", "file"), ("dir", "dir")])
    a, = list_files("/files/dir/sub/a")
    expect("a file", (a["mode"], a["uid"], a["gid"], a["bytes"], a["modified"][:10]), ("4640", 7, 8, 4, "2020-01-02"))
    described = inside(lab, "stat -c '%u %g %a %Y' /files/dir/sub/a")
    inside(lab, "busybox rm -r /files/dir; echo new >'/files/[b]*'; echo new >/files/b; echo new >/anonymous/c;"
                "busybox ln -s /tmp /files/link")
    lab.refusal("no longer exists", "backups", "restore-file", "shop-web", "/files/dir/sub/a")
    restore("/files/dir")
    kept = restore("/files/[b]*").split(" in ")[-1].strip()
    restore("/anonymous/c", "--as", "/files/c.old")
    expect("the files", inside(lab, "cat /files/dir/sub/a '/files/[b]*' /files/b /anonymous/c /files/c.old").split(),
           ["one", "two", "new", "new", "three"])
    expect("owner, mode and time", inside(lab, "stat -c '%u %g %a %Y' /files/dir/sub/a"), described)
    expect("what was replaced", pathlib.Path(kept).read_text(), "new\n")
    lab.refusal("only what is below /files, /anonymous", "backups", "files", "shop-web", "/etc")
    lab.refusal("no such file", "backups", "files", "shop-web", "/files/absent")
    lab.refusal("a whole mount", "backups", "restore-file", "shop-web", "/files")
    lab.refusal("symbolic link", "backups", "restore-file", "shop-web", "/files/b", "--as", "/files/link/b")
    lab.refusal("`..`", "backups", "restore-file", "shop-web", "/files/b", "--as", "/files/../b")


def a_sparse_file_keeps_its_holes(lab):
    """It is restored under another name, with its content."""
    inside(lab, "echo end | busybox dd of=/files/sparse bs=1M seek=64")
    lab.kith("backups", "run", "shop-web")
    lab.kith("backups", "restore-file", "shop-web", "/files/sparse", "--as", "/files/restored")
    blocks = int(inside(lab, "busybox cmp /files/sparse /files/restored && stat -c %b /files/restored"))
    expect("%d blocks are at most 8 MiB" % blocks, blocks * 512 <= 8 << 20, True)


def main():
    images.need()
    with Cluster(2) as cluster:
        lab = Backups(cluster)
        cluster.start().wait_alive(60)
        deploy(lab)
        steps = (volumes_are_exported, an_export_is_of_one_instant, files_are_listed_and_restored, a_sparse_file_keeps_its_holes)
        return story(*(functools.partial(step, lab) for step in steps), independent=True)


finish(main)
