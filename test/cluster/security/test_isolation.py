#!/usr/bin/python3
"""Services with a user id of their own, and what root does in a service's directories. All markers are the test's."""
import functools
import glob
import http.server
import hashlib
import io
import json
import os
import pathlib
import shutil
import stat
import subprocess
import sys
import tarfile
import threading
from unittest import mock

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from cluster import Skipped, expect, finish, on, story, wait  # noqa: E402
from drivers.nats import server_program  # noqa: E402
from separate_hosts import SeparateHosts  # noqa: E402

FIRST_OWN_ID = 0x78000000
NOBODY = 65534
SLEEP = ["sleep", "1000"]


def write(cluster, name, text):
    path = pathlib.Path(cluster.folder, name)
    path.write_text(text, encoding="utf-8")
    return str(path)


def instance(cluster, name):
    return (cluster.peers[0].ask("instances", name) or [{"state": "", "reason": "", "pid": 0}])[-1]


def apply(cluster, name, limited=False, **keys):
    spec = {"service": name, "run": {"exec": SLEEP}, "min_up": "100ms", "stop": {"grace": "1s", "after": "off"}, **keys}
    with mock.patch.dict(os.environ, {"KITH_TOKEN": pathlib.Path(cluster.team).read_text().strip()} if limited else {}):
        cluster.peers[0].kith("apply", write(cluster, "service.yaml", json.dumps(spec)))


def start(cluster, name, **keys):
    """Returns a function that runs a shell command in the service."""
    before = instance(cluster, name) if name in [s["name"] for s in cluster.peers[0].ask("services")] else {"pid": 0}
    apply(cluster, name, **keys)
    wait(name + " to run", lambda: (i := instance(cluster, name))["state"] == "running" and i["pid"] != before["pid"], 60)

    def inside(line):
        done = cluster.peers[0].kith("exec", name, "--", "/bin/sh", "-c", "exec 2>&1; " + line, check=False)
        expect("errors of `kith exec` itself", done.stderr, "")  # or a command that never ran would look like one that found nothing
        return done.stdout.strip()

    return inside


def directory(cluster, name, host=0):
    return pathlib.Path(cluster.peers[host].data, "data", name, "0")


def owners(top):
    return {(path.lstat().st_uid, path.lstat().st_gid) for path in [top, *top.rglob("*")]}


def root_only(cluster):
    folder = pathlib.Path(cluster.folder, "root-only")
    folder.mkdir(0o700, exist_ok=True)
    (folder / "marker").write_text("MARKER")
    return folder


def who_gets_an_id(cluster):
    """A limited token's services and `user: auto` get ids of their own; an administrator's keep the default user."""
    shells = [start(cluster, "a-one", limited=True), start(cluster, "a-two", limited=True, user="auto"),
              start(cluster, "auto", user="auto")]
    ids = [int(inside("id -u")) for inside in shells]
    expect("three ids of the range", len({n for n in ids if n >= FIRST_OWN_ID}), 3)
    expect("the administrator's service", start(cluster, "shared")("id -u"), str(NOBODY))
    expect("its names and groups", shells[0]("id -un; id -gn; id -G").split(), ["svc-a-one", "svc-a-one", str(ids[0])])
    main = pathlib.Path("/proc/%d/status" % instance(cluster, "a-one")["pid"]).read_text()
    expect("no new privileges", ["NoNewPrivs:\t1" in status for status in (main, shells[0]("cat /proc/self/status"))], [True, True])
    expect("users whose processes it sees", set(shells[0]("stat -c %u /proc/[0-9]*/ 2>/dev/null").split()), {str(ids[0])})
    expect("after an administrator's change", start(cluster, "a-one", env={"A": "1"})("id -u"), str(ids[0]))


def the_name_outlasts_a_new_user_database(cluster):
    """When the host's /etc/passwd is replaced, as useradd does, the service keeps its name and sees the new user."""
    inside = start(cluster, "named", user="auto")
    script = "umount /etc/passwd; (cat /etc/passwd; echo added:x:4321:4321::/:/bin/sh) > /etc/passwd+ && mv /etc/passwd+ /etc/passwd"
    subprocess.run(["nsenter", "--mount", "--target", str(cluster.peers[0].pid), "sh", "-c", script], check=True)
    wait("both names", lambda: inside("id -un; id -u added").split() == ["svc-named", "4321"], 30)


