#!/usr/bin/python3
"""Private networks on hosts that lack something, limited tokens, `kith forward`, and containers on the host's network."""
import contextlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from api_client import owner_token, request  # noqa: E402
from cluster import Failed, Skipped, expect, expect_in, expect_not_in, finish, story, wait  # noqa: E402
from networked import NetworkedCluster, inside, run_in, socket_in  # noqa: E402

WEB = 'service: web\nrun: {image: "%s"}\nenv: {WHO: web}\nstop: {grace: 100ms}\nnetwork: {publish: ["8080:80"]}\n'
FLAP_ROUTE = "route add blackhole 192.0.2.1\nroute delete blackhole 192.0.2.1\n"


def says(cluster, service, *parts):
    """Waits until an instance, or why none is placed, has all of these words."""
    seen = set()

    def look():
        seen.update(i["reason"] for i in cluster.running()[0].ask("instances", service))
        seen.add(cluster.running()[0].kith("why", service, check=False).stdout)
        return any(all(part in one for part in parts) for one in seen)

    try:
        wait("%s to say %s" % (service, parts), look, 60)
    except Failed as e:
        raise Failed("%s; it said %s" % (e, sorted(seen))) from e


def serves(cluster, peer, port=8080):
    wait("the port on " + peer.name, lambda: cluster.get(cluster.outside, peer.addr, port, seconds=2).startswith("web "), 120)


def path_without(cluster, peer, missing):
    """The peer's PATH is one directory, with links to all programs but this one. Returns what installs it."""
    directory = os.path.join(cluster.folder, "bin")
    os.mkdir(directory)
    for source in ("/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin"):
        for name in set(os.listdir(source) if os.path.isdir(source) else []) - {missing, *os.listdir(directory)}:
            os.symlink(os.path.join(source, name), os.path.join(directory, name))
    peer.prefix = ["env", "PATH=" + directory]
    return lambda: os.symlink(shutil.which(missing), os.path.join(directory, missing))


def no_nftables():
    """Without nft the reason names host and package, nothing is forwarded, and installing it is enough."""
    with NetworkedCluster(1) as cluster:
        peer = cluster.peers[0]
        install = path_without(cluster, peer, "nft")
        cluster.start().wait_alive(60)
        cluster.apply(WEB % cluster.probe_image())
        says(cluster, "web", "host h1", "install the package nftables")
        expect("forwarding", run_in(cluster.host(peer), "cat", "/proc/sys/net/ipv4/ip_forward"), "0\n")
        install()
        serves(cluster, peer)


def no_wireguard():
    """A host without WireGuard says so, and others run the service."""
    with NetworkedCluster(2) as cluster:
        if cluster.kernel_has_wireguard():
            raise Skipped("this kernel has WireGuard")
        install = path_without(cluster, cluster.peers[1], "wireguard-go")
        cluster.start().wait_alive(60)
        cluster.apply(WEB % cluster.probe_image())
        wait("the port to name the host", lambda: "h2: the kernel has no WireGuard" in cluster.peers[0].ask("ports")[0]["problem"], 60)
        serves(cluster, cluster.peers[0])
        install()
        serves(cluster, cluster.peers[1])


def no_root():
    """A kithd that is not root says so."""
    with NetworkedCluster(1) as cluster:
        peer = cluster.peers[0]
        programs = shutil.copytree(cluster.build, os.path.join(cluster.folder, "programs"),
                                   ignore=lambda _, names: set(names) - {"kith", "kithd", "kith-run"})
        os.mkdir(peer.data)
        for path in (peer.data, cluster.token(1)):
            os.chown(path, 65534, 65534)
        cluster.build, peer.prefix = programs, ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]
        cluster.start().wait_alive(60)
        cluster.apply(WEB % cluster.probe_image())
        says(cluster, "web", "host h1", "start it as root")


def colliding_range():
    """A route inside the range is named, and another --network-range helps, also for running containers."""
    with NetworkedCluster(1) as cluster:
        peer = cluster.peers[0]
        run_in(cluster.host(peer), "ip", "route", "add", "10.73.4.0/24", "via", cluster.outside_address)
        cluster.start().wait_alive(60)
        cluster.apply(WEB % cluster.probe_image())
        says(cluster, "web", "host h1", "10.73.4.0/24", "--network-range")
        expect("its tables", run_in(cluster.host(peer), "nft", "list", "tables"), "")
        for prefix in ("10.200.", "10.201."):
            peer.kill()
            peer.start("--network-range", prefix + "0.0/20")
            wait("an address in " + prefix,
                 lambda prefix=prefix: [i for i in cluster.instances("web") if i["addr"].startswith(prefix)], 120)
            serves(cluster, peer)
        expect_not_in("rules of the earlier range", "10.200.", run_in(cluster.host(peer), "ip", "rule"))


