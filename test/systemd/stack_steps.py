"""Steps of test_systemd.py: a Compose stack beside Docker, on two hosts with kernel WireGuard, through a reboot.

The guest is the host `one`. Its network namespace `two` is a second host, and `outside` is a machine that is no member.
`outside` has no route to any container, so it answers a container only through NAT.
"""
import json
import os
import pathlib

import images
from cluster import Failed, expect, wait

ONE, TWO, OUTSIDE, UPLINK = "10.0.0.1", "10.0.2.2", "10.0.1.2", "10.0.1.1"
PATIENCE_S = 400  # the CPU is emulated
SHUTDOWN_S = 130  # longer than systemd's default timeout for a scope, and than TimeoutStopSec of kithd.service
GRACE_S = 20

WHO = '#!/bin/sh\nprintf "Content-Type: text/plain\\r\\n\\r\\n%s %s" "$WHO" "$REMOTE_ADDR"\n'
DATABASE = """#!/bin/sh
trap 'echo TERM >>/srv/data/signals; exit' TERM
trap 'echo USR1 >>/srv/data/signals; test -e /srv/data/clean || sleep %d; echo flushed >>/srv/data/signals; exit' USR1
httpd -p 0.0.0.0:80 -h /srv
while :; do sleep 1000 & wait; done
""" % SHUTDOWN_S
STUBBORN = """#!/bin/sh
trap 'while :; do cut -d. -f1 /proc/uptime >>/srv/data/seconds; sleep 1; done' HUP
while :; do sleep 1000 & wait; done
"""
COMPOSE = """name: shop
x-base: &base {image: "oci:/packages/layout:probe", restart: always}
services:
  web:
    <<: *base
    environment: {WHO: web}
    ports: ["8080:80"]
    depends_on: [db]
    stop_signal: SIGKILL
    deploy: {placement: {constraints: [node.labels.at == one]}}
  db:
    <<: *base
    command: [/database]
    environment: {WHO: db}
    volumes: ["data:/srv/data"]
    stop_signal: SIGUSR1
    stop_grace_period: 5m
    deploy: {placement: {constraints: [node.labels.at == one]}}
  stubborn:
    <<: *base
    command: [/stubborn]
    volumes: ["data:/srv/data"]
    stop_signal: SIGHUP
    stop_grace_period: %ds
  far:
    <<: *base
    profiles: [two]
    environment: {WHO: far}
    ports: ["8081:80"]
    stop_signal: SIGKILL
    deploy: {placement: {constraints: [node.labels.at == two]}}
  api:
    <<: *base
    profiles: [mesh]
    environment: {WHO: api}
    stop_signal: SIGKILL
    deploy: {placement: {constraints: [node.labels.at == two]}}
    x-kith: {ports: {http: 80}, mesh: http}
volumes: {data: }
""" % GRACE_S
NAMESPACE = """ip netns add {0} && ip link add to-{0} type veth peer name eth0 netns {0} && ip addr add {1}.1/24 dev to-{0} &&
ip link set to-{0} up && ip -n {0} addr add {1}.2/24 dev eth0 && ip -n {0} link set eth0 up && ip -n {0} link set lo up
"""
LAN = "set -e\n" + NAMESPACE.format("outside", "10.0.1") + NAMESPACE.format("two", "10.0.2") + """
ip -n outside route add 10.0.0.1 via 10.0.1.1
ip -n two route add default via 10.0.2.1
WHO=outside nsenter --net=/run/netns/outside busybox httpd -p 0.0.0.0:80 -h /packages/srv
"""
LAN_UNIT = """[Unit]
Before=network.target
Wants=network.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh /packages/lan
[Install]
WantedBy=multi-user.target
"""


