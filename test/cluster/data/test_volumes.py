#!/usr/bin/python3
"""Named volumes and shipped files on three hosts, with real containers and rsync."""
import os
import subprocess
import sys
import tarfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from cluster import Cluster, Failed, expect, finish, on, story, wait  # noqa: E402


def write(cluster, path, text):
    path = os.path.join(cluster.folder, "project", path)
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    return path


def kith(cluster, *words, **options):
    return next(p for p in cluster.peers if p.process).kith(*words, timeout=180, **options)


def ask(cluster, *words):
    return next(p for p in cluster.peers if p.process).ask(*words)


def refusal(cluster, *words):
    done = kith(cluster, *words, check=False)
    expect("the exit status of " + " ".join(words), done.returncode, 1)
    return done.stderr


def service_file(cluster, name, text, program="[sleep, '1000']"):
    return write(cluster, name + ".yaml", 'service: %s\nrun: {image: "%s", exec: %s}\nmin_up: 200ms\nstop: {grace: 1s}\n%s\n'
                 % (name, cluster.image, program, text))


def start(cluster, name, text, **more):
    kith(cluster, "apply", "--wait", "--", service_file(cluster, name, text, **more))


def inside(cluster, name, command):
    return kith(cluster, "exec", name, "--", "sh", "-c", command).strip()


def hosts_of(cluster, name):
    return [i["node_name"] for i in ask(cluster, "instances", name) if i["state"] == "running"]


def volume(cluster, name):
    return next((v for v in ask(cluster, "volumes") if v["name"] == name), None)


def copies(cluster, volume_id):
    return [p.name for p in cluster.peers if os.path.isdir(os.path.join(p.data, "data", "_volumes"))
            and any(volume_id in n and not n.endswith(".lineage") for n in os.listdir(os.path.join(p.data, "data", "_volumes")))]


def other_than(cluster, host):
    return next(p.name for p in cluster.peers if p.name != host)


def replicas_and_services_share_a_volume(cluster):
    """Everything that mounts a volume runs on its host, and it begins with the image's files."""
    start(cluster, "web", "count: 2\nmounts: [{volume: uploads, at: /data}]")
    start(cluster, "worker", "mounts: [{volume: uploads, at: /in, read_only: true}, {volume: results, at: /out}]")
    inside(cluster, "web/0", "echo picture > /data/a")
    expect("the other replica", inside(cluster, "web/1", "cat /data/a /data/first").split(), ["picture", "image"])
    expect("the worker", inside(cluster, "worker", "cat /in/a; touch /in/b 2>/dev/null || echo refused").split(), ["picture", "refused"])
    found = volume(cluster, "uploads")
    expect("hosts", hosts_of(cluster, "web") + hosts_of(cluster, "worker") + [volume(cluster, "results")["host"]], [found["host"]] * 4)
    expect("users", sorted(found["services"]), ["web", "worker"])


def a_group_moves_with_every_write(cluster):
    """A move takes tied volumes, numeric owners and the last write before the stop along, and leaves no copy."""
    start(cluster, "counter", "mounts: [{volume: results, at: /out}]",
          program="""[sh, -c, "n=$(busybox tail -n 1 /out/log); while :; do n=$((n + 1)); echo $n >> /out/log; sleep 0.01; done"]""")
    inside(cluster, "web/0", "busybox chown 33:4242 /data/a")
    before = volume(cluster, "uploads")
    target = other_than(cluster, before["host"])
    assert "kith volume move" in refusal(cluster, "move", "worker", target)
    last = int(inside(cluster, "counter", "busybox tail -n 1 /out/log"))
    kith(cluster, "volume", "move", "uploads", target)
    wait("all on the target", lambda: sum((hosts_of(cluster, s) for s in ("web", "worker", "counter")), []) == [target] * 4, 60)
    expect("the owner", inside(cluster, "worker", "stat -c %u:%g /in/a"), "33:4242")
    numbers = [int(n) for n in inside(cluster, "worker", "cat /out/log").split()]
    expect("the log", (numbers == list(range(1, len(numbers) + 1)), len(numbers) > last), (True, True))
    wait("one copy", lambda: copies(cluster, before["id"]) == [target], 30)
    kith(cluster, "rm", "--wait", "--", "counter")


