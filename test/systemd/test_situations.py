#!/usr/bin/python3
"""`kith setup` and `kith deploy` on the networks and systems that people have, with no file of Kith edited by hand.

    [KITH_SITUATIONS="nat firewalls"] test_situations.py PACKAGE

In each, a stack works over HTTPS, or setup stops with commands that make it work. A situation has hosts of its own."""
import contextlib
import functools
import json
import os
import re
import shutil
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support/labs"))
import images  # noqa: E402
from cluster import Failed, expect, expect_in, expect_not_in, finish, story, wait  # noqa: E402
from debian_hosts import run  # noqa: E402
from drivers.pebble import program  # noqa: E402
from networked import inside  # noqa: E402
from routed_hosts import GATEWAY, RoutedHosts, public  # noqa: E402
from test_remote_setup import refused, variant  # noqa: E402

ALL = ["root@a", "root@b", "root@c"]
PUBLIC = [public(n) for n in (1, 2, 3)]
ENABLE_UFW = "ufw allow 22/tcp && ufw logging off && ufw --force enable"
PAGE = "x" * 300000
FETCH = "#!/bin/sh\necho Content-Type: text/plain\necho\nexec busybox timeout 5 wget -q -O - http://db/page\n"
COMPOSE = """name: shop
services:
  web:
    image: %(image)s
    ports: ["8080:80"]
    deploy: {placement: {constraints: [node.hostname == a]}}
    x-kith: {ingress: {host: shop.example, certificate: shop-tls}}
  db:
    image: %(image)s
    deploy: {placement: {constraints: [node.hostname == c]}}
"""
CONTAINERD = """Package: containerd.io
Version: 1.7
Architecture: all
Maintainer: Kith <kith@localhost>
Provides: containerd, runc
Conflicts: containerd, runc
Replaces: containerd, runc
Description: has the relations of Docker's package
"""


def succeed(lab, *words):
    """Returns the messages."""
    done = lab.try_kith(*words, cwd=lab.directory)
    if done.returncode:
        raise Failed("kith %s: %s" % (" ".join(words), done.stdout + done.stderr))
    return done.stdout + done.stderr


def setup(lab, *words):
    return succeed(lab, "setup", "--package", lab.package, *words)


def members(lab):
    return sorted(json.loads(lab.kith("members", "-o", "json")), key=lambda member: member["name"])


def expect_addresses(lab, wanted):
    wait("the addresses %s" % wanted, lambda: [m["addr"].rpartition(":")[0].strip("[]") for m in members(lab)] == wanted, 30, 1)


def write_image(lab):
    images.write_image(str(lab.directory / "layout"), "probe", [images.layer({"site/page": PAGE, "site/cgi-bin/fetch": FETCH})],
                       {"Env": ["PATH=/bin"], "StopSignal": "SIGKILL",
                        "Cmd": ["sh", "-c", "chmod +x /site/cgi-bin/fetch; exec httpd -f -h /site"]})


def deploy(lab, image=None):
    run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "90", "-subj",
        "/CN=shop.example", "-addext", "subjectAltName=DNS:shop.example", "-keyout", "tls.key", "-out", "tls.crt", cwd=lab.directory)
    done = lab.run("sh", "-c", 'cat tls.crt tls.key | "$0"/kith secret set shop-tls', lab.build, cwd=lab.directory)
    expect(done.stderr, done.returncode, 0)
    if not image:
        write_image(lab)
        succeed(lab, "push", "oci:./layout:probe", "--as", "probe:1")
    (lab.directory / "compose.yaml").write_text(COMPOSE % {"image": image or "probe:1"})
    said = succeed(lab, "deploy")
    await_stack(lab)
    return said


def await_stack(lab):
    """Through every host, by HTTPS and by the published port, web returns a large page that it fetches from db."""
    for host in lab.hosts:
        address = "[%s]" % host.address if ":" in host.address else host.address
        for site in ("https://shop.example", "http://shop.example:8080"):
            curl = ["curl", "-s", "-m", "8", "--noproxy", "*", "--cacert", str(lab.directory / "tls.crt"), "--connect-to",
                    "::%s:" % address, site + "/cgi-bin/fetch"]
            wait("%s through %s" % (site, host.name), lambda argv=curl: lab.run(*argv).stdout == PAGE, 90, 1)


def open_ports(lab, host):
    """The daemon's ports to which the laptop can connect."""
    return [port for port in range(5484, 5489)
            if not lab.run("timeout", "5", "bash", "-c", f": </dev/tcp/{host.address}/{port}").returncode]


def doctor(host, check):
    found = json.loads(host.run("kith doctor -o json").stdout)["checks"]
    return "\n".join("%s: %s" % (one["result"], one["text"]) for one in found if one["check"] == check)


