#!/usr/bin/python3
"""The package's removal scripts, in a chroot with its own processes and a read-only /usr."""
import os
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
from cluster import ROOT, Skipped, expect, finish, story  # noqa: E402

BUILD = os.environ.get("KITH_BUILD") or os.path.join(ROOT, "build")
ENTER = """mount -t tmpfs -o mode=755 root "$1"; cd "$1"
mkdir -p usr dev proc build etc run var/lib/kith; ln -s usr/bin usr/sbin usr/lib usr/lib64 .
mount -o bind,ro /usr usr; mount -o bind,ro "$2" build; mount --rbind /dev dev; mount -t proc proc proc
cp /etc/passwd /etc/group etc; cp "$3"/deploy/debian/kith.p*rm .; ip link set lo up
exec chroot . sh -ec "cd /var/lib/kith; $4"
"""


def run_isolated(script):
    unshare = ["unshare", "--mount", "--net", "--pid", "--kill-child"]
    if subprocess.run([*unshare, "true"], capture_output=True, check=False).returncode:
        raise Skipped("it needs namespaces")
    with tempfile.TemporaryDirectory() as root:
        done = subprocess.run([*unshare, "sh", "-ec", ENTER, "sh", root, os.path.abspath(BUILD), ROOT, script],
                              capture_output=True, text=True, timeout=120, check=False)
    expect(done.stderr[-2000:], done.returncode, 0)
    return done.stdout.split()


def purge_keeps_all_data():
    """That includes empty directories, which PostgreSQL needs, and other file systems."""
    kept = ["data/_volumes/id/data/pg_notify", "data/db/0/pg_tblspc", "disk/backup", "run/mounted/files", "second/data/db"]
    left = run_isolated("mkdir -p disk run/mounted images/layer; mount -t tmpfs disk disk; mount -t tmpfs disk run/mounted;"
                        "mkdir -p %s; touch identity second/identity; sh /kith.postrm purge; find * -empty" % " ".join(kept))
    expect("what is left", sorted(left), kept + ["second/identity"])


def purge_without_data_leaves_nothing():
    expect("what is left", run_isolated("mkdir -p data/_volumes run; touch identity; cd /; sh /kith.postrm purge; ls /var/lib"), [])


def removal_stops_the_instances_of_a_stopped_daemon():
    """An upgrade does not."""
    counts = run_isolated("""/build/kithd --insecure --bind 127.0.0.1 --name h1 >&2 &
        for _ in $(seq 30); do
            echo '{service: web, run: {exec: [tail, -f, /dev/null]}, min_up: 100ms}' |
                /build/kith -a /run/kith/kithd.sock apply - --wait >&2 && break
            sleep 0.5
        done
        grep -qsx tail /proc/[0-9]*/comm
        kill $!; wait; rm -f /run/kith/kithd.sock
        for action in upgrade remove; do sh /kith.prerm $action; grep -sx tail /proc/[0-9]*/comm | wc -l; done""")
    expect("instances after an upgrade and after a removal", counts, ["1", "0"])


def purge_keeps_the_names_of_volumes():
    name, directory, *words = run_isolated("""export PATH=/build:$PATH; kithd --insecure --bind 127.0.0.1 --name h1 >&2 &
        for _ in $(seq 120); do
            kith -a /run/kith/kithd.sock volume create orders >&2 || true
            ls -d data/_volumes/*/data >&2 && break
            sleep 0.5
        done
        sh /kith.prerm remove >&2; sh /kith.postrm purge
        grep -om1 orders data/_volumes.yaml; basename data/_volumes/*/; cat data/_volumes.yaml""")
    expect("the name and the id", (name, directory in " ".join(words)), ("orders", True))


if __name__ == "__main__":
    finish(lambda: story(purge_keeps_all_data, purge_without_data_leaves_nothing, purge_keeps_the_names_of_volumes,
                         removal_stops_the_instances_of_a_stopped_daemon))