def write_files(directory):
    """What the guest finds in /packages."""
    layer = images.layer({"srv": None, "srv/cgi-bin": None, "srv/cgi-bin/who": WHO, "database": DATABASE, "stubborn": STUBBORN})
    images.write_image(os.path.join(directory, "layout"), "probe", [layer],
                       {"Cmd": ["httpd", "-f", "-p", "0.0.0.0:80", "-h", "/srv"], "Env": ["PATH=/bin"]})
    pathlib.Path(directory, "root.tar").write_bytes(layer)
    for name, text in {"compose.yaml": COMPOSE, "lan": LAN, "lan.service": LAN_UNIT, "srv/cgi-bin/who": WHO}.items():
        path = pathlib.Path(directory, name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        path.chmod(0o755 if text.startswith("#!") else 0o644)


def fetch(place, address, path="/cgi-bin/who", seconds=10):
    """The command for a request. `place` is a prefix that runs a program somewhere."""
    return "%s busybox timeout %d busybox wget -qO- http://%s%s" % (place, seconds, address, path)


def namespace(name):
    return "nsenter --net=/run/netns/" + name


def container(service):
    return "kith exec -p shop %s --" % service


def answers(one, place, address, who):
    """Waits for that answer, and returns the client address that the server saw."""
    said = wait("%s at %s" % (who, address), lambda: one.do(fetch(place, address)), PATIENCE_S, 1).split()
    expect("who answers at " + address, said[0], who)
    return said[1]


def deploy(one, flags=""):
    one.do("kith deploy -f /packages/compose.yaml --timeout %ds %s" % (PATIENCE_S, flags), 2 * PATIENCE_S)


def instance(one, service):
    running = [i for i in json.loads(one.do("kith instances shop-%s -o json" % service)) if i["state"] == "running"]
    if len(running) != 1:
        raise Failed("%d instances of %s run" % (len(running), service))
    return running[0]


def check_docker(one):
    expect("the client of Docker's published port", answers(one, namespace("outside"), ONE + ":9090", "docker"), OUTSIDE)
    answers(one, "", "127.0.0.1:9090", "docker")
    expect("Docker's NAT", answers(one, "docker exec neighbour", OUTSIDE, "outside"), UPLINK)


def check_stack(one):
    expect("the client of Kith's published port", answers(one, namespace("outside"), ONE + ":8080", "web"), OUTSIDE)
    answers(one, "", "127.0.0.1:8080", "web")
    expect("the client of db", answers(one, container("web"), "db", "db"), instance(one, "web")["addr"])
    expect("Kith's NAT", answers(one, container("web"), OUTSIDE, "outside"), UPLINK)
    answers(one, container("web"), ONE + ":9090", "docker")
    answers(one, "docker exec neighbour", ONE + ":8080", "web")
    expect("Docker's container reaches an unpublished port",
           one.run(fetch("docker exec neighbour", instance(one, "db")["addr"], seconds=5))[0] == 0, False)


def check_two_hosts(one):
    expect("the client on the other host", answers(one, container("web"), "far", "far"), instance(one, "web")["addr"])
    answers(one, container("far"), "db", "db")
    answers(one, namespace("outside"), ONE + ":8081", "far")
    answers(one, "", TWO + ":8080", "web")


def docker_alone(one):
    """Docker runs a container with a published port and NAT, and drops other forwarded packets"""
    one.do("systemctl enable --now /packages/lan.service && systemctl start docker", PATIENCE_S)
    one.do("docker import /packages/root.tar probe && docker run -d --name neighbour --restart always --stop-signal KILL "
           "-e WHO=docker -p 9090:80 probe httpd -f -p 0.0.0.0:80 -h /srv", PATIENCE_S)
    check_docker(one)
    expect("the policy", one.do("iptables -S FORWARD | head -1"), "-P FORWARD DROP")
    expect("the cgroup file system", one.do("stat -fc %T /sys/fs/cgroup"), "cgroup2fs")


def stack_beside_docker(one):
    """A stack has names, a published port, NAT and a volume, and Docker's container still works"""
    one.do("echo 'tag: {at: one}' >>/etc/kith/kithd.yaml && systemctl restart kithd")
    deploy(one)
    check_stack(one)
    check_docker(one)
    one.do(container("db") + " sh -c 'echo 42 >/srv/data/row'")
    one.do("systemctl restart docker", PATIENCE_S)
    check_docker(one)
    check_stack(one)
    # With one CPU, a child of low priority has not exited yet when kithd reads its answer.
    wait("kithd to reap its children", lambda: "Z" not in one.do("ps -o stat= --ppid $(systemctl show -P MainPID kithd)"), 60, 1)


def second_host(one):
    """Traffic to a second host crosses kernel WireGuard"""
    one.do("kith token new --seed %s --expires 1h --out /packages/token" % ONE)
    one.do("sed -e '/^ExecStart=/c ExecStart=/usr/sbin/kithd --data /var/lib/two --name two --tag at=two --bind %s "
           "--token /packages/token' "
           "-e '/^Type=/a NetworkNamespacePath=/run/netns/two' -e '/^After=/a After=lan.service' /lib/systemd/system/kithd.service "
           ">/etc/systemd/system/two.service && systemctl enable --now two" % TWO)
    wait("two hosts", lambda: [m["state"] for m in json.loads(one.do("kith members -o json"))] == ["alive"] * 2, PATIENCE_S, 1)
    deploy(one, "--profile two")
    check_two_hosts(one)
    expect("WireGuard links of the kernel", len(one.do("ip -br link show type wireguard").splitlines()), 1)

    def received():
        return int(one.do("wg show all transfer").split()[2])

    before, size = received(), os.path.getsize(images.BUSYBOX)
    one.do(container("far") + " sh -c 'cat /bin/busybox >/srv/large'")
    expect("a large response", one.do(fetch(container("web"), "far", "/large", 120) + " | wc -c", PATIENCE_S), str(size))
    expect("WireGuard has carried it", received() - before > size, True)
    check_docker(one)


def mesh(one):
    """HAProxy starts, and leads from a private container to one on the other host"""
    deploy(one, "--profile two --profile mesh")
    gateway = instance(one, "web")["addr"].rsplit(".", 1)[0] + ".1"
    wait("HAProxy to be the client", lambda: answers(one, container("web"), "api", "api") == gateway, PATIENCE_S, 10)


def rebooted_with_a_stack(one):
    """A reboot honours stop_signal and stop_grace_period, the stack returns with its data, and Docker can start after Kith"""
    one.reboot()
    wait("the stack", lambda: all(instance(one, name) for name in ("web", "db", "stubborn", "far")), 2 * PATIENCE_S, 5)
    answers(one, container("web"), "db", "db")
    expect("the data", one.do(fetch(container("web"), "db", "/data/row")), "42")
    expect("what db did", one.do(container("db") + " cat /srv/data/signals").split(), ["USR1", "flushed"])
    seconds = [int(word) for word in one.do(container("db") + " cat /srv/data/seconds").split()]
    if not GRACE_S / 2 <= seconds[-1] - seconds[0] <= 2 * GRACE_S:
        raise Failed("a container with a grace period of %d s was killed after %d s" % (GRACE_S, seconds[-1] - seconds[0]))
    one.do("systemctl start docker", PATIENCE_S)
    check_docker(one)
    check_stack(one)
    check_two_hosts(one)


def stack_removed(one):
    """After the last private network, Kith's rules and links are gone and Docker's container still works"""
    one.do(container("db") + " touch /srv/data/clean")
    one.do("kith down shop --volumes", 700)
    wait("Kith's rules and links to go", lambda: "kith" not in one.do("nft list tables; iptables -S; ip -br link"), PATIENCE_S, 2)
    check_docker(one)
    one.do("kith -a /var/lib/two/kithd.sock leave && systemctl disable --now two", PATIENCE_S)


STEPS = [docker_alone, stack_beside_docker, second_host, mesh, rebooted_with_a_stack, stack_removed]
