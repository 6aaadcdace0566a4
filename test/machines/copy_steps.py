"""MariaDB with a standby copy on Debian 12's kernel, where btrfs and loop are modules. Each step follows the previous one."""
import json
import pathlib

from cluster import ROOT, Failed, expect, expect_in
from copy_lab import host_image
from lab import each, until
from machine import SLOWDOWN
from shop import await_copy

POOL = "/var/lib/kith/data/_pool"
REPORTS = "/var/lib/bank/reports"

LOAD = """delimiter //
begin not atomic
    declare stop datetime default sysdate() + interval %d second;
    while sysdate() < stop do
        set @id = floor(rand() * 2000);
        update bank.accounts set padding = repeat(md5(rand()), 62) where id = @id;
    end while;
end//""" % (60 // SLOWDOWN)
LISTENER = """import os, socket
reports = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
reports.bind("/run/bank/socket")
os.chmod("/run/bank/socket", 0o666)
with open("%s", "ab", buffering=0) as log:
    while True:
        log.write(b"\\n" + reports.recv(200) + b" .")
""" % REPORTS
LISTENER_UNIT = """[Unit]
Before=kithd.service
[Service]
ExecStart=/opt/databases/usr/bin/python3 -S /srv/bank/listener.py
Environment=LD_LIBRARY_PATH=/opt/databases/usr/lib/x86_64-linux-gnu
ExecStartPost=/bin/sh -c 'until test -S /run/bank/socket; do sleep 1; done'
RuntimeDirectory=bank
StateDirectory=bank
[Install]
WantedBy=multi-user.target
"""
BANK = {"service": "bank", "data": {"copies": 1, "every": "5s", "failover": "manual"}, "stop": {"grace": "100s"},
        "run": {"image": "bank:1", "exec": ["python3", "-S", "/bank/bank_database.py", "mariadb", "/data", "/reports/socket"]},
        "mounts": [{"volume": "bank", "at": "/data"}, {"host": "/opt/databases/usr", "at": "/usr", "read_only": True},
                   {"host": "/srv/bank", "at": "/bank", "read_only": True}, {"host": "/run/bank", "at": "/reports", "read_only": True}]}


def prepare(machine):
    # systemd has loaded loop, which not every host does. Unloading it deletes the static device node that every host has.
    machine.do("modprobe --remove btrfs loop && systemd-tmpfiles --create --boot --prefix=/dev")
    machine.write("/srv/bank/bank_database.py", pathlib.Path(ROOT, "test/cluster/data/bank_database.py").read_text())
    machine.write("/srv/bank/listener.py", LISTENER)
    machine.write("/etc/systemd/system/bank-reports.service", LISTENER_UNIT)
    machine.do("systemctl enable --now bank-reports")


def writers(lab):
    """Each process of the bank so far: whether its sums were right, the commits that it found, and its last commit."""
    found = {}
    for machine in (lab.a, lab.b):  # the order in which they run it
        for line in machine.do("cat " + REPORTS).splitlines():
            if line.endswith(" ."):  # the last line may be incomplete
                process, what, n = line.split()[:3]
                writer = found.setdefault(process, {"sound": what == "start", "found": int(n), "last": 0})
                writer["last"] = int(n)
    return list(found.values())


def await_writer(lab, number):
    """Waits until so many have started and the last one has committed. It must have every commit of the one before."""
    def committing():
        found = writers(lab)
        return len(found) >= number and found[-1]["last"] > found[-1]["found"] and found

    found = until("writer %d" % number, committing)
    expect("whether the sums were right at each start", [writer["sound"] for writer in found], [True] * number)
    if number > 1 and found[-1]["found"] < found[-2]["last"]:
        raise Failed("commit %d was acknowledged, and the database has %d" % (found[-2]["last"], found[-1]["found"]))


def write_pages(host):
    """InnoDB writes its pages all the time, while transactions change them."""
    client = "kith exec bank -- mariadb --no-defaults --socket=/tmp/mariadb --batch --skip-column-names -e '%s'"
    host.do(client % "set global innodb_max_dirty_pages_pct_lwm = 0.001, innodb_max_dirty_pages_pct = 0.001, innodb_io_capacity = 2000")
    host.do(client % LOAD)
    pages = int(host.do(client % 'show global status like "Innodb_pages_written"').split()[1])
    flags = host.do("for fd in /proc/$(pgrep -x mariadbd)/fd/*; do case $(readlink $fd) in */accounts.ibd) "
                    "grep flags ${fd%/fd/*}/fdinfo/${fd##*/};; esac; done").split()[1]
    expect("the table is open with O_DIRECT", bool(int(flags, 8) & 0o40000), True)
    expect("%d pages are more than the table has" % pages, pages > 500, True)
    print("   %d pages written" % pages)


def check_pools(lab):
    """The devices' counters also have the errors that a pass met in blocks that are gone by now."""
    await_copy(lab, "bank")
    for machine in lab.running():
        expect("the file system of the pool", machine.do("findmnt --noheadings --output FSTYPE " + POOL), "btrfs")
        expect_in("the scrub on " + machine.name, "no errors found", machine.do("btrfs scrub start -B " + POOL))
        machine.do("btrfs device stats --check " + POOL)
        expect("the kernel's errors", machine.run("dmesg | grep -E 'BTRFS (warning|error|critical)'")[1], "")


def mariadb_with_a_copy(lab):
    """Kith has the modules loaded, and MariaDB with O_DIRECT leaves right checksums in the pools of two hosts"""
    lab.kith("leave", via=lab.c)
    lab.c.power_off()
    lab.kith("forget", "c", via=lab.a)
    each(prepare, lab.running())
    lab.kith("push", host_image(str(lab.directory / "bank-image")), "--as", "bank:1", via=lab.a)
    lab.kith("volume", "create", "bank", "--host", "a", via=lab.a)
    lab.kith("apply", lab.write("bank.yaml", json.dumps(BANK)), via=lab.a)
    await_writer(lab, 1)
    await_copy(lab, "bank")
    write_pages(lab.a)
    check_pools(lab)
    print("   Linux " + lab.a.do("uname -r"))


def rebooted_with_a_pool(lab):
    """After a reboot both pools are mounted again, and MariaDB has every commit and right sums"""
    lab.a.shut_down()
    lab.b.shut_down()
    each(lambda machine: machine.boot(), [lab.a, lab.b])
    await_writer(lab, 2)
    check_pools(lab)
    for machine in lab.running():
        expect("failures at the shutdown", machine.run("journalctl -b -1 -o cat | grep -E 'Failed unmounting|kithd.*timed out'")[1], "")


def moved_to_the_standby(lab):
    """MariaDB has right sums on the standby's copy, and the pools go with the volume"""
    lab.kith("volume", "move", "bank", "b", "--wait", via=lab.a)
    await_writer(lab, 3)
    expect("the host", lab.volume("bank")["host"], "b")
    check_pools(lab)
    lab.kith("rm", "bank", via=lab.a)
    until("the volume's removal", lambda: lab.a.run("kith volume rm bank")[0] == 0)
    for machine in lab.running():
        until("the pool to go", lambda m=machine: m.do("losetup --list; findmnt --types btrfs; true") == "")


STEPS = [mariadb_with_a_copy, rebooted_with_a_pool, moved_to_the_standby]
