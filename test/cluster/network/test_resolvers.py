#!/usr/bin/python3
"""Resolvers that hosts have between their programs and a peer's DNS: each finds all kinds of names, by UDP."""
import os
import shutil
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
from addresses import loopback_net  # noqa: E402
from cluster import Cluster, Failed, Skipped, expect, on, story, wait  # noqa: E402
from fetch import fetched  # noqa: E402
from foreign import NOBODY, Foreign, program, shown  # noqa: E402
from web import consul_of, get  # noqa: E402

NET = loopback_net()
DNS = 5487
PORT = 15353
UNBOUND, DNSMASQ, RESOLVED = (NET + ".%d" % n for n in (90, 91, 92))

UNBOUND_OWN = """    interface: %s
    port: %d
    access-control: 127.0.0.0/8 allow
    do-daemonize: no
    username: ""
    chroot: ""
    directory: "{folder}"
    pidfile: ""
    use-syslog: no
    module-config: "iterator"
    qname-minimisation: yes
    qname-minimisation-strict: yes
    local-data: "www.example.org. 60 A 198.51.100.7"
""" % (UNBOUND, PORT)

RESOLVED_OWN = """DNSStubListener=no
DNSStubListenerExtra=udp:%s:%d
LLMNR=no
MulticastDNS=no
""" % (RESOLVED, PORT)
RUN_RESOLVED = """set -e
mkdir -p /run/systemd /etc/systemd
mount -t tmpfs run /run/systemd
mkdir /run/systemd/resolve
chown {nobody} /run/systemd/resolve
mount --bind {folder} /etc/systemd
exec setpriv --reuid={nobody} --regid={nobody} --clear-groups --inh-caps=+setpcap --ambient-caps=+setpcap env {libraries} {binary}
"""

# Name, type, and what is found: of SRV records the ports.
NAMES = [
    ("web.service.kith", "A", ["192.0.2.1", "192.0.2.2"]),
    ("web.service.kith", "SRV", ["8001", "8002"]),
    ("v1.web.service.kith", "A", ["192.0.2.1"]),
    ("_web._tcp.service.kith", "SRV", ["8001", "8002"]),
    ("_web._v1.service.kith", "SRV", ["8001"]),
    ("h1.node.kith", "A", [NET + ".1"]),
    ("%s.addr.kith" % "c0000201", "A", ["192.0.2.1"]),
    ("sale.query.kith", "A", ["192.0.2.1"]),
    ("outside.service.kith", "SRV", ["443"]),
]


def asked(server, name, kind):
    """What is found by UDP alone."""
    done = subprocess.run(["dig", "@" + server, "-p", str(PORT), "+short", "+notcp", "+ignore", "+time=3", "+tries=2", name, kind],
                          capture_output=True, text=True, check=False, timeout=30)
    lines = [line for line in done.stdout.splitlines() if not line.startswith(";")]
    return sorted(line.split()[2] if kind == "SRV" and len(line.split()) == 4 else line for line in lines)


def finds_all(server, *more):
    """Twice: what is cached is as good."""
    names = NAMES + list(more)
    wait("%s answers" % server, lambda: asked(server, *NAMES[0][:2]) == NAMES[0][2], 30)
    for _ in range(2):
        expect("names", {n[:2]: asked(server, *n[:2]) for n in names}, {n[:2]: n[2] for n in names})
    expect("none", asked(server, "nobody.service.kith", "A"), [])


def folder_of(cluster, name, **files):
    """A folder of somebody without rights, with these files."""
    folder = os.path.join(cluster.folder, name + "-own")
    os.makedirs(folder)
    for file, text in files.items():
        with open(os.path.join(folder, file.replace("_", ".")), "w", encoding="utf-8") as f:
            f.write(text.replace("{folder}", folder).replace("127.0.0.1", cluster.peers[0].addr))
    if os.getuid() == 0:
        os.chown(folder, NOBODY, NOBODY)
    return folder


