#!/usr/bin/python3
"""A stack whose rows name uploaded files keeps both in step through a power loss, a reboot, restores and rollbacks."""
import json
import os
import re
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from cluster import eventually, expect, expect_in, finish, wait  # noqa: E402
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


def deploy(site, stack, *flags, together=True, uploads="uploads:/uploads", version="1", **options):
    """On their own, the rows would be copied far more often than the uploads."""
    common = {"image": f"oci:{site.directory}/layout:app", "restart": "always", "stop_signal": "SIGKILL"}
    services = {"db": {**common, "command": "httpd -f -p 0.0.0.0:80 -h /srv", "volumes": ["rows:/rows"], "environment": {"V": version},
                       "x-kith": {"min_up": "200ms", "data": {"copies": 1, "every": "2s", "failover_wait": "1s"}}},
                "web": {**common, "command": "sh /upload", "volumes": [uploads], "x-kith": {"min_up": "200ms"}}}
    path = site.directory / "compose.yaml"
    backup = {"to": str(site.directory / "backups"), "every": "744h"}
    path.write_text(json.dumps({"name": stack, "services": services, "volumes": {"rows": {}, "uploads": {}},
                                "x-kith": {"data": {"copies": 1, "every": "1h", "failover_wait": "1s", "together": together},
                                           **({"backup": backup} if stack == "blog" else {})}}))
    return site.run("deploy", "-f", str(path), *flags, **options)


def output_of(site, *words):
    """Returns all that a successful command prints."""
    done = site.run(*words, check=False)
    expect("the exit status after " + done.stderr, done.returncode, 0)
    return done.stdout + done.stderr


def await_retained(site, volume, reason):
    return wait(f"retained data of {volume}", lambda: [item for item in site.ask("volume", "retained")
                                                       if (item["name"], item["reason"]) == (volume, reason)], PATIENCE_S, 0.5)[0]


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


def lose_upload(site, rows, uploads_path):
    """The host loses power after the upload `lost` and its row, which no pass has copied."""
    home, rows_path = site.home(rows), site.files(rows)
    site.await_pass(rows)
    home.signal(signal.SIGSTOP)
    sh("sh", "-ec", 'touch "$1/lost"; echo lost >>"$0/table"; sync -f "$0"', rows_path, uploads_path)
    home.lose_power()
    site.await_volume(rows, "the failover", lambda v: v["host"] != home.name)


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
    snapshots = {name: site.ask("volume", "snapshot", name)[0]["id"] for name in ("shop_rows", "shop_uploads")}
    plan = deploy(site, "shop", "--dry-run")
    joining = re.findall(r"the snapshots of (\w+) can no longer be restored", plan)
    expect("the joining volumes in " + plan, len(joining), 1)
    deploy(site, "shop")
    expect("subvolumes after the deploy", len({os.path.realpath(site.files(name) + "/../..") for name in ("shop_rows", "shop_uploads")}), 1)
    check_rows(site, rows)
    expect_in("the plan", "its volumes stay tied", deploy(site, "shop", "--dry-run", together=False))
    expect_in("the refusal", "has left the copy set", site.refusal("volume", "restore", joining[0], snapshots.pop(joining[0])))
    expect_in("an earlier snapshot", f"does not restore {joining[0]}", output_of(site, "volume", "restore", *snapshots.popitem()))
    check_rows(site)


def no_row_lacks_its_file_after_a_power_loss(site):
    """Both volumes continue from one pass."""
    site.await_protected("shop_uploads")
    rows, home = check_rows(site), site.home("shop_uploads")
    lose_upload(site, "shop_rows", site.files("shop_uploads"))
    check_rows(site, rows)
    home.start()
    site.wait_alive(PATIENCE_S)