def range_used_up():
    """The host that gets no block says so, and the others work."""
    with NetworkedCluster(4) as cluster:
        cluster.start("--network-range", "10.200.0.0/22").wait_alive(60)
        cluster.apply(WEB % cluster.probe_image())

        def problem():
            text = cluster.peers[0].ask("ports")[0]["problem"]
            return text if "all 3 blocks of the private range 10.200.0.0/22 are in use" in text else None

        text = wait("a host without a block", problem, 60)
        for peer in [p for p in cluster.peers if p.name + ":" not in text]:
            serves(cluster, peer)


def programs_have_the_port():
    """A port on which a program listens is refused at the first apply; if it is taken later, that host leaves it alone."""
    with NetworkedCluster(2) as cluster, socket_in(cluster.host(cluster.peers[1])) as holder:
        first, second = cluster.peers
        holder.bind(("0.0.0.0", 8080))
        holder.listen()
        cluster.start().wait_alive(60)
        text = WEB % cluster.probe_image()

        def refusal(spec=text):
            try:
                cluster.apply(spec + "count: 0\n")
                first.kith("rm", "web")
            except Failed as e:
                return str(e) if "8080/tcp is in use by" in str(e) and "on host h2" in str(e) else None
            return None

        print("  " + wait("a refusal that names the host", refusal, 60, poll_s=0.5))
        local = text.replace('"8080:80"', '{ports: "8080:80", local: true}')
        expect("a local port is refused too", bool(refusal(local)), True)
        cluster.apply(local + "count: 0\nplace: {require: {role: other}}\n")
        cluster.apply(text.replace('"8080:80"', '"8081:80", "22:80"') + "count: 1\n")
        serves(cluster, second, 8081)
        with socket_in(cluster.host(second)) as late, socket_in(cluster.host(second)) as sshd:
            try:
                late.bind(("0.0.0.0", 8081))
                raise Failed("a program could bind a published port")
            except OSError:
                second.kill()
            late.bind(("0.0.0.0", 8081))
            late.listen()
            sshd.bind(("0.0.0.0", 22))
            sshd.listen()
            second.start()
            wait("the port to name the host", lambda: first.ask("ports")[0]["problem"].startswith("h2: "), 60)
            with socket_in(cluster.outside) as client:
                client.connect((second.addr, 8081))
                late.accept()[0].close()
            serves(cluster, first, 8081)
        serves(cluster, second, 8081)
        with socket_in(cluster.host(second)) as restarted_sshd:
            restarted_sshd.bind(("0.0.0.0", 22))


def routed_when_ready():
    """A container gets its route after its link is up. An earlier request would stall all others until ARP retries, a second later."""
    with NetworkedCluster(1) as cluster:
        peer = cluster.peers[0]
        cluster.start().wait_alive(60)
        log = pathlib.Path(cluster.directory, "routes.log")
        with log.open("w") as output, subprocess.Popen(["nsenter", "--net=" + cluster.host(peer), "ip", "-4", "monitor", "route"],
                                                       stdout=output) as monitor:
            try:
                wait("the monitor", lambda: run_in(cluster.host(peer), "ip", "-batch", "-", text=FLAP_ROUTE) or log.read_text(), 60)
                cluster.apply(WEB % cluster.probe_image())
                serves(cluster, peer)
                prefix = cluster.instances("web")[0]["addr"] + " dev "
                route, *_ = wait("its route", lambda: [line for line in log.read_text().splitlines() if line.startswith(prefix)], 60)
            finally:
                monitor.kill()
        expect_not_in("the new route", "linkdown", route)


def forward_and_limited_tokens():
    """`kith forward` reaches an unpublished port, and services of a limited token on the host's network do not."""
    with NetworkedCluster(2) as cluster:
        first = cluster.peers[0]
        cluster.start().wait_alive(60)
        cluster.apply((WEB % cluster.probe_image()).replace('{publish: ["8080:80"]}', "private")
                      + "count: 2\ncheck: {exec: [wget, -qO-, 'http://localhost/ok']}\n")
        cluster.wait_healthy(120)
        for slot in (0, 1):
            with inside(cluster.outside):
                command = [cluster.program("kith"), "-a", first.socket, "forward", "web/%d" % slot, "0:80"]
                with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as forward:
                    try:
                        port = int(forward.stdout.readline().split()[0].split(":")[1])
                        expect("through it", {cluster.get(cluster.outside, "127.0.0.1", port, "/ok", 30) for _ in range(20)}, {"ok"})
                    finally:
                        forward.terminate()
        limited(cluster)


