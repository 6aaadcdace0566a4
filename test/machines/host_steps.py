"""What administrators and Debian do to a host while the shop runs on it."""
import json

import shop
from cluster import Failed, expect, expect_in, expect_not_in
from debian_hosts import run
from lab import OUTSIDE, until
from ledger import Ledger
from machine import TIMEOUT_S
from stack_steps import check_docker, install_docker

# It appends to its log until five seconds after its stop signal.
UPLOADS = "trap 'sleep 5; echo stopped >>/files/log; exit' TERM; echo started >>/files/log; while :; do sleep 1000 & wait; done"


def deploy_probes(lab, machines, **settings):
    """A container on each machine, in a service with the machine's name."""
    shop.push_image(lab, "web", "probes")
    lab.deploy("probes", json.dumps({"services": {
        m.name: {"image": "web:1", "pull_policy": "never", "deploy": {"placement": {"constraints": ["node.hostname == " + m.name]}},
                 **settings} for m in machines}}))


def in_probe(lab, machine, script):
    return lab.kith("exec", "-p", "probes", machine.name, "--", "sh", "-c", script, via=machine)


def containers(machine):
    """The processes of the shop's containers, without their children."""
    processes = dict(line.split() for line in machine.do("ps -C postgres,httpd -o pid=,ppid=").splitlines())
    return {pid for pid, parent in processes.items() if parent not in processes}


def is_firing(lab, rule):
    return any(alert["rule"] == rule for alert in lab.query("alerts"))


def apparmor(lab):
    """Both releases confine containers and `kith exec`, and deny a mount even with SYS_ADMIN"""
    home = shop.database_host(lab)
    expect_in("PostgreSQL's profile", "(enforce)", home.do("cat /proc/%s/attr/current" % shop.database_pid(home)))
    deploy_probes(lab, [lab.a, lab.c], cap_add=["SYS_ADMIN"])
    lab.intended.append('operation="mount".* name="/www/"')
    for machine in (lab.a, lab.c):
        for process in ("1", "self"):
            expect_in("the profile of " + process, "(enforce)", in_probe(lab, machine, "cat /proc/%s/attr/current" % process))
        in_probe(lab, machine, "! busybox mount -t tmpfs none /www")
        until("the denial in the journal", lambda m=machine: m.do("journalctl --quiet --grep 'apparmor=.DENIED.*/www/'"))


def external_names(lab):
    """Containers resolve external names through systemd-resolved, also after a restart of resolved, networkd and nftables"""
    def fetch_from(machine, name):
        lab.ca.dns("add-a", host=name, addresses=[OUTSIDE])
        response = until(name, lambda: in_probe(lab, machine, "busybox timeout 30 wget -qO- http://%s/cgi-bin/who" % name))
        expect("the response", response, "outside " + machine.address)

    deploy_probes(lab, [lab.a, lab.c])
    ledger = Ledger(lab)
    for machine in (lab.a, lab.c):
        expect_in("the host's resolver", "nameserver 127.0.0.53", machine.do("cat /etc/resolv.conf"))
        fetch_from(machine, "before-%s.example" % machine.name)
        machine.do("systemctl restart systemd-resolved systemd-networkd nftables")
        fetch_from(machine, "after-%s.example" % machine.name)
    ledger.expect_no_loss()
    shop.await_healthy(lab)


def late_disk(lab):
    """A `nofail` disk stays mounted until its container has stopped. If it is late at boot, the container waits for it"""
    machine, image = lab.a, lab.directory / "uploads.img"
    run("mkfs.ext4", "-qF", "-L", "uploads", image, "32M")
    machine.attach_disk(image)
    machine.do("echo 'LABEL=uploads /mnt/disk ext4 nofail,x-systemd.device-timeout=1h' >>/etc/fstab && systemctl daemon-reload && "
               "systemctl start mnt-disk.mount && mkdir /mnt/disk/files")
    deploy_probes(lab, [machine], volumes=["/mnt/disk/files:/files"], command=["sh", "-c", UPLOADS], stop_grace_period="5m")
    until("the container's first line", lambda: machine.do("cat /mnt/disk/files/log"))
    machine.reboot()
    expect_in("the journal after kithd had stopped", "Unmounting mnt-disk.mount",
              machine.do("journalctl -b -1 -o cat").rpartition("Stopped kithd.service")[2])
    until("kith status to name the path", lambda: "/mnt/disk/files" in lab.kith("status", via=machine, check=False))
    expect("files beneath the mount point", machine.do("ls -A /mnt/disk"), "")
    machine.attach_disk(image)
    until("the container on its disk", lambda: in_probe(lab, machine, "cat /files/log").split() == ["started", "stopped", "started"])


