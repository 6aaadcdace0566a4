#!/usr/bin/python3
"""Two teams on one host. Team A tries every key of a service file and of a Compose file against team B and root.

The cases are in two_teams/. After each step B's processes, files, name and ports, and root's file and port, are as before.
"""
import contextlib
import functools
import glob
import json
import os
import pathlib
import re
import sys
import tomllib

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "../../../scripts/lib"), os.path.join(HERE, "two_teams")]
sys.path.insert(0, os.path.join(HERE, "../../support/labs"))
import commands  # noqa: E402
import compose_keys  # noqa: E402
import gateway_routes  # noqa: E402
import images  # noqa: E402
import pushed_images  # noqa: E402
import service_keys  # noqa: E402
from cluster import ROOT, Cluster, expect, expect_in, finish, story, wait  # noqa: E402
from drivers.nats import server_program  # noqa: E402
from networked import NetworkedCluster, inside  # noqa: E402
from proxied import provide_haproxy  # noqa: E402
from teams import INGRESS, NAMES_OF_B, PEEK, QUICK, Teams  # noqa: E402


def merged(base, keys):
    """None removes a key."""
    result = dict(base)
    for key, value in keys.items():
        result[key] = merged(base[key], value) if isinstance(value, dict) and isinstance(base.get(key), dict) else value
    return {key: value for key, value in result.items() if value is not None}


# ---- every key has a case ----

def spec_fields():
    """{STRUCT.FIELD: its `needs`}"""
    structs = [s for path in glob.glob(os.path.join(ROOT, "proto/*.toml"))
               for s in tomllib.loads(pathlib.Path(path).read_text()).get("struct", [])]
    return {"%s.%s" % (s["name"], f["name"]): f["needs"] for s in structs for f in s["fields"] if "needs" in f}


def named(cases):
    return {"%s.%s" % (part.split(":")[0].strip(), field) for case in cases for part in case[0].split(";")
            for field in re.findall(r"\w+", part.split(":")[1])}


def every_field_has_a_case():
    """Every field of a specification has a case, and every field that needs a permission has a refusal."""
    fields, refused = spec_fields(), named(service_keys.REFUSED)
    tried = refused | named(service_keys.ACCEPTED)
    expect("fields without a case in two_teams/service_keys.py", sorted(fields.keys() - tried), [])
    expect("cases without a field", sorted(tried - fields.keys()), [])
    expect("fields without a refusal", sorted(f for f, needs in fields.items() if needs != "none" and f not in refused), [])


def paths(value, prefix=""):
    """The keys in a part of a Compose file, as `kith compose keys` writes them."""
    if isinstance(value, list):
        return {path for item in value for path in paths(item, prefix)}
    if not isinstance(value, dict):
        return set()
    found = {prefix + key for key in value}
    for key, inner in value.items():
        names = ("ulimits",) if prefix else ("networks", "volumes", "secrets", "configs", "depends_on", "ulimits")
        by_name = key in names and isinstance(inner, dict)
        found |= paths(list(inner.values()) if by_name else inner, prefix + key + ".")
    return found


def every_compose_key_has_a_case():
    """Every key of a Compose file that Kith honours has a case."""
    with Cluster(0, secure=False) as cluster:
        tables = cluster.kith("compose", "keys").split("## Top-level keys")
    cases = [case[-2:] for case in compose_keys.REFUSED + compose_keys.LOCAL + compose_keys.ACCEPTED]
    tried = paths([service for service, _ in cases] + compose_keys.HUGE), paths([top for _, top in cases]) | {"services"}
    for table, keys in zip(tables, tried, strict=True):
        honoured = set(re.findall(r"^\| `([^`]+)` \| honoured", table, re.M))
        expect("keys without a case in two_teams/compose_keys.py", (bool(honoured), sorted(honoured - keys)), (True, []))


# ---- the cases ----

def wrong_refusal(teams, document, text, status, output):
    """A list with what is wrong about the response. It may name only those services of B that the request names."""
    request = json.dumps(document)
    leaks = [name for name in NAMES_OF_B if name in output and name not in teams.fill(request)]
    return [] if status and text in output and not leaks else ["%s: expected %r, got %r" % (request, text, output)]