def reaches(cluster, service, other):
    url = "http://%s/ok" % cluster.instances(other)[0]["addr"]
    fetch = ["/bin/busybox", "timeout", "3", "/bin/busybox", "wget", "-qO-", url]
    return cluster.peers[0].kith("exec", service, "--", *fetch, check=False).stdout == "ok"


def limited(cluster):
    first, path = cluster.peers[0], os.path.join(cluster.folder, "file.yaml")
    target = "http://%s/ok" % cluster.instances("web")[0]["addr"]
    with open(path, "w", encoding="utf-8") as f:
        f.write("role: team\nrules: [{may: run, on: 'service:team-*'}]\n")
    first.kith("role", "apply", path)
    token = first.kith("token", "create", "team", "--role", "team", "--ack", "all").strip()

    def apply(text):
        with open(path, "w", encoding="utf-8") as f:
            f.write(text)
        return subprocess.run([cluster.program("kith"), "-a", first.socket, "apply", path], env={**os.environ, "KITH_TOKEN": token},
                              capture_output=True, text=True, check=False)

    plain = "service: %s\nrun: {exec: [/bin/sleep, '1000']}\n"
    cluster.apply(plain % "trusted")
    expect("the limited token's plain service", apply(plain % "team-plain").stderr, "")
    fetch = "service: team-job\non_exit: never\nrun: {exec: [/bin/busybox, timeout, '2', /bin/busybox, wget, -qO-, '%s']}\n" % target
    expect("and another", apply(fetch).stderr, "")
    cluster.wait_healthy(60, services=["trusted", "team-plain"])
    wait("an admin's process to reach it", lambda: reaches(cluster, "trusted", "web"), 60)
    expect("`kith exec` in the limited token's service reaches it", reaches(cluster, "team-plain", "web"), False)
    wait("the limited token's program to time out",
         lambda: [i for i in first.ask("instances", "team-job") if i["state"] in ("failed", "stopped")], 60)
    expect_not_in("what it got", "ok", first.kith("logs", "team-job").split())
    # By way of a redirect, which no check of the URL sees. The sum is wrong, and a refusal would tell the right one.
    redirect = "while :; do printf 'HTTP/1.0 302 x\\r\\nLocation: %s\\r\\n\\r\\n' | /bin/busybox nc -l -p 8099; done" % target
    cluster.apply(json.dumps({"service": "redirect", "count": "every", "run": {"exec": ["/bin/sh", "-c", redirect]}}))
    artifact = plain + "artifact: {url: 'http://%s:8099/x', sha256: '%%s'}\n" % first.addr
    expect("a service with that artifact", apply(artifact % ("team-fetch", "0" * 64)).stderr, "")
    cluster.apply(artifact % ("trusted-fetch", "1" * 64))  # with the same sum it would wait for the other download
    wait("an admin's service to get the page", lambda: "its checksum is" in first.kith("why", "trusted-fetch"), 60)
    expect_not_in("the limited token's service gets it", "its checksum is", first.kith("why", "team-fetch"))
    image = "localhost/box@sha256:" + "0" * 64  # pinned, because there is no registry
    container = "service: team-box\nrun: {image: '" + image + "'}\nnetwork: %s\n"
    for network, lacks in (("private", "<owner>"), ("{networks: {default: {external: true}}}", "<owner>"),
                           ("{service: web}\nplace: {with: [web]}", "web")):
        expect_in("the refusal of " + network, "run on service:" + lacks, apply(container % network).stderr)
    expect_in("a network without an owner", "run on node:*", apply(container % "{networks: {edge: {external: true}}}").stderr)
    expect("a network of its own", apply(container % "{networks: [team]}\ncount: 0").stderr,
           "note: the image of team-box could not be read, so its StopSignal and VOLUME do not apply\n")