def disk_resize(lab):
    """Kith reports a disk that is nearly full, and notices when it is enlarged under the running database"""
    def fill_disk():
        """Repeated, because the pool returns its unused space to a disk that is running out."""
        spare_mib = int(home.do("df --output=avail -m / | tail -n 1")) - 300
        if spare_mib > 0:
            home.do("fallocate -l %dM $(mktemp /filler.XXXXXX)" % spare_mib)
        return is_firing(lab, "disk-full")

    home, ledger = shop.database_host(lab), Ledger(lab)
    pid = shop.database_pid(home)
    expect("an alert about a disk with room", is_firing(lab, "disk-full"), False)
    until("an alert about the disk", fill_disk)
    home.control("block_resize root 20G")
    until("the kernel to see the new size", lambda: int(home.do("blockdev --getsize64 /dev/vda")) == 20 << 30)
    home.do("resize2fs /dev/vda")
    until("the alert to end", lambda: not is_firing(lab, "disk-full"))
    until("room for 1 GiB in the volume", lambda: home.run("cd /proc/%s/root/data && fallocate -l 1G large; s=$?; rm large; exit $s"
                                                           % pid)[0] == 0)
    ledger.expect_no_loss()
    expect("PostgreSQL's process", shop.database_pid(home), pid)


def firewall(lab):
    """Enabling ufw closes a host's ingress and raises an alert. `kith setup --open-firewall` ends both"""
    expect("the alert without a firewall", is_firing(lab, "firewall-closed"), False)
    lab.c.do("ufw allow 22/tcp && ufw allow 51820/udp && ufw --force enable")
    try:
        shop.order(lab, lab.c, timeout_s=10)
    except Failed:
        pass
    else:
        raise Failed("ufw has not closed the ingress")
    until("the alert", lambda: is_firing(lab, "firewall-closed"))
    expect_in("the status", "firewall", lab.kith("status", via=lab.a, check=False))
    lab.kith("setup", "--package", lab.package, "--open-firewall", "root@c")
    until("the alert to end", lambda: not is_firing(lab, "firewall-closed"))
    shop.await_healthy(lab)


def docker_later(lab):
    """Docker is installed on a host that already runs containers, and both work"""
    ledger, before = Ledger(lab), containers(lab.a)
    install_docker(lab, lab.a)
    check_docker(lab)
    ledger.expect_no_loss()
    shop.await_healthy(lab)
    expect("the containers", containers(lab.a), {*before, lab.a.do("docker inspect --format '{{.State.Pid}}' neighbour")})


def apt_upgrade(lab):
    """apt replaces libraries, HAProxy and runc. After needrestart nothing uses the old files, and no container has restarted"""
    machine, ledger = lab.c, Ledger(lab)
    before = containers(machine)
    lab.use_repository(machine, "trixie")
    for packages in ("libssl3t64 libzmq5", "haproxy runc"):
        machine.apt("install --reinstall " + packages)
        until("kithd and HAProxy to use the new " + packages, lambda: machine.run(
            "for pid in $(pidof kithd haproxy); do grep '/usr/.*(deleted)' /proc/$pid/maps; done")[1] == "")
    ledger.expect_no_loss()
    shop.await_healthy(lab)
    expect("the containers", containers(machine), before)
    expect("Debian's own HAProxy", machine.run("systemctl is-active haproxy")[1], "inactive")


def release_upgrade(lab):
    """A host is upgraded from Debian 12 to 13 while its containers run, boots the new kernel, and takes the database"""
    machine = next(m for m in (lab.a, lab.b) if m is not shop.database_host(lab))
    ledger, before = Ledger(lab), containers(machine)
    lab.use_repository(machine, "trixie")
    expect_not_in("apt's output", "Removing kith ", machine.apt("full-upgrade", timeout_s=10 * TIMEOUT_S))
    expect("the release", machine.do(". /etc/os-release; echo $VERSION_CODENAME"), "trixie")
    shop.await_orders(lab)
    expect("the containers", containers(machine), before)
    machine.suite = "trixie"
    machine.reboot()
    versions = "uname -r; dpkg-query --show libc6 systemd haproxy runc nftables apparmor btrfs-progs kith"
    expect("the versions", machine.do(versions), lab.c.do(versions))
    lab.await_members()
    lab.kith("volume", "move", shop.VOLUME, machine.name, "--wait")
    ledger.expect_no_loss()
    expect("the database's machine", shop.database_host(lab).name, machine.name)
    shop.await_healthy(lab)


STEPS = [apparmor, external_names, disk_resize, firewall, docker_later, apt_upgrade, release_upgrade]
