"""The README's path: from bare machines that a VPN joins to PostgreSQL behind HTTPS."""
import shop
from cluster import expect, expect_in
from lab import each, until

VPN = "10.98.0"
# Handshakes that cross have the same effect, but only by chance.
LOSE_HANDSHAKES = b"""table ip lossy {
    chain input { type filter hook input priority 0; udp dport 51820 numgen inc mod 1000000000 < 4 drop; }
}
"""
CORE_HANDLER = '#!/bin/sh\necho "core dump of $1, signal $2" >/dev/kmsg\n'


def vpn_address(machine):
    return "%s.%d" % (VPN, machine.number)


def report_crashes(machine):
    """The kernel calls the handler for every crash, in containers too."""
    machine.write("/usr/local/sbin/log-core", CORE_HANDLER)
    machine.write("/etc/sysctl.d/core.conf", "kernel.core_pattern = |/usr/local/sbin/log-core %E %s\nfs.suid_dumpable = 2\n")
    machine.do("chmod +x /usr/local/sbin/log-core && sysctl -p /etc/sysctl.d/core.conf && ! sh -c 'kill -ABRT $$'")
    until("a crash to reach the journal", lambda: "core dump of !usr!bin!dash" in machine.do("journalctl -k -n 20"))


def booted(lab):
    """Two machines boot Debian 12 and one Debian 13, with AppArmor, and wg-quick joins them"""
    def boot(machine):
        machine.create_disk(lab.images[machine.number - 1])
        machine.boot()
        expect("the release", machine.do(". /etc/os-release; echo $VERSION_CODENAME"), machine.suite)
        expect("AppArmor", machine.do("aa-enabled"), "Yes")
        report_crashes(machine)
        return machine.do("key=$(wg genkey); echo $key; echo $key | wg pubkey").split()

    def join(machine):
        config = "[Interface]\nAddress = %s/24\nListenPort = 51820\nPrivateKey = %s\n" % (vpn_address(machine), keys[machine][0])
        for peer in lab.others(machine):
            config += "[Peer]\nPublicKey = %s\nEndpoint = %s:51820\nAllowedIPs = %s\n" % (keys[peer][1], peer.address, vpn_address(peer))
        machine.write("/etc/wireguard/wg0.conf", config)
        machine.do("systemctl enable --now wg-quick@wg0 && sync")

    lab.reset()
    keys = dict(zip(lab.machines, each(boot, lab.machines)))
    each(join, lab.machines)


def joined(lab):
    """`kith setup` installs the package on all three, and joins them over the VPN, whose first handshakes fail"""
    lab.a.do("nft -f -", data=LOSE_HANDSHAKES)
    lab.kith("setup", "--package", lab.package, "--bind", VPN + ".0/24", *("root@" + machine.name for machine in lab.machines))
    lab.a.do("nft delete table ip lossy")
    lab.await_members()
    for member in lab.query("members"):
        expect_in("the address of " + member["name"], vpn_address(lab.named(member["name"])), member["addr"])


def deployed(lab):
    """Every host takes orders over HTTPS, and PostgreSQL gets a standby copy"""
    lab.ca.resolve(shop.NAME, *(machine.address for machine in lab.machines))
    (lab.home / "ca.pem").write_text(lab.ca.root)
    lab.kith("backups", "init")
    shop.push_image(lab, "web")
    shop.push_image(lab, "db")
    lab.deploy("shop", shop.COMPOSE)
    lab.catch_up_clocks()  # or the certificate would not be valid yet
    lab.kith(*lab.ca.enable_words())
    shop.await_healthy(lab)
