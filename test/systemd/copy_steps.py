"""Steps of test_systemd.py: MariaDB with a standby copy on Debian's kernel, where btrfs and loop are modules.

The standby is a second daemon in the guest, with a pool of its own. These steps need only the first step of test_systemd.py.
"""
import json
import os
import pathlib
import shutil

from cluster import ROOT, Failed, expect, expect_in, wait
from copy_lab import copy_time_ms, host_image

PACKAGES = ["python3", "mariadb-server-core", "mariadb-client-core"]
PATIENCE_S = 600  # the CPU is emulated
POOLS = ["/var/lib/kith/data/_pool", "/var/lib/standby/data/_pool"]
REPORTS = "/var/lib/bank/reports"

LOAD = """delimiter //
begin not atomic
    declare stop datetime default sysdate() + interval 60 second;
    while sysdate() < stop do
        set @id = floor(rand() * 2000);
        update bank.accounts set padding = repeat(md5(rand()), 62) where id = @id;
    end while;
end//"""
LISTENER = """import os, socket
reports = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
reports.bind("/run/bank/socket")
os.chmod("/run/bank/socket", 0o666)
with open("%s", "ab", buffering=0) as log:
    while True:
        log.write(b"\\n" + reports.recv(200) + b" .")
""" % REPORTS
# This unit and the standby's stop after kithd, so that they get its last commit and its final pass.
LISTENER_UNIT = """[Unit]
Before=kithd.service
[Service]
ExecStart=/usr/bin/python3 -S /packages/bank/listener.py
ExecStartPost=/bin/sh -c 'until test -S /run/bank/socket; do sleep 1; done'
RuntimeDirectory=bank
StateDirectory=bank
[Install]
WantedBy=multi-user.target
"""
BANK = {"service": "bank", "data": {"copies": 1, "every": "5s"}, "stop": {"grace": "100s"},
        "run": {"image": "oci:/packages/bank/layout:host",
                "exec": ["python3", "-S", "/bank/bank_database.py", "mariadb", "/data", "/reports/socket"]},
        "mounts": [{"volume": "bank", "at": "/data"}, {"host": "/usr", "at": "/usr", "read_only": True},
                   {"host": "/packages/bank", "at": "/bank", "read_only": True},
                   {"host": "/run/bank", "at": "/reports", "read_only": True}]}


def write_files(directory):
    """What the guest finds in /packages/bank."""
    bank = pathlib.Path(directory, "bank")
    bank.mkdir()
    host_image(str(bank / "layout"))
    shutil.copy(os.path.join(ROOT, "test/cluster/data/bank_database.py"), bank)
    for name, text in {"listener.py": LISTENER, "bank-reports.service": LISTENER_UNIT, "bank.yaml": json.dumps(BANK)}.items():
        (bank / name).write_text(text)


def volume(one):
    return next(found for found in json.loads(one.do("kith volumes -o json")) if found["name"] == "bank")


def writers(one):
    """Each process of the bank so far: whether its sums were right, the commits that it found, and its last commit."""
    found = {}
    for line in one.do("cat " + REPORTS).splitlines():
        if line.endswith(" ."):  # the last line may be incomplete
            process, what, n = line.split()[:3]
            writer = found.setdefault(process, {"sound": what == "start", "found": int(n), "last": 0})
            writer["last"] = int(n)
    return list(found.values())


def await_writer(one, number):
    """Waits until so many have started and the last one has committed. It must have every commit of the one before."""
    def committing():
        found = writers(one)
        return len(found) >= number and found[-1]["last"] > found[-1]["found"] and found

    found = wait("writer %d" % number, committing, PATIENCE_S, 3)
    expect("whether the sums were right at each start", [writer["sound"] for writer in found], [True] * number)
    if number > 1 and found[-1]["found"] < found[-2]["last"]:
        raise Failed("commit %d was acknowledged, and the database has %d" % (found[-2]["last"], found[-1]["found"]))


def await_pass(one):
    since_ms = int(one.do("date +%s%3N"))
    try:
        wait("a newer copy", lambda: any(copy_time_ms(copy) > since_ms for copy in volume(one).get("copies", [])), PATIENCE_S, 3)
    except Failed as e:
        raise Failed("%s: %s" % (e, volume(one))) from e