def unbound_minimises_names(cluster):
    """unbound with qname-minimisation-strict: each label between exists, and an address that is a name hides no SRV records."""
    text = shown("dns-resolvers.md", "server:").replace("server:\n", "server:\n" + UNBOUND_OWN)
    folder = folder_of(cluster, "unbound", unbound_conf=text)
    with Foreign(cluster, "unbound", [program(["unbound"], "usr/sbin/unbound"), "-d", "-c", folder + "/unbound.conf"]):
        finds_all(UNBOUND, ("outside.service.kith", "A", ["198.51.100.7"]), ("outside.service.kith", "AAAA", []))


def libraries(path, package):
    """The environment of a program that is unpacked and not installed."""
    root = path.split("/%s/" % package)[0] + "/" + package
    places = ["usr/lib/x86_64-linux-gnu", "lib/x86_64-linux-gnu", "usr/lib/x86_64-linux-gnu/systemd"]
    return "LD_LIBRARY_PATH=" + ":".join(os.path.join(root, place) for place in places)


def unpacked(packages, path):
    try:
        return fetched(packages, path)
    except Failed as e:
        raise Skipped(str(e)) from e


def dnsmasq_sends_on(cluster):
    """dnsmasq sends the domain on."""
    binary = unpacked(["dnsmasq-base", "libnetfilter-conntrack3", "libnfnetlink0", "libnftables1", "libdbus-1-3"], "usr/sbin/dnsmasq")
    line = shown("dns-resolvers.md", "server=/kith/127.0.0.1#5487")
    folder = folder_of(cluster, "dnsmasq", dnsmasq_conf=line)
    shutil.copy(binary, folder)
    command = ["/usr/bin/env", libraries(binary, "dnsmasq-base"), folder + "/dnsmasq", "--no-daemon", "--no-resolv", "--no-hosts",
               "--conf-file=" + folder + "/dnsmasq.conf", "--port=%d" % PORT, "--bind-interfaces", "--listen-address=" + DNSMASQ,
               "--user=", "--pid-file="]
    with Foreign(cluster, "dnsmasq", command):
        finds_all(DNSMASQ)


def resolved_sends_on(cluster):
    """systemd-resolved sends the domain on."""
    if os.getuid() != 0:
        raise Skipped("only root can give systemd-resolved a configuration of its own")
    alone = ["unshare", "-m", "--propagation", "private"]
    if subprocess.run([*alone, "true"], capture_output=True, check=False).returncode != 0:
        raise Skipped("no mount namespace of its own can be had here, as in a chroot")
    if not subprocess.run(["ip", "-o", "addr", "show", "up", "scope", "global"], capture_output=True, check=False).stdout:
        raise Skipped("systemd-resolved asks nobody on a host without a network")
    binary = unpacked(["systemd-resolved", "libsystemd-shared", "libdbus-1-3"], "lib/systemd/systemd-resolved")
    text = shown("dns-resolvers.md", "[Resolve]") + RESOLVED_OWN
    folder = folder_of(cluster, "resolved", resolved_conf=text)
    shell = RUN_RESOLVED.format(folder=folder, nobody=NOBODY, libraries=libraries(binary, "systemd-resolved"), binary=binary)
    with Foreign(cluster, "resolved", [*alone, "sh", "-c", shell], unprivileged=False):
        finds_all(RESOLVED)


def register(cluster):
    """Two endpoints of web, one whose address is a name, and a query."""
    here = consul_of(cluster.peers[0])
    for i in (1, 2):
        here.agent.service.register("web", "web-%d" % i, address="192.0.2.%d" % i, port=8000 + i, tags=["v%d" % i])
    here.agent.service.register("outside", address="www.example.org", port=443)
    body = '{"Name": "sale", "Service": {"Service": "web", "Tags": ["v1"]}}'
    made = subprocess.run(["curl", "-sf", "-d", body, "http://%s:5486/v1/query" % cluster.peers[0].addr], capture_output=True, check=False)
    expect("query", made.returncode, 0)


def main():
    with Cluster(1, net=NET, secure=False) as cluster:
        cluster.start("--insecure", "--dns-forward", "%s:%d" % (UNBOUND, PORT))
        wait("HTTP", lambda: get(cluster.peers[0], "/v1/agent/members")[0], 20)
        register(cluster)
        return story(*on(cluster, unbound_minimises_names, dnsmasq_sends_on, resolved_sends_on))


if __name__ == "__main__":
    sys.exit(main())