def data_are_handed_over(cluster):
    """Every file follows the service to its own id and back, also after an interruption. No link is followed."""
    marker = root_only(cluster) / "marker"
    start(cluster, "a-db", data="state")("mkdir -p deep/er; echo rows > deep/er/table; ln deep/er/table twin; mkfifo pipe; ln -s %s out"
                                         % marker)
    inside, top = start(cluster, "a-db", limited=True, data="state"), directory(cluster, "a-db")
    own = int(inside("id -u"))
    expect("owners", owners(top), {(own, own)})
    expect("its data", inside("echo more >> twin; cat deep/er/table").split(), ["rows", "more"])
    expect("the link's target", marker.stat().st_uid, 0)
    start(cluster, "a-db", data="state", user="nobody")
    expect("owners under a named user", owners(top), {(NOBODY, NOBODY)})
    os.chown(top, -1, own)
    os.chown(top / "deep", own, own)
    start(cluster, "a-db", data="state", user="nobody", env={"AGAIN": "1"})
    expect("owners after an interrupted handover", owners(top), {(NOBODY, NOBODY)})


def a_hard_link_takes_nothing_along(cluster):
    """A file that is linked from another service's directory keeps its owner, and the refusal names it."""
    start(cluster, "b-victim")("echo MARKER > file")
    start(cluster, "a-thief")("ln %s/file loot" % directory(cluster, "b-victim"))
    apply(cluster, "a-thief", limited=True, rollback="off")
    wait("the refusal", lambda: "loot has a hard link elsewhere" in instance(cluster, "a-thief")["reason"], 60)
    expect("the owners", owners(directory(cluster, "b-victim")), {(NOBODY, NOBODY)})
    cluster.peers[0].kith("rm", "a-thief")


def the_id_moves_with_the_data(cluster):
    """After a move the service has the same id, and its files. So has a container's root-owned directory."""
    inside = start(cluster, "a-moved", limited=True, data="state")
    own = int(inside("mkdir d; echo rows > d/table; id -u"))
    box = start(cluster, "boxed", run={"image": cluster.image, "exec": SLEEP}, volumes=[{"data": "/data"}])
    box("busybox ln -s /etc /data/link")
    cluster.peers[0].kith("undrain", "h2", "--ack", "all", "--timeout", "25s")
    for name in "a-moved", "boxed":
        cluster.peers[0].kith("move", name, "h2")
    wait("the moves", lambda: all(cluster.host_of(name) is cluster.peers[1] for name in ("a-moved", "boxed")), 120)
    expect("on the other host", inside("id -u; cat d/table").split(), [str(own), "rows"])
    expect("owners", owners(directory(cluster, "a-moved", 1)), {(own, own)})
    expect("the container's files", box("cat /data/first; echo; busybox readlink /data/link").split(), ["image", "/etc"])
    cluster.peers[0].kith("rm", "a-moved", "boxed")
    cluster.peers[0].kith("drain", "h2", "--ack", "all", "--timeout", "25s")


def a_container_can_have_an_id(cluster):
    """With `user: auto` a container runs under its own id, and can write its existing volumes."""
    keys = {"run": {"image": cluster.image, "exec": SLEEP}, "volumes": [{"data": "/data/"}], "mounts": [{"slot": "more", "at": "/more"}]}
    start(cluster, "box", **keys)("echo kept > /more/file")
    inside = start(cluster, "box", user="auto", **keys)
    expect("its id", int(inside("id -u")) >= FIRST_OWN_ID, True)
    expect("its volumes", inside("echo a >> /data/first; echo b >> /more/file; cat /data/first /more/file").split(),
           ["imagea", "kept", "b"])


def a_one_off_has_the_id_of_its_service(cluster):
    """`kith run` leaves a named volume to the service that runs."""
    web = {"image": cluster.image, "command": SLEEP, "network_mode": "host", "volumes": ["files:/data"], "stop_signal": "SIGKILL",
           "x-kith": {"user": "auto"}}
    kith = cluster.peers[0].kith
    kith("deploy", "-f", write(cluster, "compose.yaml", json.dumps({"name": "once", "services": {"web": web}, "volumes": {"files": {}}})),
         timeout=120)
    own = kith("exec", "once-web", "--", "id", "-u").strip()
    expect("the one-off's id", (kith("run", "once-web", "--", "id", "-u", timeout=120).strip(), int(own) >= FIRST_OWN_ID), (own, True))
    kith("exec", "once-web", "--", "touch", "/data/later")


