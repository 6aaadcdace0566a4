#!/usr/bin/python3
"""A host without DNS that reaches a registry, a CA and S3 only through tinyproxy, which requires a password."""
import contextlib
import json
import os
import pathlib
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from cluster import expect, expect_in, expect_not_in, finish, on, story, wait  # noqa: E402
from drivers.pebble import Pebble, program  # noqa: E402
from fetch import from_conda  # noqa: E402
from networked import NetworkedCluster, inside, run_in  # noqa: E402
from proxied import debian_haproxy  # noqa: E402

PASSWORD = "proxy-password"
IMAGE = "registry.example:5000/site:1"
ONLY_THE_PROXY = """table ip firewall { chain input { type filter hook input priority 0;
    iif lo accept; ct state established accept; tcp dport 3128 accept; reject; }; }"""


def write(cluster, name, text):
    path = pathlib.Path(cluster.folder, name)
    path.write_text(text)
    return str(path)


def proxy_log(cluster):
    return pathlib.Path(cluster.folder, "proxy.log").read_text()


def kith(cluster, *words):
    with inside(cluster.host(cluster.peers[0])):  # the client cannot reach the registry either
        return cluster.peers[0].kith(*words, timeout=300)


def images_use_it(cluster):
    """The host looks the tag up and pulls the image through the proxy. The container does not get the setting."""
    kith(cluster, "backups", "init")
    kith(cluster, "secret", "set", "shop-s3", write(cluster, "s3", "aws_access_key_id = tester\naws_secret_access_key = test-secret\n"))
    web = {"image": IMAGE, "expose": [80], "volumes": ["data:/data"],
           "x-kith": {"ingress": "shop.example", "backup": {"to": "s3:http://s3.example:9000/bucket", "credentials": "shop-s3"}}}
    project = {"name": "shop", "services": {"web": web}, "volumes": {"data": {}}}
    kith(cluster, "deploy", "-f", write(cluster, "compose.yaml", json.dumps(project)))
    expect_in("the proxy's log", "/v2/site/manifests/1 ", proxy_log(cluster))
    expect_not_in("the container's environment", "proxy", cluster.execute("shop-web", "env").lower())


def certificates_use_it(cluster):
    """The check of the name and the order go through the proxy."""
    kith(cluster, *cluster.ca.enable_words())
    wait("the certificate", lambda: not cluster.ca.handshake(cluster.address(1), "shop.example").startswith("!"), 120, 0.5)


def backups_use_it(cluster):
    """A backup and its restore go through the proxy."""
    cluster.execute("shop-web", "sh", "-c", "echo saved >/data/note")
    kith(cluster, "backups", "run", "shop-web")
    cluster.execute("shop-web", "sh", "-c", "echo later >/data/note")
    kith(cluster, "stop", "shop-web", "--wait")
    kith(cluster, "restore", "shop-web")
    kith(cluster, "start", "shop-web", "--wait")
    expect("the restored file", cluster.execute("shop-web", "cat", "/data/note"), "saved\n")
    expect_not_in("the log of kithd", PASSWORD, pathlib.Path(cluster.folder, "h1.log").read_text())


def start_server(cluster, exits, name, port, argv, env=None):
    with open(os.path.join(cluster.folder, name + ".log"), "wb") as log, inside(cluster.outside):
        process = subprocess.Popen(argv, env=env, stdout=log, stderr=log)
    exits.callback(process.wait)
    exits.callback(process.kill)
    wait(name, lambda: run_in(cluster.outside, "ss", "-Hltn", "sport = %d" % port), 60)


def start_outside(cluster, exits):
    tinyproxy, minio = program("tinyproxy-bin", "tinyproxy"), os.environ.get("KITH_MINIO") or from_conda("minio-server", "2025", "minio")
    images.registry_program()
    ca = cluster.ca = exits.enter_context(Pebble(cluster.outside, cluster.outside_address, cluster.folder))
    ca.resolve("shop.example", cluster.address(1))
    for name in ("registry.example", "s3.example"):
        ca.resolve(name, cluster.outside_address)
    cluster.probe_image()
    with inside(cluster.outside):
        images.Registry(cluster.folder, cluster.outside_address + ":5000").push(cluster.layout, "probe", "site:1")
    start_server(cluster, exits, "minio", 9000, [minio, "server", "--address", ":9000", os.path.join(cluster.folder, "buckets")],
                 {"MINIO_ROOT_USER": "tester", "MINIO_ROOT_PASSWORD": "test-secret", "MINIO_BROWSER": "off", "MINIO_UPDATE": "off",
                  "HOME": cluster.folder, "PATH": os.environ["PATH"]})
    config = write(cluster, "proxy.conf", "Port 3128\nTimeout 600\nMaxClients 100\nLogLevel Connect\nBasicAuth kith %s\n" % PASSWORD)
    start_server(cluster, exits, "proxy", 3128, [*ca.resolver_prefix(), tinyproxy, "-d", "-c", config])
    run_in(cluster.outside, "sh", "-c", "echo 0 >/proc/sys/net/ipv4/icmp_ratelimit")
    run_in(cluster.outside, "nft", "-f", "-", text=ONLY_THE_PROXY)


def main():
    images.need("restic", "lego")
    os.environ["PATH"] = os.path.dirname(debian_haproxy()) + ":" + os.environ["PATH"]
    with NetworkedCluster(1) as cluster, contextlib.ExitStack() as exits:
        start_outside(cluster, exits)
        registries = write(cluster, "registries.conf", '[[registry]]\nlocation = "registry.example:5000"\ninsecure = true\n')
        peer = cluster.peers[0]
        peer.prefix = [*cluster.ca.resolver_prefix(), "sh", "-c", 'mount --bind "$0" /etc/containers/registries.conf && exec "$@"',
                       registries]
        cluster.start("--proxy", "http://kith:%s@%s:3128" % (PASSWORD, cluster.outside_address)).wait_alive(60)
        return story(*on(cluster, images_use_it, certificates_use_it, backups_use_it))


if __name__ == "__main__":
    finish(main)
