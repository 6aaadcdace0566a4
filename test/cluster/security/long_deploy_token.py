#!/usr/bin/python3
"""The role deploy:STACK releases a stack with backups, copies and a host path, and cannot weaken them."""
import copy
import json
import os
import pathlib
import re
import subprocess
import sys
import textwrap
from unittest import mock

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import ROOT, expect, expect_in, finish, on, story, wait  # noqa: E402
from copy_lab import CopyCluster  # noqa: E402
from fetch import from_conda  # noqa: E402


def as_ci(lab, *words):
    with mock.patch.dict(os.environ, KITH_TOKEN=lab.token_text):
        done = lab.run(*words, check=False)
    return done.returncode, done.stdout + done.stderr


def write_project(lab, services):
    path = pathlib.Path(lab.folder, "compose.yaml")
    path.write_text(json.dumps({"name": "shop", "services": services, "volumes": {"rows": {}, "other": {}}}))
    return ["-f", str(path)]


def expect_denied(lab, reason, *words):
    status, said = as_ci(lab, *words)
    expect("%s: %s" % (words, said), (status, "Permission denied" in said, reason in said), (1, True, True))


def an_administrator_approves_by_deploying(lab):
    """The token is refused before that. Afterwards it releases both services, and rolls back."""
    web = {"image": lab.image, "command": ["sleep", "1000"], "network_mode": "none", "init": True, "volumes": ["/usr:/usr:ro"]}
    lab.services = {"web": {**web, "network_mode": "host"}, "db": {**web, "volumes": ["/usr:/usr:ro", "rows:/data"], "x-kith": {
        "data": {"copies": 1, "snapshots": 2}, "backup": {"to": os.path.join(lab.folder, "backups"), "every": "24h"}}}}
    os.mkdir(os.path.join(lab.folder, "backups"))
    lab.run("backups", "init")
    lab.run("push", "-p", "shop", lab.image, "--as", "base:1")
    for service in lab.services.values():
        service["image"] = "base:1"
    lab.run("token", "create", "ci", "--role", "deploy:shop", "--out", os.path.join(lab.folder, "ci.token"))
    lab.token_text = pathlib.Path(lab.folder, "ci.token").read_text().strip()
    expect_denied(lab, "node:*", "deploy", *write_project(lab, lab.services))
    lab.run("deploy", *write_project(lab, lab.services))
    plan = ["deploy", "--dry-run", *write_project(lab, lab.services)]
    expect_in("the plan of the same file", lab.run(*plan), as_ci(lab, *plan)[1])
    for service in lab.services.values():
        service["environment"] = {"VERSION": "2"}
    for words, version in ((["deploy", *write_project(lab, lab.services)], "2"), (["release", "rollback", "-p", "shop"], "")):
        status, said = as_ci(lab, *words)
        expect(said, status, 0)
        expect("the version", lab.run("exec", "shop-db", "--", "sh", "-c", "echo $VERSION").strip(), version)
    expect_in("the author", "ci", lab.run("releases", "shop").split())
    expect("its images", [image["services"] for image in json.loads(as_ci(lab, "-o", "json", "images")[1])], [["shop-db", "shop-web"]])


def a_clean_checkout_needs_no_env_file(lab):
    """The token deploys and redeploys with the stored variables, and cannot change them."""
    lab.services["web"].update(env_file=".env", environment={"URL": "db://${PASSWORD:?}"})
    lab.services["db"].pop("environment")
    for words, password in ((["deploy", *write_project(lab, lab.services)], "first-s3cret"), (["redeploy", "-p", "shop"], "next-s3cret")):
        lab.run("env", "set", "-p", "shop", "--stage", "PASSWORD=" + password)
        status, said = as_ci(lab, *words)
        expect(said, (status, "s3cret" in said), (0, False))
        wait("the variables", lambda password=password: lab.run("exec", "shop-web", "--", "sh", "-c", "echo $PASSWORD $URL").split() == [
            password, "db://" + password], 60)
    for words in (["env", "set", "PASSWORD=mine"], ["env", "rm", "PASSWORD"], ["auto-update", "on", "1h"]):
        expect_denied(lab, "stack:shop", *words, "-p", "shop")
    del lab.services["web"]["env_file"], lab.services["web"]["environment"]


