#!/usr/bin/python3
"""A stack whose rows name uploaded files keeps both in step through a power loss, a reboot and a rollback."""
import json
import os
import re
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from cluster import eventually, expect, finish, wait  # noqa: E402
from copy_lab import sh  # noqa: E402
from sites import PATIENCE_S, Sites  # noqa: E402

INSERT = """#!/bin/sh
echo "$QUERY_STRING" >>/rows/table
printf 'Content-Type: text/plain\\n\\n'
"""
UPLOAD = """for n in $(seq 6000); do
  name=$(cat /proc/sys/kernel/random/uuid)
  touch /uploads/$name && timeout 2 wget -qO- http://db/cgi-bin/insert?$name
  sleep 0.2
done
"""


def deploy(site, stack, together=True, uploads="uploads:/uploads", version="1", **options):
    """On their own, the rows would be copied far more often than the uploads."""
    common = {"image": f"oci:{site.directory}/layout:app", "restart": "always", "stop_signal": "SIGKILL"}
    services = {"db": {**common, "command": "httpd -f -p 0.0.0.0:80 -h /srv", "volumes": ["rows:/rows"], "environment": {"V": version},
                       "x-kith": {"min_up": "200ms", "data": {"copies": 1, "every": "2s", "failover_wait": "1s"}}},
                "web": {**common, "command": "sh /upload", "volumes": [uploads], "x-kith": {"min_up": "200ms"}}}
    path = site.directory / "compose.yaml"
    path.write_text(json.dumps({"name": stack, "services": services, "volumes": {"rows": {}, "uploads": {}},
                                "x-kith": {"data": {"copies": 1, "every": "1h", "failover_wait": "1s", "together": together}}}))
    return site.run("deploy", "-f", str(path), **options)


def read_lines(site, service, command):
    return set(wait(command, lambda: site.shell(service, command).split(), PATIENCE_S, 0.5))


def check_rows(site, kept=frozenset()):
    """Waits for new rows, and returns all."""
    before = read_lines(site, "shop-db", "cat /rows/table")
    wait("new rows", lambda: len(read_lines(site, "shop-db", "cat /rows/table") - before) > 3, PATIENCE_S, 0.5)
    rows = read_lines(site, "shop-db", "cat /rows/table")
    expect("rows without their file", rows - read_lines(site, "shop-web", "ls /uploads"), set())
    expect("lost rows", kept - rows, set())
    return rows


def a_running_stack_is_tied(site):
    """Volumes on two hosts are refused, and the command in the refusal helps."""
    site.run("volume", "create", "shop_rows", "--stack", "shop", "--host", "h2")
    site.run("volume", "create", "shop_uploads", "--stack", "shop", "--host", "h3")
    deploy(site, "shop", together=False)
    rows = check_rows(site)
    refusal = deploy(site, "shop", check=False).stderr
    remedies = re.findall("`kith (volume move [^`]+)`", refusal)
    expect("the remedies in " + refusal, len(remedies), 1)
    site.run(*remedies[0].split())
    deploy(site, "shop")
    expect("subvolumes after the deploy", len({os.path.realpath(site.files(name) + "/../..") for name in ("shop_rows", "shop_uploads")}), 1)
    check_rows(site, rows)


def no_row_lacks_its_file_after_a_power_loss(site):
    """Both volumes continue from one pass."""
    site.await_protected("shop_uploads")
    rows, home = check_rows(site), site.home("shop_uploads")
    site.await_pass("shop_rows")
    home.lose_power()
    site.await_volume("shop_uploads", "the failover", lambda v: v["host"] != home.name)
    check_rows(site, rows)
    home.start()
    site.wait_alive(PATIENCE_S)


def a_rollback_with_data_works_after_a_reboot(site):
    """The reboot hands the volumes to their standby, and the snapshot follows without a second copy of unchanged data."""
    site.shell("shop-db", "head -c 8000000 /dev/urandom >/rows/large")
    before = check_rows(site)
    deploy(site, "shop", version="2")
    so_far = check_rows(site)
    later = check_rows(site) - so_far
    site.await_protected("shop_rows")
    home = site.home("shop_rows")
    home.shut_down()
    successor = site.await_volume("shop_rows", "the handover", lambda v: v["host"] != home.name)["host"]
    home.start()
    site.wait_alive(PATIENCE_S)
    eventually("the snapshots", site.peers, lambda peer: {(s["host"], s["state"]) for s in peer.ask("volume", "snapshots", "shop_rows")},
               {(successor, "ready")}, PATIENCE_S)
    saved = site.named(successor).in_pool("*/saved/*")[-1]
    total, exclusive = map(int, sh("btrfs", "filesystem", "du", "--raw", "-s", saved).splitlines()[1].split()[:2])
    expect(f"{exclusive} of {total} bytes", exclusive < 1e6 < total, True)
    site.run("release", "rollback", "-p", "shop", "--with-data")
    expect("rows of the later release", check_rows(site, before) & later, set())
    site.run("down", "shop", "--volumes")


def a_new_stack_starts_on_one_host(site):
    """That includes an anonymous volume."""
    deploy(site, "blog", uploads="/uploads")
    [directory] = [v["name"] for v in site.ask("volumes", "blog") if v["services"] == ["blog-web"]]
    site.await_protected(directory)
    [snapshot] = site.ask("volume", "snapshot", "blog_rows")
    expect("the volumes of a snapshot", sorted(snapshot["volumes"]), [directory, "blog_rows"])


def main():
    images.need("nft")
    with Sites(eu=3) as sites:
        files = {"srv": None, "srv/cgi-bin": None, "srv/cgi-bin/insert": INSERT, "upload": UPLOAD}
        images.write_image(str(sites["eu"].directory / "layout"), "app", [images.layer(files)], {"Env": ["PATH=/bin"]})
        sites.start()
        return sites.play(a_running_stack_is_tied, no_row_lacks_its_file_after_a_power_loss, a_rollback_with_data_works_after_a_reboot,
                          a_new_stack_starts_on_one_host, fixture=sites["eu"])


if __name__ == "__main__":
    finish(main)