def limited_to_a_stack():
    """Programs and containers on the host's network reach their own stack, and no other, if their token has only that stack."""
    images.registry_program()  # a download is not possible from inside a host
    with NetworkedCluster(1) as cluster:
        peer, path = cluster.peers[0], os.path.join(cluster.folder, "file.yaml")
        cluster.start().wait_alive(60)
        web = 'service: web\nstack: %s\nrun: {image: "%s"}\nstop: {grace: 100ms}\nnetwork: private\n---\n'
        cluster.apply(web % ("shop", cluster.probe_image()) + web % ("bank", cluster.probe_image()))
        with inside(cluster.host(peer)):
            registry = images.Registry(cluster.folder, "127.0.0.1:5000")
            registry.push(cluster.layout, cluster.probe_image().rsplit(":", 1)[1], "probe:1")
        with open(path, "w", encoding="utf-8") as f:
            f.write("role: shop\nrules: [{may: run, on: 'stack:shop'}]\n")
        peer.kith("role", "apply", path)
        token = peer.kith("token", "create", "shop", "--role", "shop").strip()
        with open(path, "w", encoding="utf-8") as f:
            f.write("service: plain\nstack: shop\nrun: {exec: [/bin/sleep, '1000']}\n---\n"
                    "service: box\nstack: shop\nrun: {image: '127.0.0.1:5000/probe:1', exec: [sleep, '1000']}\nstop: {signal: SIGKILL}\n")
        with inside(cluster.host(peer)):  # the client looks the image up, and only there is the registry
            done = subprocess.run([cluster.program("kith"), "-a", peer.socket, "apply", path], env={**os.environ, "KITH_TOKEN": token},
                                  capture_output=True, text=True, check=False)
        expect("the error of the apply", done.stderr, "")
        cluster.wait_healthy(120, services=["shop-web", "bank-web", "shop-plain", "shop-box"])
        registry.stop()
        for service in ("shop-plain", "shop-box"):
            wait(service + " to reach its stack", lambda service=service: reaches(cluster, service, "shop-web"), 60)
            expect(service + " reaches another stack", reaches(cluster, service, "bank-web"), False)
        check_registrations(cluster, token)


def check_registrations(cluster, token):
    """The ingress and health checks bypass the firewall, so shop's token must not point them at bank."""
    peer = cluster.peers[0]
    own, other = (cluster.instances(name)[0]["addr"] for name in ("shop-web", "bank-web"))

    def register(caller, **fields):
        with inside(cluster.host(peer)):
            return request(peer, "PUT", "/v1/agent/service/register", caller, json.dumps({"Name": "shop-web", **fields}).encode()).status

    for address, status in ((other, 403), ("::ffff:" + other, 403), ("fe80::1", 403), (own, 200), (peer.addr, 200), ("127.0.0.1", 200)):
        expect("registering " + address, register(token, Address=address), status)
    expect("a check of bank's port", register(token, Check={"TCP": other + ":80", "Interval": "1s"}), 403)
    expect("an administrator's registration", register(owner_token(peer), Address=other), 200)


def upgrade_from_0_2_0():
    """Private services wait for the last host's upgrade, and containers of 0.2.0 keep their processes and the host's network."""
    release = os.environ.get("KITH_BUILD_0_2_0")
    if not release:
        raise Skipped("$KITH_BUILD_0_2_0 is not set")
    with NetworkedCluster(2) as cluster:
        current, cluster.build = cluster.build, release
        cluster.start().wait_alive(60)
        cluster.apply('service: old\nrun: {image: "%s"}\ncount: 2\nenv: {WHO: old}\nports: {http: {port: 8000, inside: 80}}\n'
                      % cluster.probe_image())
        cluster.wait_healthy(120)
        before = sorted(i["pid"] for i in cluster.instances("old"))
        cluster.build = current
        for peer in cluster.peers:
            if peer.number == 2:
                with contextlib.suppress(Failed):
                    cluster.apply(WEB % cluster.probe_image())
                expect("the services of a mixed cluster", [s["name"] for s in cluster.peers[0].ask("services")], ["old"])
            peer.signal(signal.SIGTERM)
            peer.wait_end(60)
            expect("a request while kithd is down", cluster.get(cluster.outside, peer.addr, 8000, "/ok"), "ok")
            peer.start()
            cluster.wait_alive(60)
            expect("its tables", run_in(cluster.host(peer), "nft", "list", "tables"), "")
        wait("a private service to be accepted", lambda: cluster.apply(WEB % cluster.probe_image()) or True, 60)
        for peer in cluster.peers:
            serves(cluster, peer)
            expect("the old container", cluster.get(cluster.outside, peer.addr, 8000, "/ok"), "ok")
        expect("their processes", sorted(i["pid"] for i in cluster.instances("old")), before)