def no_volume_lies_behind_a_link(cluster):
    """A link that a service has left in its data leads no later volume to the host's files."""
    target, run = root_only(cluster), {"image": cluster.image, "exec": SLEEP}
    start(cluster, "linker", run=run, volumes=[{"data": "/d"}, {"data": "/@v"}])("busybox ln -s %s /d/link; busybox ln -s %s /@v/data" % (
        target, target))
    for at, keys in (("/d/link", {"volumes": [{"data": "/d/link"}]}), ("/d/link/new", {"volumes": [{"data": "/d/link/new"}]}),
                     ("/data", {"mounts": [{"slot": "v", "at": "/data"}]})):
        apply(cluster, "linker", run=run, rollback="off", **keys)
        wait("the refusal of " + at, lambda at=at: at + " is behind a symbolic link" in instance(cluster, "linker")["reason"], 60)
    expect("root's directory", os.listdir(target), ["marker"])
    cluster.peers[0].kith("rm", "linker")


def variables_steer_nothing_of_root(cluster):
    """Checks and commands get a service's variables, and the root process that starts them does not."""
    cluster.peers[0].kith("secret", "set", "password", write(cluster, "password", "MARKER"))
    start(cluster, "keeper", user="auto", secrets={"PASSWORD": {"file": "password"}})
    keeper = instance(cluster, "keeper")
    runner = pathlib.Path("/proc/%d/stat" % keeper["pid"]).read_text().split()[3]
    inside = start(cluster, "curious", env={"KITH_CHECK_MOUNTS": runner, "LD_PRELOAD": "", "WORD": "MARKER"})
    expect("the other instance's secrets", inside("ls /dev/shm/kith-%s/password >/dev/null 2>&1 || echo absent" % keeper["id"]), "absent")
    expect("its variables", inside("echo $WORD $KITH_CHECK_MOUNTS"), "MARKER " + runner)
    command = subprocess.Popen([cluster.program("kith"), "-a", cluster.peers[0].socket, "exec", "curious", "--", "sh", "-c",
                                "echo $PPID; cat"],
                               stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    of_root = pathlib.Path("/proc/%d/environ" % int(command.stdout.readline())).read_text().split("\0")
    command.communicate(timeout=30)
    expect("variables of the root process", [v for v in of_root if v.startswith(("LD_PRELOAD", "WORD", "KITH_CHECK_MOUNTS"))], [])


def a_taken_name_does_not_keep_secrets_away(cluster):
    """A service starts again although another user has taken the name of its directory in /dev/shm."""
    keeper = instance(cluster, "keeper")
    path = "/dev/shm/kith-" + keeper["id"]
    os.rmdir(path)
    os.symlink(root_only(cluster), path)
    os.chown(path, NOBODY, NOBODY, follow_symlinks=False)
    os.kill(keeper["pid"], 9)
    wait("its restart", lambda: (i := instance(cluster, "keeper"))["state"] == "running" and i["pid"] != keeper["pid"], 60)
    expect("its secret", cluster.peers[0].kith("exec", "keeper", "--", "sh", "-c", "cat $PASSWORD"), "MARKER")
    expect("the link's target", os.listdir(root_only(cluster)), ["marker"])


def an_artifact_opens_no_device(cluster):
    """A device node in a service's artifact cannot be opened."""
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as tar:
        node = tarfile.TarInfo("zero")
        node.type, node.mode, node.devmajor, node.devminor = tarfile.CHRTYPE, 0o666, 1, 5
        tar.addfile(node)
    pathlib.Path(cluster.folder, "node.tar").write_bytes(packed.getvalue())
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=cluster.folder)
    with http.server.ThreadingHTTPServer((cluster.address(9), 0), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        url = "http://%s:%d/node.tar" % server.server_address
        inside = start(cluster, "node", user="auto", env={"A": "${artifact}"},
                       artifact={"url": url, "sha256": hashlib.sha256(packed.getvalue()).hexdigest()})
        server.shutdown()
    expect("the device", inside("test -c $A/zero && head -c 1 $A/zero 2>&1 | grep -o 'Permission denied'"), "Permission denied")


def the_bus_has_its_own_id(cluster):
    """The message bus runs under its own id."""
    start(cluster, "kith-nats",
          run={"exec": [server_program(cluster.folder), "--addr", "${addr}", "--port", "${port.client}", "--jetstream",
                        "--store_dir", "${data}"]}, ports={"client": "auto"})
    wait("its store", (directory(cluster, "kith-nats") / "jetstream").exists, 30)
    expect("owners", owners(directory(cluster, "kith-nats")), {(60900, 60900)})


def readable_for(uid, top):
    """The files below `top` that this user can read, if it knows their paths."""
    paths = [str(path) for path in pathlib.Path(top).rglob("*") if stat.S_ISREG(path.lstat().st_mode)]
    done = subprocess.run(["xargs", "-0", "sh", "-c", 'for f; do test -r "$f" && echo "$f"; done; true', "sh"], input="\0".join(paths),
                          user=uid, group=uid, extra_groups=[], capture_output=True, text=True, check=True)
    return sorted(os.path.relpath(path, top) for path in done.stdout.splitlines())


def nothing_else_can_be_read(cluster):
    """Of all files in the daemon's directory, another user can read only the lookup file, the remote shell and resolv.conf."""
    found = readable_for(FIRST_OWN_ID, cluster.peers[0].data)
    expect("readable files", [path for path in found if not path.startswith("lookup/") and path not in ("rsh", "resolv.conf")], [])
    expect("that the search finds any", bool(found), True)


def an_earlier_release_is_closed(cluster):
    """The daemon closes the directories that release 0.2.0 left open, and leaves artifacts open."""
    peer = cluster.peers[0]
    for path in [peer.data + "/boxes", *glob.glob(peer.data + "/images/sha256-" + "?" * 64)]:
        os.chmod(path, 0o755)
    os.chmod(directory(cluster, "box"), 0o711)
    expect("open files", len(readable_for(FIRST_OWN_ID, peer.data + "/data")) > 0, True)
    peer.kill()
    peer.start()
    cluster.wait_alive(30)
    nothing_else_can_be_read(cluster)
    expect("the artifact", peer.kith("exec", "node", "--", "sh", "-c", "ls $A"), "zero\n")


def main():
    images.need()
    with SeparateHosts(2) as cluster:
        # The daemons replace files in a copy of /etc.
        etc = shutil.copytree("/etc", os.path.join(cluster.folder, "etc"), symlinks=True, ignore_dangling_symlinks=True)
        if subprocess.run(["mount", "--bind", etc, "/etc"], check=False).returncode:
            raise Skipped("cannot mount a copy of /etc")
        layout = os.path.join(cluster.folder, "root-only-images")
        os.mkdir(layout, 0o700)
        images.write_image(layout, "v1", [images.layer({"data": None, "data/first": "image"})], {"Env": ["PATH=/bin"]})
        cluster.image = "oci:%s:v1" % layout
        cluster.start()
        cluster.wait_alive(30)
        kith, cluster.team = cluster.peers[0].kith, os.path.join(cluster.folder, "team.token")
        kith("drain", "h2", "--ack", "all", "--timeout", "25s")
        kith("role", "apply", write(cluster, "role.yaml", 'role: a\nrules: [{may: run, on: "service:a-*"}]\n'))
        kith("token", "create", "a", "--role", "a", "--out", cluster.team)
        try:
            return story(*on(cluster, who_gets_an_id, data_are_handed_over, a_hard_link_takes_nothing_along, the_id_moves_with_the_data,
                             a_container_can_have_an_id, a_one_off_has_the_id_of_its_service,
                             no_volume_lies_behind_a_link, variables_steer_nothing_of_root,
                             a_taken_name_does_not_keep_secrets_away, an_artifact_opens_no_device, the_bus_has_its_own_id,
                             nothing_else_can_be_read, the_name_outlasts_a_new_user_database, an_earlier_release_is_closed))
        finally:
            subprocess.run(["umount", "--lazy", "/etc"], check=False)


if __name__ == "__main__":
    finish(main)