def start_unit(host, unit):
    host.do("systemctl unmask %s && systemctl start %s" % (unit, unit))


def systems(lab):
    """Another distribution, containerd.io, systemd-resolved and networkd, one machine-id and hostname, and nginx on port 80"""
    a, b, c = lab.hosts
    a.do("rm /etc/os-release; printf 'ID=ubuntu\\nVERSION_ID=24.04\\n' >/etc/os-release")
    a.do("mkdir -p /p/DEBIAN /p/usr/bin && cat >/p/DEBIAN/control && cp /usr/sbin/runc /p/usr/bin && "
         "dpkg-deb -Znone -b /p /p.deb && dpkg -i /p.deb", CONTAINERD)
    for host in lab.hosts:
        host.do("cat >/etc/machine-id; ln -sf /run/systemd/resolve/stub-resolv.conf /etc/resolv.conf", "0123456789abcdef" * 2 + "\n")
        start_unit(host, "systemd-resolved systemd-networkd")
        host.do("systemctl restart systemd-journald")
    start_unit(b, "nginx")
    refused(lab, ["root@a"], "libc6", "do not fit", package=variant(lab, "newer", r"libc6 \(.*?\)", "libc6 (>= 99)"))
    c.do("hostname b")
    c.do(re.search("hostnamectl .*", refused(lab, ALL, "both have the hostname b"))[0].replace("NAME", "c") + " && hostname c")
    expect_in("setup", "root@b: warning: another program uses port 80", setup(lab, *ALL))
    expect("the owner of runc", a.do("dpkg -S /usr/bin/runc"), "containerd.io: /usr/bin/runc")
    expect_in("programs", "ok: ", doctor(a, "programs"))
    conflict = "host b cannot listen on 0.0.0.0:80: another program"
    expect_in("deploy", conflict, deploy(lab))
    expect_in("status", conflict, lab.try_kith("status").stdout)
    expect_in("doctor", conflict, doctor(b, "ingress"))
    expect_in("doctor elsewhere", "ok: ", doctor(a, "ingress"))
    wait("b to have tried the port", lambda: "stop it" in lab.kith("ingress"), 30, 1)
    for host in lab.hosts:
        host.do("systemctl restart systemd-networkd")
    await_stack(lab)
    b.do("systemctl stop nginx")
    wait("kithd to see the free port", lambda: "may be restarting" in lab.kith("ingress"), 30, 1)
    b.do("systemctl start nginx")


def changes(lab):
    """Public /32 addresses; then one changes, one comes late, all change, and one is repaired on the host itself"""
    a, b, c = lab.hosts
    expect("notes", setup(lab, *ALL).count("is a public address"), 3)
    expect("public ports", open_ports(lab, a), [5484, 5485, 5488])
    deploy(lab)
    lab.set_address(3, public(33))
    lab.dial(c, public(33))
    wait("the tunnel to stand in for the address", lambda: "address-lost" in lab.kith("alerts", "-o", "json"), 120, 1)
    expect_in("the repair", "root@c: reconfigured", setup(lab, *ALL))
    expect_addresses(lab, PUBLIC[:2] + [public(33)])
    await_stack(lab)
    b.do("ip -4 addr flush dev e2; systemctl restart --no-block kithd")
    wait("kithd to wait", lambda: "waiting for the address" in b.do("journalctl -u kithd"), 60, 0.5)
    lab.set_address(2, b.address)
    wait("kithd to start", lambda: b.do("systemctl is-active kithd"), 60, 0.5)
    for host in lab.hosts:
        lab.set_address(host.number, public(40 + host.number))
        lab.dial(host, public(40 + host.number))
    b.do("systemctl restart --no-block kithd")
    expect("repairs", setup(lab, *ALL).count("reconfigured"), 3)
    await_stack(lab)
    lab.put_behind_nat(c, "10.0.0.3", public(53))
    c.do("kith setup --advertise " + c.address)
    expect_addresses(lab, [host.address for host in lab.hosts])
    await_stack(lab)


