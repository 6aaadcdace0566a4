#!/usr/bin/python3
"""Stored variables, redeploys from the stored source, and scheduled image updates."""
import json
import os
import pathlib
import shutil
import signal
import sys
from unittest import mock

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "../../../scripts/lib"), os.path.join(HERE, ".."), os.path.join(HERE, "../../support/labs")]
import images  # noqa: E402
from cluster import Cluster, eventually, expect, expect_not_in, finish, on, story, wait  # noqa: E402
from test_api import call  # noqa: E402
from test_stacks import Project, has  # noqa: E402

SECRET = "hunter2 \"$HOME\" ${X} @kith-secret:TAG@ \x1b[2J ü"
LONG_NAME = "A_NAME_THAT_IS_LONGER_THAN_THE_KEY_OF_A_SECRET_MAY_EVER_BE_IN_A_ROW"
QUICK = 'network_mode: host, stop_signal: SIGKILL, x-kith: {stop: {after: "off"}}'
SHOP = """services:
  web: {%s, image: "%s/app:${TAG:?}", env_file: .env, environment: {URL: "db://${PASSWORD:?}/x"}, secrets: [file, variable],
        volumes: ["./site.conf:/site.conf:ro", "./static:/static:ro", "./data:/data"]}
secrets: {file: {file: key.txt}, variable: {environment: PASSWORD}}
"""


def publish(cluster, name, version, command="exec sleep 1000"):
    images.write_image(cluster.layout, version, [cluster.base, images.layer({"version": version}, links=False)],
                       {"Env": ["PATH=/bin"], "Cmd": ["sh", "-c", command]})
    cluster.registry.push(cluster.layout, version, name)


def sees(p, command, wanted):
    wait("`%s` to print %r" % (command, wanted), lambda: p.inside("web", command) == wanted, 120)


def stored(p, *flags):
    return {v["name"]: v for v in json.loads(p.kith("env", "ls", "-o", "json", *flags))["variables"]}


def send(cluster, method, path, body=None, role="admin"):
    status, _, answer = call(cluster.peers[0], method, "/stacks/" + path, body, {"Authorization": "Bearer " + cluster.tokens[role]})
    return status, answer["error"]["text"] if status >= 400 else answer


def releases(p):
    return json.loads(p.kith("releases", "-o", "json"))


def await_live(p):
    """A client may see the outcome before the release's coordinator has recorded it."""
    wait("the release to be live", lambda: releases(p)[0]["state"] == "live", 120)


def variables_replace_the_env_file(cluster):
    """They are imported before the first deploy. A secret cannot be a tag, and arrives unchanged everywhere else."""
    p = cluster.shop = Project(cluster, "shop", SHOP % (QUICK, cluster.registry.addr))
    for name, text in {"site.conf": "conf,", "static/a": "static,", "data/b": "data,", "key.txt": "key,",
                       "compose.override.yaml": "services: {web: {environment: {MORE: override}}}"}.items():
        (p.path / name).parent.mkdir(exist_ok=True)
        (p.path / name).write_text(text)
    (p.path / ".env").write_text("# saved by Notepad\r\nexport TAG=1\r\nPASSWORD='%s'\r\n%s = long\r\n" % (SECRET, LONG_NAME), "utf-16")
    p.kith("env", "import", ".env")
    (p.path / ".env").unlink()
    has(p.kith("deploy", status=1), "compose.yaml:3", "TAG is a secret variable", "--plain")
    p.kith("env", "set", "--plain", "TAG=1")
    p.kith("deploy")
    sees(p, 'echo "$URL,$%s"; cat /run/secrets/variable' % LONG_NAME, "db://%s/x,long\n%s" % (SECRET, SECRET))
    expect("the list", {name: (v["value"], v["pending"]) for name, v in stored(p).items()},
           {"TAG": ("1", False), "PASSWORD": (None, False), LONG_NAME: (None, False)})
    with mock.patch.dict(os.environ, TAG="2"):
        has(p.kith("deploy", status=1), "TAG is stored with another value")


def a_redeploy_needs_no_project(cluster):
    """Mounts, secret files and the override file come from the stored source."""
    p = cluster.shop
    shutil.rmtree(p.path)
    p.path.mkdir()
    p.write("services: {}")
    expect("the plan", [s["action"] for s in json.loads(p.kith("redeploy", "--dry-run", "-o", "json"))], ["unchanged"])
    p.kith("env", "set", "--stage", "WORD=hunter2-staged")
    expect("a staged variable", (stored(p)["WORD"]["pending"], len(releases(p))), (True, 1))
    plan = p.kith("env", "rm", LONG_NAME)
    sees(p, "cat /site.conf /static/a /data/b /run/secrets/file; echo $MORE,$WORD,$" + LONG_NAME,
         "conf,static,data,key,override,hunter2-staged,")
    await_live(p)
    expect("the arguments of a one-off container", p.kith("run", "web", "--", "echo", "hunter2 ${X}"), "hunter2 ${X}\n")
    audit = p.kith("audit", "-o", "json")
    has(audit, "1 set, 0 removed: WORD")
    expect_not_in("what is shown", "hunter2", plan + audit + p.kith("env", "ls") + p.kith("events") + p.kith("commands", "-o", "json"))
    p.kith("backup", os.path.join(cluster.folder, "state"))
    expect("the secret in a backup", b"hunter2" in pathlib.Path(cluster.folder, "state").read_bytes(), False)