def write_pages(one):
    """InnoDB writes its pages all the time, while transactions change them."""
    client = "kith exec bank -- mariadb --no-defaults --socket=/tmp/mariadb --batch --skip-column-names -e '%s'"
    one.do(client % "set global innodb_max_dirty_pages_pct_lwm = 0.001, innodb_max_dirty_pages_pct = 0.001, innodb_io_capacity = 2000")
    one.do(client % LOAD, PATIENCE_S)
    pages = int(one.do(client % 'show global status like "Innodb_pages_written"').split()[1])
    flags = one.do("for fd in /proc/$(pgrep -x mariadbd)/fd/*; do case $(readlink $fd) in */accounts.ibd) "
                   "grep flags ${fd%/fd/*}/fdinfo/${fd##*/};; esac; done").split()[1]
    expect("the table is open with O_DIRECT", bool(int(flags, 8) & 0o40000), True)
    expect("%d pages are more than the table has" % pages, pages > 500, True)
    print("   %d pages written" % pages)


def check_pools(one):
    """The devices' counters also have the errors that a pass met in blocks that are gone by now."""
    await_pass(one)
    for pool in POOLS:
        expect("the file system of " + pool, one.do("findmnt --noheadings --output FSTYPE " + pool), "btrfs")
        expect_in("the scrub of " + pool, "no errors found", one.do("btrfs scrub start -B " + pool, PATIENCE_S))
        one.do("btrfs device stats --check " + pool)
    expect("the kernel's errors", one.run("dmesg | grep -E 'BTRFS (warning|error|critical)'")[1], "")


def mariadb_with_a_copy(one):
    """Kith has the modules loaded, and MariaDB with O_DIRECT leaves right checksums in both pools"""
    # systemd has loaded loop, which not every host does. Unloading it deletes the static device node that every host has.
    one.do("modprobe --remove btrfs loop && systemd-tmpfiles --create --boot --prefix=/dev")
    one.do("systemctl enable --now /packages/bank/bank-reports.service")
    one.do("kith token new --seed 10.0.0.1 --expires 1h --out /packages/bank/token")
    one.do("sed -e '/^ExecStart=/c ExecStart=/usr/sbin/kithd --data /var/lib/standby --name standby --bind 10.0.0.3 "
           "--token /packages/bank/token' -e '/^Type=/a ExecStartPre=/bin/ip addr replace 10.0.0.3/24 dev card' "
           "-e '/^After=/a Before=kithd.service' /lib/systemd/system/kithd.service >/etc/systemd/system/standby.service "
           "&& systemctl enable --now standby")
    one.do("kith volume create bank --host one && kith apply /packages/bank/bank.yaml")
    await_writer(one, 1)
    await_pass(one)
    write_pages(one)
    check_pools(one)
    print("   Linux " + one.do("uname -r"))


def rebooted_with_a_pool(one):
    """After a reboot both pools are mounted again, and MariaDB has every commit and right sums"""
    one.reboot()
    await_writer(one, 2)
    check_pools(one)
    expect("units that failed at the shutdown", one.run("journalctl -b -1 -o cat | grep -E 'Failed unmounting|kithd.*timed out'")[1], "")


def moved_to_the_standby(one):
    """MariaDB has right sums on the standby's copy, and the pools go with the volume"""
    one.do("kith volume move bank standby --wait --timeout %ds" % PATIENCE_S, 2 * PATIENCE_S)
    await_writer(one, 3)
    expect("the host", volume(one)["host"], "standby")
    check_pools(one)
    one.do("kith rm bank")
    wait("the volume's removal", lambda: one.run("kith volume rm bank")[0] == 0, PATIENCE_S, 3)
    wait("the pools to go", lambda: one.do("losetup --list; findmnt --types btrfs; true") == "", PATIENCE_S, 3)
    one.do("kith -a /var/lib/standby/kithd.sock leave && systemctl disable --now standby bank-reports", PATIENCE_S)


STEPS = [mariadb_with_a_copy, rebooted_with_a_pool, moved_to_the_standby]