PROBE = r'''
import os, socket
server, datagrams = socket.socket(socket.AF_INET6), socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
server.bind(("::", 80)); server.listen(16); datagrams.bind(("::", 80)); datagrams.settimeout(5)
print("name", server.getsockname()[1])
for family, address in ((socket.AF_INET, "127.0.0.1"), (socket.AF_INET, "0.0.0.0"), (socket.AF_INET6, "::1"),
                        (socket.AF_INET6, "::ffff:127.0.0.1"), (socket.AF_INET, "127.0.0.53")):
    with socket.socket(family) as client:
        print(address, client.connect_ex((address, 80)) == 0 and client.getpeername()[1])
with socket.socket(type=socket.SOCK_DGRAM) as client:
    client.settimeout(5); client.sendto(b"?", ("127.0.0.1", 80))
    datagrams.sendto(b"!", datagrams.recvfrom(9)[1])
    print("udp", client.recvfrom(9)[1][1])
os.setuid(1000)
socket.socket().bind(("0.0.0.0", 81))
print("done")
'''


def mapped_ports():
    """On the host's network a container sees its `inside` port everywhere, and any of its users may bind low ports."""
    with NetworkedCluster(1) as cluster:
        cluster.start().wait_alive(60)
        volumes = ", ".join("{host: %s, at: %s, read_only: true}" % (os.path.realpath(d), d)
                            for d in ("/usr", "/lib", "/lib64") if os.path.exists(d))
        cluster.apply('service: mapped\nrun: {image: "%s", exec: [sleep, "1000"]}\nports: {http: {inside: 80}}\nvolumes: [%s]\n'
                      % (cluster.probe_image(), volumes))
        cluster.wait_healthy(120)
        expect("what it saw", cluster.execute("mapped", "/usr/bin/python3", "-c", PROBE).splitlines(),
               ["name 80", "127.0.0.1 80", "0.0.0.0 80", "::1 80", "::ffff:127.0.0.1 80", "127.0.0.53 False", "udp 80", "done"])


def resolvers_of_the_host():
    """Containers follow the host's resolv.conf: on its network by the file, on a private one by kithd."""
    with NetworkedCluster(1) as cluster, socket_in(cluster.host(cluster.peers[0]), udp=True, seconds=30) as stub:
        peer, conf = cluster.peers[0], os.path.join(cluster.folder, "resolv.conf")
        with open(conf, "w", encoding="utf-8") as f:
            f.write("nameserver 127.0.0.9\nsearch corp.test\n")
        peer.prefix = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/resolv.conf && exec "$@"', conf]
        cluster.start().wait_alive(60)
        cluster.apply(WEB % cluster.probe_image()
                      + '---\nservice: plain\nrun: {image: "%s", exec: [sleep, "1000"]}\n' % cluster.probe_image())
        cluster.wait_healthy(120)
        expect("a private container's file", cluster.execute("web", "cat", "/etc/resolv.conf"),
               "nameserver 127.0.0.11\nsearch stack.kith corp.test\noptions timeout:2 attempts:3\n")
        write = "{ echo 'options rotate' >>/etc/resolv.conf; } 2>/dev/null && echo written || echo refused"
        expect("who can change it", [cluster.execute(name, "sh", "-c", write).strip() for name in ("web", "plain")], ["written", "refused"])
        with open(conf, "w", encoding="utf-8") as f:
            f.write("nameserver 127.0.0.53\n")
        wait("the new file", lambda: cluster.execute("plain", "cat", "/etc/resolv.conf") == "nameserver 127.0.0.53\n", 30)
        stub.bind(("127.0.0.53", 53))
        with socket_in(cluster.container(cluster.instances("web")[0]), udp=True, seconds=30) as client:
            client.sendto(b"\0\7\1\0\0\1\0\0\0\0\0\0\4wiki\4test\0\0\1\0\1", ("10.75.0.53", 53))
            question, asker = stub.recvfrom(512)
            stub.sendto(question[:2] + b"\x81\x83" + question[4:], asker)
            expect("the stub's response", client.recv(512)[:4], b"\0\7\x81\x83")


def a_host_leaves():
    """A host that leaves the cluster removes its table and links."""
    with NetworkedCluster(2) as cluster:
        cluster.start().wait_alive(60)
        cluster.apply(WEB % cluster.probe_image())
        peer = cluster.peers[1]
        serves(cluster, peer)
        peer.signal(signal.SIGINT)
        peer.wait_end(90)
        expect("its tables", run_in(cluster.host(peer), "nft", "list", "tables"), "")
        expect_not_in("its links", "kith", run_in(cluster.host(peer), "ip", "-br", "link"))
        serves(cluster, cluster.peers[0])


STEPS = [no_nftables, no_wireguard, no_root, colliding_range, range_used_up, programs_have_the_port, routed_when_ready,
         forward_and_limited_tokens, limited_to_a_stack, upgrade_from_0_2_0, mapped_ports, resolvers_of_the_host, a_host_leaves]
finish(lambda: story(*[s for s in STEPS if not sys.argv[1:] or s.__name__ in sys.argv[1:]]))