def firewalls(lab):
    """ufw and firewalld, opened by the printed commands and by --open-firewall; the rules survive a reload"""
    a, b, c = lab.hosts
    a.do(ENABLE_UFW)
    for host in (b, c):
        start_unit(host, "firewalld")
    b.do("firewall-cmd --permanent --remove-service=ssh")  # a reload would now close ssh
    said = refused(lab, ALL, "root@a: ufw lacks", "root@b: firewalld lacks", "--open-firewall")
    for host in (a, c):
        expect_in("doctor", "lacks rules", doctor(host, "firewall"))
        host.do("set -e\n" + re.search(r"root@%s: \w+ lacks.*\n((?:    .*\n)+)" % host.name, said)[1])
        expect_in("doctor", "has the rules", doctor(host, "firewall"))
    a.do("ufw delete allow 443/tcp")
    expect("hosts that ran commands", set(re.findall(r"root@(.): ran", setup(lab, "--open-firewall", *ALL))), {"a", "b"})
    expect("a new ssh connection", lab.run("ssh", "root@b", "true").returncode, 0)
    deploy(lab)
    a.do("ufw reload")
    c.do("firewall-cmd --reload")
    await_stack(lab)
    expect_not_in("a repeated setup", "warning", setup(lab, *ALL))


def private(lab):
    """Private /32 addresses on the link of a VPN with MTU 1280 are preferred, and a later --bind moves the cluster"""
    lab.add_private_link("vpn0", "100.64.0", 1280)
    for host in lab.hosts:  # looks like a shared subnet, but leads nowhere
        host.do("ip addr add 10.19.0.%d/16 dev e%d" % (host.number, host.number) + "; ip route replace prohibit 10.19.0.0/16")
    expect_not_in("notes", "public", setup(lab, *ALL))
    expect_addresses(lab, ["100.64.0.%d" % n for n in (1, 2, 3)])
    expect("public ports", open_ports(lab, lab.hosts[0]), [])
    deploy(lab)
    expect("notes", setup(lab, "--bind", "203.0.113.0/24", *ALL).count("is a public address"), 3)
    expect_addresses(lab, PUBLIC)
    lab.on_router("ip link set sw0 down")
    await_stack(lab)


def narrow(lab):
    """Hosts 80 ms apart, on a path with MTU 1400 that silently drops larger packets and fragments of UDP"""
    lab.network.nft("table ip narrow { chain c { type filter hook forward priority 0; ip protocol udp ip length > 1400 drop; "
                    "ip frag-off & 0x3fff != 0 drop; }; }")
    with lab.far_apart(0.080):
        setup(lab, *ALL)
        deploy(lab)


def nat(lab):
    """1:1 NAT in three providers, in a cluster that began with one host; then an outer address changes"""
    a, _, c = lab.hosts
    for host in lab.hosts:
        lab.put_behind_nat(host, "10.0.0.%d" % host.number, host.address)
    expect_in("the note", "which a NAT forwards to 10.0.0.1, is a public address", setup(lab, "root@a"))
    setup(lab, *re.search("kith setup (--advertise .*)", refused(lab, ALL, "root@b cannot join"))[1].split())
    setup(lab, *ALL)
    expect_addresses(lab, PUBLIC)
    expect("public ports", open_ports(lab, a), [5484, 5485, 5488])
    deploy(lab)
    lab.network.nft("add rule ip lab passing ct original ip daddr %s drop; add rule ip lab passing ct reply ip daddr %s drop"
                    % (c.address, c.address))
    lab.put_behind_nat(c, "10.0.0.3", public(33))
    expect_in("the repair", "root@c: reconfigured", setup(lab, *ALL))
    expect_addresses(lab, PUBLIC[:2] + [public(33)])
    await_stack(lab)


def home(lab):
    """Two hosts behind different home routers are refused by name. One joins, even if it is named first and firewalls are on"""
    a, b, c = lab.hosts
    lab.put_behind_nat(a, "10.0.0.1", a.address)
    lab.put_behind_nat(b, "192.168.1.2", b.address, home=True)
    lab.put_behind_nat(c, "192.168.2.3", c.address, home=True)
    expect("pairs", refused(lab, ALL, "no path in either direction between root@b .* and root@c").count("no path"), 1)
    lab.put_behind_nat(b, "10.0.0.2", b.address)
    start_unit(b, "firewalld")
    for host in (a, c):
        host.do(ENABLE_UFW)
    expect_in("the note", "root@c accepts no connections", setup(lab, "--open-firewall", *reversed(ALL)))
    for host in (a, b):
        expect_not_in("doctor, right after the setup", "failed", doctor(host, "peers"))
    deploy(lab)
    expect_in("exec from a cloud host", "page", a.do("kith exec shop-db -- ls /site"))
    expect("a repeated setup", setup(lab, *ALL).count("unchanged"), 3)
    wait("a clean status", lambda: lab.kith("status"), 60, 1)
    expect_not_in("doctor", "failed", doctor(a, "peers"))


def use_ipv6_for_ssh(lab):
    lab.add_ipv6()
    for host in lab.hosts:
        lab.dial(host, "2001:db8:%d::1" % host.number)


