#!/usr/bin/python3
"""No write to a bind mount of a Compose file is discarded silently, on two hosts."""
import glob
import os
import pathlib
import re
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from cluster import Cluster, expect, expect_not_in, finish, on, story, wait  # noqa: E402
from test_stack_commands import piped  # noqa: E402
from test_stacks import Project, has  # noqa: E402


def write(p, files):
    for name, text in files.items():
        (p.path / name).parent.mkdir(parents=True, exist_ok=True)
        (p.path / name).write_text(text)


def on_disk(cluster, pattern):
    return list(pathlib.Path(cluster.folder).glob("*/data/" + pattern))


def replaced(cluster, name):
    return [path.read_text() for path in on_disk(cluster, "_volumes/*/replaced/*/" + name)]


def files_keep_their_writes(cluster):
    """A shipped file and an empty database survive an update. Replacing either takes --sync, which saves it."""
    p = Project(cluster, "notes", "services: {app: {<<: *base, volumes: [./conf:/conf, ./db:/db], environment: [V=$V]}}", V=1)
    write(p, {"conf": "shipped", "db": ""})
    p.kith("deploy")
    expect_not_in("a report of an unmodified file", "has written", piped(p, "deploy", "--dry-run")[2])
    p.inside("app", "printf edited >/conf; printf rows >/db")
    p.set(V=2)
    p.kith("deploy")
    expect("after an update", p.inside("app", "cat /conf /db; echo $V"), "editedrows2")
    write(p, {"conf": "local", "db": "dump"})
    has(p.kith("deploy", status=1), "changed both locally and in the cluster", "--sync")
    p.kith("deploy", "--sync", "conf", "--sync", "db")
    expect("after a sync", p.inside("app", "cat /conf /db"), "localdump")
    saved = piped(p, "deploy", "--dry-run")[2].split("until you delete ")[1].split()[0]
    expect("what was replaced", (pathlib.Path(saved).read_text(), replaced(cluster, "file")), ("edited", ["rows"]))
    on_disk(cluster, "_volumes/*/data/file")[0].unlink()  # as in the volume that --empty creates
    p.set(V=3)
    p.kith("deploy")
    expect("a file that starts empty", p.inside("app", "printf new >>/db; cat /db"), "new")


def a_sync_spares_live_data(cluster):
    """A sync copies only local changes, skips a database's directory, and refuses a conflict."""
    p = Project(cluster, "site", "services: {web: {<<: *base, volumes: [./theme:/theme, ./app:/app, ./app/db:/db]}}")
    write(p, {"app/code": "1", "app/settings": "1", "app/db/rows": "1", "theme/style": "1"})
    p.kith("deploy")
    p.inside("web", "printf A >/app/settings; printf B >/db/rows")
    write(p, {"app/code": "2", "app/db/rows": "2"})
    p.kith("deploy", "--sync", "app")
    expect_not_in("a warning after it", "NOT deployed", piped(p, "deploy", "--dry-run")[2])
    has(p.kith("deploy", "--sync", "app/db", status=1), "./db/rows has changed both")
    write(p, {"app/code": "3", "app/settings": "3", "theme/style": "3"})
    output = p.kith("deploy", "--sync", "app", "--sync", "theme", status=1)
    has(output, "./settings has changed both", "kith cp", "stay in the volume site_dir.theme")
    expect_not_in("a report of the refused volume", "stay in the volume site_dir.app", output)
    expect("the files", p.inside("web", "cat /app/code /app/settings /db/rows"), "2AB")
    for index in on_disk(cluster, "_volumes/*/index"):  # as in a volume of version 0.3.0
        index.unlink()
    p.kith("deploy", "--sync", "app")
    expect("without an index", (p.inside("web", "cat /app/code /app/settings /db/rows"), replaced(cluster, "settings")), ("33B", ["A"]))


def a_failed_release_names_the_synced_files(cluster):
    """They stay, and the host has the ones that they replaced."""
    p = Project(cluster, "blog", """services:
  web: {<<: *base, volumes: [./app:/app]}
  broken: {<<: *base, command: [sh, -c, exit 3], restart: "no", healthcheck: {test: exit 1}, profiles: [broken]}
""")
    write(p, {"app/page": "old"})
    p.kith("deploy")
    write(p, {"app/page": "new"})
    found = re.search(r"replaced are in \S+:data/(\S+)/{previous", p.kith("deploy", "--sync", "app", "--profile", "broken", status=1))
    expect("the replaced file", found and [path.read_text() for path in on_disk(cluster, found[1] + "/previous/*/page")], ["old"])


def services_see_the_same_files(cluster):
    """A read-only parent shows a volume that is absent locally, and any user can write to a shared tmpfs."""
    p = Project(cluster, "store", """services:
  db: {<<: *base, volumes: [./data/db:/db, sockets:/sockets]}
  backup: {<<: *base, user: "7", volumes: ["./data:/all:ro", sockets:/sockets]}
volumes: {sockets: {driver_opts: {type: tmpfs, device: tmpfs}}}
""")
    write(p, {"data/readme": ""})
    p.kith("deploy")
    p.inside("db", "echo live >/db/rows; chmod 644 /db/rows")
    p.inside("backup", "cat /all/db/rows >/sockets/copy")
    expect("the copy", p.inside("db", "cat /sockets/copy"), "live")
    expect("the next plan", p.plan(), dict.fromkeys(("db", "backup"), ("unchanged", [])))


def a_modified_file_follows_its_replica(cluster):
    """A drain moves it, `kith down` keeps it, and --volumes deletes all copies, including one that is modified at the last moment."""
    p = Project(cluster, "proxy", "services: {app: &app {<<: *base, volumes: [./conf:/conf]}, late: *app, reader: *app}")
    write(p, {"conf": "shipped"})
    p.kith("deploy")
    p.inside("app", "printf edited >/conf")
    p.kith("drain", p.running("app")[0]["node_name"], "--wait")
    wait("one directory", lambda: len(cluster.peers[0].ask("data")) == 1, 120)
    wait("the alert", lambda: "replica-pinned" in cluster.peers[0].kith("alerts", check=False).stdout, 120)
    wait("its exposure", lambda: "modified files of proxy-app/0" in cluster.peers[0].kith("exposure", check=False).stdout, 120)
    p.kith("down")
    has(piped(p, "deploy")[2], "has written to /conf, and keeps that copy")
    expect("the file", p.inside("app", "cat /conf"), "edited")
    p.inside("late", "printf edited >/conf")
    p.kith("down", "--volumes")
    wait("no copies", lambda: not glob.glob(cluster.folder + "/*/data/proxy*/*/@@*"), 120)


def main():
    images.need()
    with Cluster(2) as cluster:
        cluster.layout = os.path.join(cluster.folder, "images")
        images.write_image(cluster.layout, "plain", [images.layer({})], {"Env": ["PATH=/bin"], "Cmd": ["sleep", "1000"]})
        cluster.start()
        cluster.wait_alive(60)
        return story(*on(cluster, a_modified_file_follows_its_replica, files_keep_their_writes, a_sync_spares_live_data,
                         a_failed_release_names_the_synced_files, services_see_the_same_files))


if __name__ == "__main__":
    finish(main)