def another_stack_copies_them(cluster):
    """It keeps the values that it has. The copy needs `run` on both stacks."""
    p = Project(cluster, "staging", 'services: {web: {%s, image: "%s/app:${TAG:?}", environment: [PASSWORD, WORD]}}' % (
        QUICK, cluster.registry.addr))
    p.kith("env", "set", "WORD=own")
    expect("without `run` on the source", send(cluster, "POST", "staging/variables", {"from": "shop"}, role="stager")[0], 403)
    has(p.kith("env", "copy", "shpo", status=1), "shpo has no stored variables")
    has(p.kith("env", "copy", "shop"), "2 set")
    expect("the values that are shown", {name: v["value"] for name, v in stored(p).items()}, {"TAG": "1", "PASSWORD": None, "WORD": None})
    p.kith("deploy")
    sees(p, 'echo "$WORD,$PASSWORD"', "own," + SECRET)
    p.kith("down", "--volumes")


def a_rollback_stays_in_effect(cluster):
    """Neither a moved tag, nor a stored one, nor the source of a service that was rolled back returns unasked."""
    p = cluster.shop
    publish(cluster, "app:1", "moved")
    p.kith("redeploy", "--pull")
    sees(p, "cat /version", "moved")
    await_live(p)
    p.kith("release", "rollback", "--downgrade")
    p.kith("env", "set", "WORD=a")
    sees(p, "echo $WORD $(cat /version)", "a one")
    await_live(p)
    publish(cluster, "app:2", "two")
    p.kith("env", "set", "TAG=2")
    await_live(p)
    p.kith("rollback", "web", "--wait", "--timeout", "120s")
    has(p.kith("redeploy", status=1), "shop-web runs another version", "--force")
    p.kith("release", "rollback", "--downgrade", releases(p)[1]["release"])
    has(p.kith("env", "set", "WORD=b", status=1), "TAG was taken back", "stays stored")
    has(p.kith("env", "ls"), "pending; was rolled back")
    has(cluster.peers[0].kith("redeploy", "-p", "shop", "--force", "--dry-run", check=False).stderr, "restores the value of TAG")
    p.kith("env", "set", "TAG=1")
    sees(p, "echo $WORD $(cat /version)", "b one")


def edits_over_http_are_not_lost(cluster):
    """The second of two edits is refused. `read` gives neither secrets nor the source."""
    listed = send(cluster, "GET", "shop/variables", role="reader")[1]
    expect("a reader's values", [v["value"] for v in listed["variables"]], [None, "1", None])
    change = {"set": [{"name": "WORD", "value": "c"}], "revision": listed["revision"]}
    for method, path, body in (("GET", "source", None), ("POST", "variables", change), ("POST", "redeploy", {}),
                               ("PUT", "auto-update", {})):
        expect("a reader's " + path, send(cluster, method, "shop/" + path, body, role="reader")[0], 403)
    expect("two edits", [send(cluster, "POST", "shop/variables", change)[0] for _ in range(2)], [200, 409])
    source = send(cluster, "GET", "shop/source")[1]
    expect("the files", [file["path"] for file in source["files"]], ["compose.yaml", "compose.override.yaml"])
    edit = {"path": "compose.override.yaml", "revision": source["revision"]}
    for keys in ("env_file: /etc/passwd", "volumes: ['./new:/new']", "image: 'oci:%s:one'" % cluster.layout):
        status, text = send(cluster, "POST", "shop/redeploy", {**edit, "compose": "services: {web: {%s}}" % keys})
        expect("%s: %s" % (keys, text), (status, "not in the stored source" in text), (400, True))
    edit["compose"] = source["files"][1]["compose"].replace("override", "edited")
    expect("a plan and two edits", [send(cluster, "POST", "shop/redeploy", {**edit, "dry_run": dry})[0] for dry in (True, False, False)],
           [200, 202, 409])
    sees(cluster.shop, "echo $WORD $MORE $(cat /site.conf)", "c edited conf,")
    cluster.shop.kith("down")
    expect("the variables after `kith down`", len(stored(cluster.shop)), 3)
    cluster.shop.kith("down", "--volumes")
    expect("and with --volumes", stored(cluster.shop), {})


