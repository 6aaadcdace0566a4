#!/usr/bin/python3
"""Standby clusters that cannot hold a stack: by a residency rule, a full disk, their realm's settings, or release 0.3.0."""
import os
import pathlib
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
import images  # noqa: E402
from cluster import Skipped, eventually, expect, expect_in, finish, wait  # noqa: E402
from sites import PATIENCE_S, Sites  # noqa: E402

PORTS = {"crm": 8080, "blog": 8081, "wiki": 8082}
COMPOSE = """services:
  db:
    image: oci:%s:box
    command: httpd -f -p 0.0.0.0:80 -h /rows
    restart: always
    stop_signal: SIGKILL
    ports: ["%d:80"]
    volumes: ["rows:/rows"]
    x-kith: {min_up: 200ms}
volumes: {rows: {}}
"""


def deploy(sites, stack):
    eu = sites["eu"]
    (eu.directory / "compose.yaml").write_text(COMPOSE % (eu.directory / "layout", PORTS[stack]))
    eu.run("deploy", "-p", stack, "-f", str(eu.directory / "compose.yaml"))
    eu.shell(stack + "-db", "echo row >/rows/row")


def await_row(sites, name, stack):
    eventually("the row", [sites[name]], lambda site: sites.get(site, PORTS[stack], "/row"), "row", PATIENCE_S)


def await_missing(site, stack, text):
    site.await_realm(stack, repr(text), lambda realm: any(text in line for line in realm["missing"]))


def set_residency(site, places, volumes="crm_rows"):
    (site.directory / "rules.yaml").write_text("residency: customers\nmatch: {volumes: [%s]}\nstay: [%s]\n" % (volumes, places))
    site.run("residency", str(site.directory / "rules.yaml"))


def residency_withholds_a_volume(sites):
    """Nothing of the volume crosses while a rule forbids it, and a later rule withdraws the copy."""
    eu, us = sites["eu"], sites["us"]
    deploy(sites, "crm")
    eu.shell("crm-db", "head -c 16000000 /dev/urandom >/rows/large")
    set_residency(eu, "EU")
    sites.create_realm("crm", "eu", "us", "--every", "2s")
    await_missing(us, "crm", "the residency rule customers withholds it")
    expect("what is withheld", eu.ask("bridge", "us")[0]["held"], ["crm_rows (customers)"])
    wait("two snapshots", lambda: len(eu.peers[0].in_pool("*/snap/*")) > 1, PATIENCE_S)
    us.let_react(3)
    expect(f"the pool, after {sites.line.bytes} bytes", (us.peers[0].in_pool("*"), sites.line.bytes < 8e6), ([], True))
    expect_in("the refusal", "residency rule", us.refusal("takeover", "crm", "--force"))
    set_residency(eu, "EU, US")
    expect("the copies", us.await_copy("crm")["volumes"], ["crm_rows"])
    set_residency(eu, "EU")
    wait("the deletion of the copy", lambda: not os.path.exists(us.peers[0].pool + ".img"), PATIENCE_S, 0.5)
    await_row(sites, "eu", "crm")


def definitions_alone_start_nothing_empty(sites):
    """A realm that copies only definitions, as those of release 0.3.0 do, refuses to start on an empty volume."""
    us = sites["us"]
    deploy(sites, "blog")
    expect_in("the response", "are not copied", sites.create_realm("blog", "eu", "us", "--definitions-only"))
    await_missing(us, "blog", "would start with an empty volume")
    expect_in("the refusal", "copies only definitions", us.refusal("takeover", "blog"))
    await_row(sites, "eu", "blog")


def a_full_standby_is_reported(sites):
    """Both clusters name the cause, nothing stops, and the takeover works once there is room."""
    eu, us = sites["eu"], sites["us"]
    filler, disk = os.path.join(us.peers[0].data, "filler"), os.statvfs(us.peers[0].data)
    subprocess.run(["fallocate", "--length", str(disk.f_bavail * disk.f_frsize - (100 << 20)), filler], check=True)
    eu.run("standby", "new", "blog", "us", "--services", "blog-*", "--every", "2s")
    for site in (us, eu):
        await_missing(site, "blog", "the last pass to h1 failed")
    expect_in("the refusal", "free", us.refusal("takeover", "blog"))
    await_row(sites, "eu", "blog")
    os.unlink(filler)
    us.take_over("blog")
    await_row(sites, "us", "blog")


