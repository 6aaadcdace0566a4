"""The database's machine reboots, loses power or is paused, and its data are restored. The ledger judges what is lost."""
import tempfile
import time

import machine_images
import shop
from cluster import expect, expect_in, expect_not_in
from debian_hosts import run
from lab import until
from ledger import Ledger, connect, stored_rows

# $1: an exported volume, $2: a root with PostgreSQL, $3: its programs. The working directory becomes an overlay of that root.
READ_EXPORT = """mkdir -p upper/data work root
tar -C upper/data -xf "$1"
rm -f upper/data/postmaster.pid
chown -R 999 upper/data && chmod 700 upper/data
mount -t overlay export -o "lowerdir=$2,upperdir=upper,workdir=work" root
echo postgres:x:999:999::/:/bin/sh >root/etc/passwd
echo "copy ledger to '/data/rows'" |
    chroot --userspec=999:999 root "$3/postgres" --single -D /data -c dynamic_shared_memory_type=mmap postgres >&2
cat root/data/rows
"""


def retained_rows(lab, reason):
    """The rows that a PostgreSQL outside the machines finds in the retained data."""
    retained = until("retained data", lambda: [entry for entry in lab.query("volume", "retained") if entry["reason"] == reason])
    with tempfile.TemporaryDirectory(dir=lab.directory) as work:
        lab.kith("volume", "export", retained[0]["id"], "--out", work + "/rows.tar", via=lab.named(retained[0]["host"]))
        rows = run("unshare", "--mount", "--ipc", "sh", "-ec", READ_EXPORT, "sh", "rows.tar", machine_images.databases(), shop.PROGRAMS,
                   cwd=work)
    return set(map(int, rows.split()))


def check_failover(lab, interrupt, recover):
    """Only commits after the last pass may be lost, and the former host must retain them."""
    home, ledger = shop.database_host(lab), Ledger(lab)
    copied = ledger.rows()
    shop.await_copy(lab)
    ledger.await_commits(lab.machines)
    interrupt(home)
    interrupted = time.time_ns()
    ledger.await_commits(lab.others(home))
    recover(home)
    until("one database, on another machine", lambda: shop.database_host(lab) is not home)
    lost = ledger.finish()
    expect("lost commits that the standby had", lost & copied, set())
    expect("lost commits of the new database",
           [row for row, machine in ledger.acknowledged if row in lost and row > interrupted and machine is not home], [])
    shop.await_healthy(lab)
    if lost:
        expect("lost commits that are not retained", lost - retained_rows(lab, "failover"), set())


def reboot(lab):
    """A reboot behind wg-quick moves the database before the VPN stops, and loses no commit"""
    home, ledger = shop.database_host(lab), Ledger(lab)
    shop.await_copy(lab)
    began = home.do("date +%s")
    home.shut_down()
    ledger.expect_no_loss()
    shop.await_orders(lab)
    for other in lab.running():
        expect("the state of %s for %s" % (home.name, other.name),
               [host["state"] for host in lab.query("members", "--all", via=other) if host["name"] == home.name], ["left"])
    home.boot()
    journal = home.do("journalctl -b -1 -o cat --since @" + began)
    handover, _, rest = journal.partition("Stopped kithd.service")
    expect_in("the journal until kithd had stopped", "leaving the cluster", handover)
    expect_in("the journal after that", "Stopping wg-quick@wg0.service", rest)
    expect_not_in("the journal", "Failed unmounting", journal)
    shop.await_healthy(lab)


def power_cut(lab):
    """After a power cut a standby takes over, and the machine returns with the commits that the standby lacked"""
    check_failover(lab, lambda home: home.power_off(), lambda home: home.boot())


def long_pause(lab):
    """A machine that was paused beyond its lease gives way to the standby, and retains the commits that the standby lacks"""
    def resume(home):
        home.control("cont")
        home.set_clock()

    check_failover(lab, lambda home: home.control("stop"), resume)


def hung_daemon(lab):
    """systemd restarts a daemon that hangs, also while its disk stalls, and the database keeps its process and its commits"""
    def read_pid():
        return home.do("systemctl show -P MainPID kithd")

    home, ledger = shop.database_host(lab), Ledger(lab)
    database = shop.database_pid(home)
    lab.intended += ["kithd.service: Main process exited.*(KILL|ABRT)", "core dump of .*kithd, signal 6"]
    for stall in ("true", "fsfreeze --freeze / && sleep 30; fsfreeze --unfreeze /"):
        shop.await_copy(lab)
        pid = read_pid()
        home.do(f"kill -STOP {pid} && {stall}")
        until("another daemon", lambda: read_pid() not in ("0", pid))  # noqa: B023
        shop.await_healthy(lab)
        ledger.await_commits(lab.machines)
    ledger.expect_no_loss()
    expect("the database's process", shop.database_pid(home), database)


def starved_standby(lab):
    """A machine that is short of CPU gets a whole new copy without starting over"""
    def received():
        return int(target.do("cat /sys/class/net/wg0/statistics/rx_bytes"))

    home, ledger = shop.database_host(lab), Ledger(lab)
    standbys = [copy["host"] for copy in lab.volume(shop.VOLUME)["copies"]]
    target = next(machine for machine in lab.others(home) if machine.name not in standbys)
    # Otherwise the image would count as traffic of the copy.
    shop.push_image(lab, "db", via=target)
    size, before = int(home.do("du -sb /proc/%s/root/data | cut -f1" % shop.database_pid(home))), received()
    target.do("systemd-run --unit=busy sh -c 'while :; do :; done'")
    lab.kith("volume", "move", shop.VOLUME, target.name, via=home)
    until("the move", lambda: lab.volume(shop.VOLUME)["host"] == target.name or received() - before > 2 * size)
    target.do("systemctl stop busy")
    traffic = received() - before
    print("   %d MiB received for a volume of %d MiB" % (traffic >> 20, size >> 20))
    expect("whether it took less than two copies", traffic < 2 * size, True)
    ledger.expect_no_loss()
    expect("the database's machine", shop.database_host(lab).name, target.name)


def restore(lab):
    """A backup that was made under load brings a dropped table back, with every earlier commit"""
    ledger = Ledger(lab)
    saved = ledger.rows()
    lab.kith("backups", "run", "shop-db")
    ledger.expect_no_loss()
    with connect(lab.a) as cursor:
        cursor.execute("drop table ledger")
    lab.kith("restore", "-p", "shop", "db")
    expect("commits before the backup that are missing", saved - until("the table", lambda: stored_rows(lab.a)), set())
    shop.await_healthy(lab)


STEPS = [reboot, power_cut, long_pause, hung_daemon, starved_standby, restore]
