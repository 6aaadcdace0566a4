"""A Compose stack next to Docker on machine a, and on machine c through kernel WireGuard. Each step follows the previous one.

The outside has no route to any container, so it responds to one only through NAT.
"""
import os

import images
from cluster import Failed, expect
from debian_hosts import run
from lab import OUTSIDE, until
from machine import TIMEOUT_S

SHUTDOWN_S = 130  # longer than systemd's default timeout for a scope, and than TimeoutStopSec of kithd.service
GRACE_S = 20

SERVER = "httpd -f -p 0.0.0.0:80 -h /srv"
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
x-base: &base {image: "probe:1", pull_policy: never, restart: always}
services:
  web:
    <<: *base
    environment: {WHO: web}
    ports: ["8080:80"]
    depends_on: [db]
    stop_signal: SIGKILL
    deploy: {placement: {constraints: [node.hostname == a]}}
  db:
    <<: *base
    command: [/database]
    environment: {WHO: db}
    volumes: ["data:/srv/data"]
    stop_signal: SIGUSR1
    stop_grace_period: 5m
    deploy: {placement: {constraints: [node.hostname == a]}}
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
    deploy: {placement: {constraints: [node.hostname == c]}}
  api:
    <<: *base
    profiles: [mesh]
    environment: {WHO: api}
    stop_signal: SIGKILL
    deploy: {placement: {constraints: [node.hostname == c]}}
    x-kith: {ports: {http: 80}, mesh: http}
volumes: {data: }
""" % GRACE_S


def root_layer():
    return images.layer({"srv": None, "srv/cgi-bin": None, "srv/cgi-bin/who": WHO, "database": DATABASE, "stubborn": STUBBORN})


# A place is a function that runs a shell command somewhere, and returns its output. Machine.do() is one too.
def outside(command):
    return run("sh", "-c", command)


def container(lab, service):
    return lambda command: lab.kith("exec", "-p", "shop", service, "--", "sh", "-c", command, via=lab.a)


def docker(lab):
    return lambda command: lab.a.do("docker exec neighbour sh -c '%s'" % command)


def fetch(address, path="/cgi-bin/who", seconds=20):
    return "busybox timeout %d busybox wget -Y off -qO- http://%s%s" % (seconds, address, path)


def responds(place, address, who):
    """Waits for that server's response, and returns the client address that it saw."""
    server, client = until("%s at %s" % (who, address), lambda: place(fetch(address))).split()
    expect("the server at " + address, server, who)
    return client


def address_of(lab, service):
    running = [instance for instance in lab.query("instances", "shop-" + service) if instance["state"] == "running"]
    expect("running instances of " + service, len(running), 1)
    return running[0]["addr"]


def check_docker(lab):
    expect("the client of Docker's published port", responds(outside, lab.a.address + ":9090", "docker"), OUTSIDE)
    responds(lab.a.do, "127.0.0.1:9090", "docker")
    expect("Docker's NAT", responds(docker(lab), OUTSIDE, "outside"), lab.a.address)


def check_stack(lab):
    web = container(lab, "web")
    expect("the client of Kith's published port", responds(outside, lab.a.address + ":8080", "web"), OUTSIDE)
    responds(lab.a.do, "127.0.0.1:8080", "web")
    expect("the client of db", responds(web, "db", "db"), address_of(lab, "web"))
    expect("Kith's NAT", responds(web, OUTSIDE, "outside"), lab.a.address)
    responds(web, lab.a.address + ":9090", "docker")
    responds(docker(lab), lab.a.address + ":8080", "web")
    docker(lab)("! " + fetch(address_of(lab, "db"), seconds=5))  # that port is not published


def check_two_hosts(lab):
    expect("the client on the other host", responds(container(lab, "web"), "far", "far"), address_of(lab, "web"))
    responds(container(lab, "far"), "db", "db")
    responds(outside, lab.a.address + ":8081", "far")
    responds(lab.a.do, lab.c.address + ":8080", "web")