def a_replaced_volume_is_kept_aside(sites):
    """The copy of a lost volume neither delays a takeover nor returns under its name, and residency rules still cover it."""
    eu, us = sites["eu"], sites["us"]
    eu.await_copy("blog")
    us.peers[0].lose_power()
    os.unlink(us.peers[0].pool + ".img")
    us.start()
    wait("the replacement", lambda: not us.run("volume", "move", "blog_rows", "--empty", check=False).returncode, PATIENCE_S, 1)
    us.wait_healthy(PATIENCE_S, services=["blog-db"])
    us.shell("blog-db", "echo later >/rows/row")
    eu.take_over("blog")
    eventually("the row", [eu], lambda site: sites.get(site, PORTS["blog"], "/row"), "later", PATIENCE_S)
    old, = (name for name in us.await_copy("blog")["volumes"] if name.startswith("blog_rows.old-"))
    expect("the previous row", pathlib.Path(eu.files(old), "row").read_text(), "row\n")
    set_residency(eu, "EU", "crm_rows, blog_rows")
    us.await_realm("blog", "no copies", lambda realm: not realm["volumes"])


def an_old_standby_cannot_take_a_stack(sites):
    """Release 0.3.0 would stop the stack and fail to start it. It still takes over a plain service."""
    eu, old = sites["eu"], sites["old"]
    sites.bridge("eu", "old")
    deploy(sites, "wiki")
    eu.run("apply", eu.service_file({"service": "plain-job", "run": {"exec": ["sleep", "1h"]}}))
    for realm in ("wiki", "plain"):
        sites.create_realm(realm, "eu", "old")
    eu.await_realm("wiki", "the reason", lambda realm: "cannot hold stacks and volumes: upgrade it" in realm["why"])
    expect("equal", eu.realm("wiki")["equal"], False)
    old.await_realm("wiki", "an incomplete copy", lambda realm: "no complete copy" in realm["why"])
    eu.refusal("verify", "wiki")
    old.refusal("takeover", "wiki")
    await_row(sites, "eu", "wiki")
    for site in (old, eu):
        site.await_realm("plain", "the copy", lambda realm: realm["equal"] and realm["state"] == "standby")
        wait("the takeover", lambda: site.run("takeover", "plain", check=False) and site.realm("plain")["state"] == "active", PATIENCE_S, 1)
        site.wait_healthy(PATIENCE_S, services=["plain-job"])


def an_upgraded_standby_takes_the_stack(sites):
    """The realm completes its copy without a further command."""
    old = sites["old"]
    old.build = sites["eu"].build
    expect_in("a new client", "copies no volumes", old.refusal("standby", "new", "x", "eu", "--services", "x-*", "--every", "5s"))
    old.peers[0].kill()
    old.start()
    old.wait_alive(PATIENCE_S)
    expect_in("a change in the standby", "in the active cluster", old.refusal("standby", "new", "wiki", "eu", "--services", "wiki-*"))
    old.take_over("wiki")
    await_row(sites, "old", "wiki")


def main():
    if not (release := os.environ.get("KITH_BUILD_0_3_0")):
        raise Skipped("$KITH_BUILD_0_3_0 is not set")
    with Sites({"old": release}, eu=1, us=1, old=1) as sites:
        sites.start()
        images.write_image(str(sites["eu"].directory / "layout"), "box", [images.layer({})], {"Env": ["PATH=/bin"]})
        sites["us"].run("cluster", "place", "US")
        sites.line = sites.bridge("eu", "us")
        return sites.play(residency_withholds_a_volume, definitions_alone_start_nothing_empty, a_full_standby_is_reported,
                          a_replaced_volume_is_kept_aside, an_old_standby_cannot_take_a_stack, an_upgraded_standby_takes_the_stack)


if __name__ == "__main__":
    finish(main)