def a_drain_moves_volumes(cluster):
    """`kith drain --wait` returns when the host has no volume left."""
    home = volume(cluster, "uploads")["host"]
    kith(cluster, "drain", "--wait", "--", home)
    expect("volumes on the host", [v["name"] for v in ask(cluster, "volumes") if v["host"] == home], [])
    expect("the file", inside(cluster, "worker", "cat /in/a"), "picture")
    kith(cluster, "undrain", home)


def a_mounted_volume_is_not_removed(cluster):
    """A volume outlives its services, and is deleted from the disk only on request."""
    found = volume(cluster, "uploads")
    assert "mounts the volume uploads" in refusal(cluster, "volume", "rm", "uploads")
    kith(cluster, "rm", "--wait", "--", "web", "worker")
    start(cluster, "reader", "mounts: [{volume: uploads, at: /data}]")
    expect("the file", inside(cluster, "reader", "cat /data/a"), "picture")
    kith(cluster, "rm", "--wait", "--", "reader")
    kith(cluster, "volume", "rm", "uploads", "results")
    wait("the deletion", lambda: not ask(cluster, "volumes") and not copies(cluster, found["id"]), 30)


def an_import_keeps_owners_and_times(cluster):
    """A directory, a compressed archive and a pipe give the same volume. Anything else is refused and leaves none."""
    path = write(cluster, "old/deep/rows", "x" * 1_500_000)
    os.chown(path, 999, 998)
    os.chmod(path, 0o640)
    os.utime(path, (1_000_000_000, 1_000_000_000))
    directory = os.path.dirname(os.path.dirname(path))
    with tarfile.open(directory + ".tar.gz", "w:gz") as tar:
        tar.add(directory, ".")
    kith(cluster, "volume", "import", "one", directory, "--host", "h3")
    kith(cluster, "volume", "import", "two", directory + ".tar.gz", "--host", "h3")
    with open(directory + ".tar.gz", "rb") as file:
        subprocess.run([cluster.program("kith"), "-a", cluster.peers[0].socket, "volume", "import", "three", "-", "--host", "h3"],
                       input=file.read(), capture_output=True, check=True, timeout=120)
    names = ("one", "two", "three")
    start(cluster, "imported", "mounts: [%s]" % ", ".join("{volume: %s, at: /%s, must_exist: true}" % (n, n) for n in names))
    expect("the files", inside(cluster, "imported", "stat -c '%u:%g:%a:%Y:%s' /*/deep/rows").split(),
           ["999:998:640:1000000000:1500000"] * 3)
    assert "never overwrites" in refusal(cluster, "volume", "import", "one", directory)
    assert "tar" in refusal(cluster, "volume", "import", "bad", path)
    assert "No such file" in refusal(cluster, "volume", "import", "bad", directory + "/absent")
    assert "kith volume create" in refusal(cluster, "apply", service_file(cluster, "waits",
                                                                          "mounts: [{volume: bad, at: /x, must_exist: true}]"))
    kith(cluster, "rm", "--wait", "--", "imported")


def a_seed_fills_a_volume_once(cluster):
    """Later changes to the local directory do not reach the volume."""
    write(cluster, "seed/a", "first")
    start(cluster, "seeded", "mounts: [{volume: seeded, at: /s, seed: ./seed}]")
    inside(cluster, "seeded", "echo own > /s/b")
    write(cluster, "seed/a", "second")
    again = kith(cluster, "apply", service_file(cluster, "seeded", "mounts: [{volume: seeded, at: /s, seed: ./seed}]"), check=False)
    expect("a warning, and no new version", ("NOT deployed" in again.stderr, "unchanged" in again.stdout), (True, True))
    start(cluster, "seeded", "mounts: [{volume: seeded, at: /s, seed: ./seed}]\nenv: {CHANGED: yes}")
    expect("the files", inside(cluster, "seeded", "cat /s/a /s/b"), "firstown")