def it_cannot_weaken_or_widen(lab):
    """Each such edit is refused with its reason."""
    edits = [("backups", lambda db: db["x-kith"].pop("backup")), ("backups", lambda db: db["x-kith"]["backup"].update(keep={"last": 1})),
             ("backups", lambda db: db["x-kith"]["backup"].update(to="/tmp")), ("copies", lambda db: db["x-kith"].pop("data")),
             ("copies", lambda db: db["x-kith"]["data"].update(failover="manual")),
             ("snapshots", lambda db: db["x-kith"]["data"].update(snapshots=1)),
             ("standby", lambda db: db.update(deploy={"placement": {"constraints": ["node.hostname == h1"]}})),
             ("protected volume", lambda db: db.update(volumes=["/usr:/usr:ro", "rows:/unused", "other:/data"])),
             ("mounting /usr", lambda db: db.update(volumes=["/usr:/usr", "rows:/data"])),
             ("mounting /etc", lambda db: db["volumes"].append("/etc:/host:ro")), ("privileged", lambda db: db.update(privileged=True)),
             ("backup-password", lambda db: db["x-kith"].update(secrets={"P": "backup-password"}))]
    for reason, edit in edits:
        services = copy.deepcopy(lab.services)
        edit(services["db"])
        expect_denied(lab, reason, "deploy", *write_project(lab, services))
    expect_denied(lab, "removing a service", "deploy", "--remove-orphans", *write_project(lab, {"web": lab.services["web"]}))
    expect_denied(lab, "stack:bank", "deploy", "-p", "bank", *write_project(lab, lab.services))


def it_cannot_delete_or_replace_data(lab):
    """Nor does it run commands."""
    lab.run("volume", "snapshot", "shop_rows")
    snapshot = lab.peers[0].ask("volume", "snapshots", "shop_rows")[-1]["id"]
    for words in (["down", "shop", "--volumes"], ["down", "shop"], ["rm", "shop-db", "--purge"], ["volume", "rm", "shop_rows"],
                  ["volume", "snapshot", "shop_rows", "--remove", snapshot], ["volume", "restore", "shop_rows", snapshot],
                  ["volume", "move", "shop_rows", "--empty"], ["backups", "run", "shop-db"], ["backups", "accept", "shop-db"],
                  ["release", "rollback", "-p", "shop", "--with-data"], ["rollback", "shop-db"], ["exec", "shop-db", "--", "true"],
                  ["run", "-p", "shop", "web", "--", "true"]):
        expect_denied(lab, "", *words)
    expect("the volume's services", lab.volume("shop_rows")["services"], ["shop-db"])


def a_developer_has_the_same_approval(lab):
    """The role of a team sets variables and rolls back, alone or with deploy:shop, and cannot end the backups."""
    role = pathlib.Path(lab.folder, "role.yaml")
    role.write_text(json.dumps({"role": "team", "rules": [{"may": "see", "on": ["service:*", "node:*", "cluster"]},
                                                          {"may": "run", "on": ["stack:shop"]}]}))
    lab.run("role", "apply", str(role))
    for name, roles in (("ada", "team"), ("bob", "team,deploy:shop")):
        lab.run("token", "create", name, "--role", roles, "--out", os.path.join(lab.folder, name))
        lab.token_text = pathlib.Path(lab.folder, name).read_text().strip()
        services = copy.deepcopy(lab.services)
        services["web"]["environment"] = {"AUTHOR": name, "GREETING": "${GREETING:-}"}
        for words in (["deploy", *write_project(lab, services)], ["env", "set", "GREETING=" + name], ["release", "rollback"]):
            status, said = as_ci(lab, *words, "-p", "shop")
            expect(said, status, 0)
        del services["db"]["x-kith"]["backup"]
        expect_denied(lab, "changing its backups", "deploy", *write_project(lab, services))


def the_workflow_passes_actionlint():
    """It is the one in the manual."""
    block = re.search(r"^    name: deploy\n(?:    .*\n)+", pathlib.Path(ROOT, "docs/guides/secure/ci-token.md").read_text(), re.M)[0]
    done = subprocess.run([from_conda("actionlint", "1.7"), "-"], input=textwrap.dedent(block), capture_output=True, text=True, check=False)
    expect(done.stdout + done.stderr, done.returncode, 0)


def main():
    with CopyCluster(2) as lab:
        lab.start().wait_alive(60)
        return story(*on(lab, an_administrator_approves_by_deploying, a_clean_checkout_needs_no_env_file, it_cannot_weaken_or_widen,
                         it_cannot_delete_or_replace_data, a_developer_has_the_same_approval),
                     the_workflow_passes_actionlint)


if __name__ == "__main__":
    finish(main)