def retained_data_are_restored_together(site):
    """The lost row returns with its file, which ends both incidents. The restore can be undone from the other volume."""
    site.run("volume", "move", "shop_rows", await_retained(site, "shop_rows", "failover")["host"], "--wait")
    before = check_rows(site)
    expect("the lost row", "lost" in before, False)
    lost = await_retained(site, "shop_rows", "failover")["id"]
    output = output_of(site, "volume", "restore", "shop_rows", lost)
    check_rows(site, {"lost"})
    expect_in("the output", "restored to the same instant: shop_uploads", output)
    eventually("incidents", site.peers, lambda peer: [v["name"] for v in peer.ask("volumes") if v.get("lost_writes")], [], PATIENCE_S)
    replaced = await_retained(site, "shop_uploads", "restore")["id"]
    site.run("volume", "discard", await_retained(site, "shop_uploads", "failover")["id"])
    expect_in("the warning", "keep their present data: shop_uploads", output_of(site, "volume", "restore", "shop_rows", lost))
    site.run("volume", "restore", "shop_uploads", replaced)
    expect("the lost row", "lost" in check_rows(site, before), False)


def a_rollback_names_what_it_replaces(site):
    """The snapshot in its output brings the later rows and uploads back."""
    deploy(site, "shop", version="3")
    later = check_rows(site)
    output = output_of(site, "rollback", "shop-db", "--with-data", "--wait")
    for part in ("restores shop_rows, shop_uploads", "shop-web", "kept as the snapshot"):
        expect_in("the output", part, output)
    [kept] = re.findall(r"kept as the snapshot (\w+)", output)
    expect_in("the output", "shop_uploads", output_of(site, "volume", "restore", "shop_rows", kept))
    check_rows(site, later)
    deploy(site, "shop")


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
    expect_in("the output", "shop_uploads", output_of(site, "release", "rollback", "-p", "shop", "--with-data"))
    expect("rows of the later release", check_rows(site, before) & later, set())
    site.run("down", "shop", "--volumes")


def a_new_stack_starts_on_one_host(site):
    """That includes an anonymous volume."""
    (site.directory / "backups").mkdir()
    site.run("backups", "init")
    deploy(site, "blog", uploads="/uploads")
    [directory] = [v["name"] for v in site.ask("volumes", "blog") if v["services"] == ["blog-web"]]
    site.await_protected(directory)
    [snapshot] = site.ask("volume", "snapshot", "blog_rows")
    expect("the volumes of a snapshot", sorted(snapshot["volumes"]), [directory, "blog_rows"])


def an_anonymous_volume_is_restored_too(site):
    """Its files are laid out differently from those of a named volume."""
    home = site.home("blog_rows")
    site.shell("blog-web", "touch /uploads/marker")
    lose_upload(site, "blog_rows", sh("find", *home.in_pool("*/live-*"), "-name", "marker", "-printf", "%h"))
    home.start()
    site.wait_alive(PATIENCE_S)
    site.run("volume", "move", "blog_rows", home.name, "--wait")
    expect("the lost upload", "lost" in read_lines(site, "blog-web", "ls /uploads"), False)
    site.run("volume", "restore", "blog_rows", await_retained(site, "blog_rows", "failover")["id"])
    expect_in("the uploads", "lost", read_lines(site, "blog-web", "ls /uploads"))


def a_restored_backup_names_the_other_volumes(site):
    """Each service has its own backups."""
    site.run("backups", "run", "blog-db")
    expect_in("the warning", "`kith restore blog-web`", output_of(site, "restore", "blog-db"))


def main():
    images.need("nft", "restic")
    with Sites(eu=3) as sites:
        files = {"srv": None, "srv/cgi-bin": None, "srv/cgi-bin/insert": INSERT, "upload": UPLOAD}
        images.write_image(str(sites["eu"].directory / "layout"), "app", [images.layer(files)], {"Env": ["PATH=/bin"]})
        sites.start()
        return sites.play(a_running_stack_is_tied, no_row_lacks_its_file_after_a_power_loss, retained_data_are_restored_together,
                          a_rollback_names_what_it_replaces, a_rollback_with_data_works_after_a_reboot, a_new_stack_starts_on_one_host,
                          an_anonymous_volume_is_restored_too, a_restored_backup_names_the_other_volumes, fixture=sites["eu"])


if __name__ == "__main__":
    finish(main)