def dual_stack(lab):
    """With ssh over IPv6 the cluster still uses IPv4, and the stack responds on both"""
    use_ipv6_for_ssh(lab)
    setup(lab, *ALL)
    expect_addresses(lab, PUBLIC)
    deploy(lab)
    lab.hosts[1].do(ENABLE_UFW)
    expect_in("the advice for a port on IPv6", "ufw allow 8080/tcp", lab.hosts[1].run("kith doctor -o json").stdout)
    setup(lab, "--open-firewall", *ALL)
    await_stack(lab)
    for host in lab.hosts:
        lab.dial(host, public(host.number))
    expect("with ssh over IPv4", setup(lab, *ALL).count("unchanged"), 3)
    await_stack(lab)


def ipv6_only(lab):
    """Hosts without IPv4"""
    use_ipv6_for_ssh(lab)
    for host in lab.hosts:
        host.do("ip -4 addr flush dev e%d" % host.number)
    setup(lab, *ALL)
    expect_addresses(lab, [host.address for host in lab.hosts])
    deploy(lab)


def clone(lab):
    """A clone of a member is not taken for that member at a new address"""
    _, b, c = lab.hosts
    setup(lab, "root@a", "root@b")
    original = members(lab)[1]["id"]
    shutil.copy(lab.package, c.path("/kith.deb"))
    c.do("apt-get update && apt-get install -y --no-install-recommends /kith.deb")
    b.do("systemctl stop kithd && tar -cSf /disk.tar /etc/kith /var/lib/kith && systemctl start kithd")
    shutil.copy(b.path("/disk.tar"), c.path("/disk.tar"))
    c.do("tar -C / -xf /disk.tar && systemctl start --no-block kithd")
    c.do(re.search("`(.*)`", refused(lab, ["root@c"], "root@c looks like a clone of root@b"))[1], "y\n")
    setup(lab, "root@c")
    expect("the original", members(lab)[1]["id"], original)
    deploy(lab)


def proxy(lab):
    """apt's mirror and the registry are reachable only through an HTTP proxy with a password"""
    tinyproxy, config = program("tinyproxy-bin", "tinyproxy"), lab.directory / "proxy.conf"
    config.write_text("Port 3128\nTimeout 600\nMaxClients 100\nBasicAuth kith secret\n")
    images.registry_program()
    write_image(lab)
    lab.network.nft("table ip closed { chain c { type filter hook input priority 0; iif != lo tcp dport != 3128 reject; }; }")
    for host in lab.hosts:
        host.do("cat >/etc/apt/sources.list", "deb [trusted=yes] http://%s:8000 ./\n" % GATEWAY)
        host.do("cat >/etc/containers/registries.conf", '[[registry]]\nlocation = "%s:5000"\ninsecure = true\n' % GATEWAY)
    with contextlib.ExitStack() as exits:
        with inside("/run/netns/" + lab.network.switch):
            for argv in ([tinyproxy, "-d", "-c", config], ["busybox", "httpd", "-f", "-p", "8000", "-h", host.path("/srv/packages")]):
                exits.callback(exits.enter_context(subprocess.Popen(argv, stdout=subprocess.DEVNULL)).kill)
            registry = images.Registry(str(lab.directory), GATEWAY + ":5000")
            exits.callback(registry.stop)
            registry.push(str(lab.directory / "layout"), "probe", "probe:1")
        flags = ["--proxy", "http://kith:secret@%s:3128" % GATEWAY]
        expect_not_in("the messages", "secret", setup(lab, *flags, *ALL))
        expect("the file's mode", host.do("stat -c %a /etc/kith/kithd.yaml"), "600")
        expect_in("a change", "reconfigured", setup(lab, *flags, "--no-proxy", "corp.example", "root@a"))
        expect("no change", setup(lab, *flags, *ALL).count("unchanged"), 3)
        deploy(lab, GATEWAY + ":5000/probe:1")


SITUATIONS = [systems, changes, firewalls, private, narrow, nat, home, dual_stack, ipv6_only, clone, proxy]


def on_new_hosts(situation):
    @functools.wraps(situation)
    def step():
        with RoutedHosts(os.path.abspath(sys.argv[1])) as lab:
            try:
                situation(lab)
            except Failed:
                for host in lab.hosts:
                    print(host.run("kith status; journalctl --no-pager -n 12 -u kithd").stdout)
                raise
    return step


def main():
    by_name = {situation.__name__: situation for situation in SITUATIONS}
    names = os.environ.get("KITH_SITUATIONS", "").split() or list(by_name)
    expect("unknown situations", set(names) - set(by_name), set())
    return story(*[on_new_hosts(by_name[name]) for name in names])


if __name__ == "__main__":
    finish(main)