def bad_input_changes_nothing(cluster):
    """Errors give the line, and no part of a value. Escape sequences do not reach the terminal."""
    p = Project(cluster, "input", "services: {}")
    for text, reason in ((b"A=1\nB=pa$hunter2\n", "single quotes"), (b"A=1\nhunter2\n", "bad.env:2"), (b'A=1\nB="hunter2\n', "bad.env:2"),
                         (b"# nothing\n", "no variables"), (b"A=1\rB=hunter2\r", "CR line"), (b"A=" + b"hunter2" * 5000, "32 KiB"),
                         (b"".join(b"V%d=hunter2\n" % n for n in range(2000)), "at most 512 variables")):
        (p.path / "bad.env").write_bytes(text)
        said = p.kith("env", "import", "bad.env", status=1)
        expect(said, (reason in said, "hunter2" in said), (True, False))
    has(p.kith("env", "set", "A=1", "B\x1b[2J=2", status=1), "letters, digits")
    has(p.kith("env", "rm", "A", status=1), "no stored variable")
    expect("the variables", stored(p), {})
    p.kith("env", "set", "--plain", "A=\x1b[2J\nB")
    table = p.kith("env", "ls")
    expect(table, ("\x1b" in table, len(table.splitlines()), stored(p)["A"]["value"]), (False, 2, "\x1b[2J\nB"))


def images_are_updated_on_a_schedule(cluster):
    """Two hosts make one release for each digest. A bad one is rolled back, reported and not tried again."""
    def updates():
        return [r["state"] for r in releases(p) if r["by"] == "auto-update"]

    def reports(text):
        wait(text, lambda: text in cluster.peers[0].kith("status", check=False).stdout, 180)

    publish(cluster, "blog:1", "first")
    text = "services: {web: {%s, image: '%s/blog:1', environment: [WORD]}}" % (QUICK, cluster.registry.addr)
    p = cluster.blog = Project(cluster, "blog", text, WORD="a")
    p.kith("deploy")
    p.kith("env", "set", "--stage", "WORD=b")
    has(p.kith("auto-update", "on", "2s", "wbe", status=1), "no service wbe")
    p.kith("auto-update", "on", "2s")
    reports("blog: the next check")
    publish(cluster, "blog:1", "second")
    wait("the update", lambda: updates() == ["live"], 180)
    publish(cluster, "blog:1", "broken", "exit 3")
    reports("is skipped")
    wait("the failed update", lambda: updates() == ["failed", "live"], 60)
    sees(p, "echo $WORD $(cat /version)", "a second")
    p.kith("env", "set", "--stage", "WORD=a")
    eventually("the plan of a deploy, with the good digest", cluster.peers[:1], lambda _: p.plan(), {"web": ("unchanged", [])})
    p.kith("release", "rollback", "1")
    reports("the stack was rolled back")
    p.kith("auto-update", "off")
    expect("the schedule", send(cluster, "GET", "blog")[1]["auto_update"], None)


def a_rotation_keeps_variables_and_source(cluster):
    """Both can be decrypted with the new keys."""
    p = cluster.blog
    p.kith("env", "set", "--stage", "WORD=b")
    p.kith("cluster", "rotate", "--timeout", "120s")
    p.kith("redeploy", "--detach")
    sees(p, "echo $WORD $(cat /version)", "b first")


def a_minority_does_not_redeploy(cluster):
    """Its source may be outdated, and would replace the majority's release once the partition heals."""
    p = cluster.blog
    await_live(p)
    before = len(releases(p))
    cluster.peers[1].signal(signal.SIGSTOP)  # it stays a live member for some seconds
    has(p.kith("env", "set", "WORD=c", status=1), "no majority", "--force")
    cluster.peers[1].kill()
    cluster.wait_alive(90)
    has(p.kith("env", "set", "WORD=c", status=1), "no majority", "--force")
    expect("the releases", len(releases(p)), before)
    p.kith("redeploy", "--force", "--detach")
    expect("and with --force", len(releases(p)), before + 1)


def main():
    images.need()
    with Cluster(2) as cluster:
        cluster.layout, cluster.base = os.path.join(cluster.folder, "images"), images.layer({})
        cluster.registry = images.Registry(cluster.folder, cluster.address(1) + ":5000")
        try:
            publish(cluster, "app:1", "one")
            cluster.start().wait_alive(60)
            roles = pathlib.Path(cluster.folder, "roles.yaml")
            roles.write_text("role: reader\nrules: [{may: read, on: 'stack:shop'}]\n")
            cluster.peers[0].kith("role", "apply", str(roles))
            roles.write_text("role: stager\nrules: [{may: read, on: 'stack:shop'}, {may: run, on: 'stack:staging'}]\n")
            cluster.peers[0].kith("role", "apply", str(roles))
            cluster.peers[0].kith("audit", "on")
            cluster.tokens = {role: cluster.peers[0].ask("token", "create", role, "--role", role)["token"]
                              for role in ("admin", "reader", "stager")}
            return story(*on(cluster, bad_input_changes_nothing, variables_replace_the_env_file, a_redeploy_needs_no_project,
                             another_stack_copies_them, a_rollback_stays_in_effect, edits_over_http_are_not_lost,
                             images_are_updated_on_a_schedule, a_rotation_keeps_variables_and_source, a_minority_does_not_redeploy))
        finally:
            cluster.registry.stop()


if __name__ == "__main__":
    finish(main)