def files_are_copied_in_and_out(cluster):
    """`kith cp` copies files and directories under their own or a new name, whatever characters that has."""
    name = "-a $(b) 'c'"
    source = os.path.dirname(write(cluster, "tree/" + name, "x" * 300_000))
    kith(cluster, "cp", source, "seeded:/s")
    kith(cluster, "cp", source, "seeded:/s/renamed")
    kith(cluster, "cp", os.path.join(source, name), "seeded:/s/file")
    expect("inside", inside(cluster, "seeded", "stat -c %s /s/tree/* /s/renamed/* /s/file").split(), ["300000"] * 3)
    out = os.path.dirname(write(cluster, "out/other", ""))
    kith(cluster, "cp", "seeded:/s/tree", out)
    kith(cluster, "cp", "seeded:/s/tree/" + name, out + "/single")
    expect("outside", [os.path.getsize(os.path.join(out, path)) for path in ("tree/" + name, "single")], [300_000] * 2)
    assert "No such file" in refusal(cluster, "cp", "seeded:/absent", out)
    expect("what is left", sorted(os.listdir(out)), ["other", "single", "tree"])


def shipped_files_follow_the_version(cluster):
    """A changed file rolls the service, an unchanged one does not, and a rollback brings the old one back."""
    text = "mounts: [{content: ./site, at: /site, read_only: true}, {content: ./app.conf, at: /etc/app.conf, read_only: true}]"
    write(cluster, "site/sub/index.html", "one")
    write(cluster, "app.conf", "conf")
    start(cluster, "site", text)
    expect("the files", inside(cluster, "site", "cat /site/sub/index.html /etc/app.conf"), "oneconf")
    before = ask(cluster, "instances", "site")[0]["pid"]
    write(cluster, "app.conf", "conf")
    start(cluster, "site", text)
    expect("the process", [i["pid"] for i in ask(cluster, "instances", "site")], [before])
    write(cluster, "site/sub/index.html", "two")
    start(cluster, "site", text)
    wait("the new file", lambda: inside(cluster, "site", "cat /site/sub/index.html") == "two", 30)
    kith(cluster, "rollback", "--wait", "--", "site")
    wait("the old file", lambda: inside(cluster, "site", "cat /site/sub/index.html") == "one", 30)
    assert "absent" in refusal(cluster, "apply", service_file(cluster, "site", "mounts: [{content: ./absent, at: /x}]"))


def the_death_of_a_host(cluster):
    """Shipped files fail over with their service. A volume's services wait until the operator gives up its data."""
    kith(cluster, "move", "--wait", "--", "site", "h1")
    kith(cluster, "volume", "move", "seeded", "h1")
    cluster.let_react(0)  # so far only h1 is sure to know that the moves are complete
    cluster.peers[0].kill_host()
    wait("the site elsewhere", lambda: hosts_of(cluster, "site") not in ([], ["h1"]), 120)
    expect("its file", inside(cluster, "site", "cat /site/sub/index.html"), "one")
    expect("the volume", (volume(cluster, "seeded")["state"], hosts_of(cluster, "seeded")), ("unavailable", []))
    assert "--empty" in refusal(cluster, "volume", "move", "seeded")
    kith(cluster, "volume", "move", "seeded", "--empty")
    wait("an empty start", lambda: hosts_of(cluster, "seeded"), 60)
    expect("its files", inside(cluster, "seeded", "ls /s"), "")
    cluster.peers[0].start("--insecure")
    cluster.wait_alive(60)
    old = wait("the old volume", lambda: [v["name"] for v in ask(cluster, "volumes") if v["name"].startswith("seeded.old-")], 30)
    start(cluster, "rescue", "mounts: [{volume: %s, at: /old, must_exist: true}]" % old[0])
    if inside(cluster, "rescue", "cat /old/b") != "own":
        raise Failed("the old volume has lost its files")


def main():
    images.need("runc", "skopeo", "umoci", "rsync")
    with Cluster(3, secure=False) as cluster:
        layout = os.path.join(cluster.folder, "images")
        images.write_image(layout, "v1", [images.layer({"data": None, "data/first": "image"})], {"Env": ["PATH=/bin"]})
        cluster.image = "oci:%s:v1" % layout
        cluster.start("--insecure")
        cluster.wait_alive(30)
        return story(*on(cluster, replicas_and_services_share_a_volume, a_group_moves_with_every_write, a_drain_moves_volumes,
                         a_mounted_volume_is_not_removed, an_import_keeps_owners_and_times, a_seed_fills_a_volume_once,
                         files_are_copied_in_and_out, shipped_files_follow_the_version, the_death_of_a_host))


if __name__ == "__main__":
    finish(main)