def install_docker(lab, machine):
    lab.use_repository(machine, "docker")
    machine.apt("install docker.io", timeout_s=3 * TIMEOUT_S)
    machine.do("docker import - probe", data=root_layer())
    machine.do("docker run -d --name neighbour --restart always --stop-signal KILL -e WHO=docker -p 9090:80 probe " + SERVER)


def docker_first(lab):
    """Docker runs a container with a published port and NAT, and drops other forwarded packets. A stack works next to it"""
    install_docker(lab, lab.a)
    check_docker(lab)
    expect("the policy", lab.a.do("iptables -S FORWARD | head -1"), "-P FORWARD DROP")
    expect("the cgroup file system", lab.a.do("stat -fc %T /sys/fs/cgroup"), "cgroup2fs")
    layout = lab.directory / "probe-image"
    images.write_image(layout, "probe", [root_layer()], {"Cmd": SERVER.split(), "Env": ["PATH=/bin"]})
    lab.kith("push", "oci:%s:probe" % layout, "--as", "probe:1", "-p", "shop")
    lab.deploy("shop", COMPOSE)
    check_stack(lab)
    check_docker(lab)
    container(lab, "db")("echo 42 >/srv/data/row")
    lab.a.do("systemctl restart docker")
    check_docker(lab)
    check_stack(lab)
    # With one CPU, a child of low priority has not exited yet when kithd reads its response.
    until("kithd to reap its children", lambda: "Z" not in lab.a.do("ps -o stat= --ppid $(systemctl show -P MainPID kithd)"))


def second_host(lab):
    """Traffic to a second host crosses kernel WireGuard, inside the VPN, both directly and through the mesh's HAProxy"""
    def received():
        return sum(int(line.split()[2]) for line in lab.a.do("wg show all transfer | grep ^kith").splitlines())

    web = container(lab, "web")
    lab.deploy("shop", COMPOSE, "--profile", "two")
    check_two_hosts(lab)
    expect("Kith's WireGuard links in the kernel", lab.a.do("ip -br link show type wireguard | grep -c ^kith"), "1")
    before, size = received(), os.path.getsize(images.BUSYBOX)
    container(lab, "far")("cat /bin/busybox >/srv/large")
    expect("a large response", web(fetch("far", "/large", 120) + " | busybox wc -c"), str(size))
    expect("WireGuard has carried it", received() - before > size, True)
    check_docker(lab)
    lab.deploy("shop", COMPOSE, "--profile", "two", "--profile", "mesh")
    gateway = address_of(lab, "web").rsplit(".", 1)[0] + ".1"
    until("HAProxy to be the client", lambda: responds(web, "api", "api") == gateway)


def rebooted_with_a_stack(lab):
    """A reboot honours stop_signal and stop_grace_period, the stack returns with its data, and Docker can start after Kith"""
    web, db = container(lab, "web"), container(lab, "db")
    lab.a.do("systemctl disable docker.service docker.socket containerd.service")
    lab.a.reboot()
    until("the stack", lambda: all(address_of(lab, name) for name in ("web", "db", "stubborn", "far")))
    responds(web, "db", "db")
    expect("the data", web(fetch("db", "/data/row")), "42")
    expect("what db did", db("cat /srv/data/signals").split(), ["USR1", "flushed"])
    seconds = [int(word) for word in db("cat /srv/data/seconds").split()]
    if not GRACE_S / 2 <= seconds[-1] - seconds[0] <= 2 * GRACE_S:
        raise Failed("a container with a grace period of %d s was killed after %d s" % (GRACE_S, seconds[-1] - seconds[0]))
    lab.a.do("systemctl start docker")
    check_docker(lab)
    check_stack(lab)
    check_two_hosts(lab)


def stack_removed(lab):
    """After the last private network, Kith's rules and links are gone and Docker's container still works"""
    container(lab, "db")("touch /srv/data/clean")
    lab.kith("down", "shop", "--volumes")
    for machine in lab.machines:
        until("Kith's rules and links to go", lambda m=machine: "kith" not in m.do("nft list tables; iptables -S; ip -br link"))
    check_docker(lab)
    lab.kith("leave", via=lab.c)


STEPS = [docker_first, second_host, rebooted_with_a_stack, stack_removed]