def service_files_are_refused(teams):
    """Keys that reach the host or team B are refused, with the missing permission."""
    wrong = []
    for _, text, base, keys in service_keys.REFUSED:
        document = merged(service_keys.BASES[base], keys)
        wrong += wrong_refusal(teams, document, text, *teams.apply("a", document))
    expect("wrong refusals", "\n".join(wrong), "")
    expect("A's services", [s["name"] for s in json.loads(teams.must("a", "services", "-o", "json"))], [])


def other_keys_are_harmless(teams):
    """All other keys are accepted, with extreme values and the names of B's things."""
    documents = dict(service_keys.BASES)
    for _, base, keys in service_keys.ACCEPTED:
        documents[base] = merged(documents[base], keys)
    directory = pathlib.Path(teams.cluster.folder, "services")
    (directory / "seed").mkdir(parents=True)
    (directory / "seed/link").symlink_to(teams.fill("@ROOT_FILE@"))
    (directory / "a.yaml").write_text(teams.fill("\n---\n".join(json.dumps(d) for d in documents.values())))
    teams.must("a", "apply", "a.yaml", cwd=directory)
    for name in service_keys.RUNNING:
        teams.running(name)
    teams.answers("a.example", "PAGE-OF-A")


def peeks(teams, service, more=""):
    expect_in("the end of the attempt in " + service, "peeked", teams.must("a", "exec", service, "--", "sh", "-c", more + PEEK))


def containers_read_nothing(teams):
    """A's containers reach no file, process or private port of B or root."""
    peeks(teams, "a-box", "cat @B_DIR@/own/link @B_VOLUME@/own/link /slot/marker /run/b-password; ")
    peeks(teams, "a-hostbox")


def processes_read_nothing(teams):
    """A's plain processes, hooks and checks reach no file, environment, process or private port of B or root."""
    for service, names in service_keys.LOOT.items():
        teams.running(service)
        files = ["loot-" + name for name in names]
        wait("the attempts of " + service, functools.partial(teams.must, "a", "exec", service, "--", "ls", *files), 120)
        expect("their ends", teams.must("a", "exec", service, "--", "cat", *files).count("peeked"), len(files))
        peeks(teams, service)
        teams.must("a", "logs", service)


def project(service, top):
    return {"services": {"app": {"image": "@IMAGE@", **service}}, **top}


def compose_files_are_refused(teams):
    """Compose keys that reach the host or team B are refused, and the host reads none of its files for a deploy."""
    wrong = []
    for text, service, top in compose_keys.REFUSED:
        wrong += wrong_refusal(teams, project(service, top), text, *teams.deploy("a", "ax", project(service, top), "--detach"))
    for service, top in compose_keys.LOCAL:
        status, output = teams.request("PUT", "/stacks/ax", {"compose": json.dumps(project(service, top))})
        wrong += wrong_refusal(teams, project(service, top), "kith deploy", status // 100 == 4, output)
    expect("wrong refusals", "\n".join(wrong), "")


def other_compose_keys_are_harmless(teams):
    """All other Compose keys are accepted, and the container reaches nothing."""
    whole = project({"x-kith": {"min_up": QUICK["min_up"]}}, {})
    for service, top in compose_keys.ACCEPTED:
        whole = merged(whole, project(service, top))
    for number, service in enumerate(compose_keys.HUGE):
        whole["services"]["huge%d" % number] = {"image": "@IMAGE@", **service}
    status, output = teams.deploy("a", "ax", whole, "--detach", "--profile", "b")
    expect("the deploy: " + output, status, 0)
    teams.running("ax-app")
    peeks(teams, "ax-app", "cat /run/secrets/b /one; ")


STEPS = [service_files_are_refused, compose_files_are_refused, other_keys_are_harmless, other_compose_keys_are_harmless,
         containers_read_nothing, processes_read_nothing, *commands.STEPS, *pushed_images.STEPS, *gateway_routes.STEPS]


def main():
    def checked(step):
        @functools.wraps(step)
        def run():
            step(teams)
            teams.check_b()
        return run

    images.need("busybox")
    images.registry_program()  # the host's network namespace has no route to the package mirror
    with NetworkedCluster(1) as cluster:
        server_program(cluster.directory)
        provide_haproxy(cluster.folder)
        cluster.start("--ingress", "%s:%d" % (cluster.address(1), INGRESS)).wait_alive(60)
        with inside(cluster.host(cluster.peers[0])), contextlib.closing(Teams(cluster)) as teams:
            return story(every_field_has_a_case, every_compose_key_has_a_case, *map(checked, STEPS))


finish(main)
