#!/usr/bin/python3
"""scripts/lint/permissions.py [--write]: the table of keys in docs/reference/permissions.md is what `needs` in proto/ declares."""
import glob
import os
import sys
import tomllib

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
import layers  # noqa: E402

PAGE = "docs/reference/permissions.md"
HEAD = "| key | also needs |\n| --- | --- |\n"
HOST = "`run` on `node:*`"
KINDS = {
    "host": HOST,
    "host_user": HOST + ", except in a container and for `auto`",
    "host_image": HOST + " for an `oci:` image",
    "host_capability": HOST + " beyond Docker's default set, and for `NET_RAW` on the host's network",
    "host_score": HOST + " below 0",
    "host_weight": HOST + " above 1024",
    "host_limit": HOST + " for `rtprio` and `nice`",
    "host_url": HOST + " for `file:`, and for a URL with `localhost` or a loopback, link-local or private-network address",
    "host_address": HOST + " for a loopback, link-local or private-network address",
    "all_services": "`run` on `service:*`",
    "service": "`run` on that service",
    "share": "`run` on the service of that name, if there is one. Without that permission the name only ever means a tag",
    "see": "`see` on that service, unless the present version names it there already",
    "ingress": "`run` on the service that [has the name](#names-and-ports)",
    "port": "`run` on the services that [have the port](#names-and-ports), and " + HOST
            + " to add one of Kith's ports: 5480 to 5490, TCP 296 and 297, UDP 5491, and those of the"
            + " [ingress](../guides/deploy/ingress.md) unless its `hosts` is `none`",
    "stack": "`run` on that stack",
    "volume": "`run` on [its owner](../concepts/stacks.md#permissions)",
    "network": "`run` on [its owners](../concepts/stacks.md#permissions)",
    "secret": "`read` on the secret",
    "publish": "`write` on the topics",
    "subscribe": "`read` on the topics",
    "stream": "`read` on the stream",
    "function": "`write` on the topic of that name",
}
# How a service file writes each field that needs a permission.
KEYS = {
    "affinity_rule.service": "place.with place.not_with place.near place.not_near",
    "artifact_spec.url": "artifact.url",
    "bus_spec.publish": "messages.publish",
    "bus_spec.streams": "messages.streams",
    "bus_spec.subscribe": "messages.subscribe",
    "container_spec.image": "run.image",
    "copies_spec.count": "data.copies",
    "copies_spec.snapshots": "data.snapshots",
    "device_spec.host": "container.devices",
    "function_spec.name": "functions",
    "ingress_name.host": "ingress",
    "mesh_share.tag": "traffic",
    "mesh_spec.certificate": "ingress.certificate",
    "mesh_spec.host": "ingress",
    "mount_spec.type": "mounts.device",
    "network_spec.mode": "network",
    "network_use.name": "network.networks",
    "port_spec.port": "ports",
    "published_port.port": "network.publish",
    "secret_use.name": "secrets",
    "stack_member.name": "stack",
    "start_dependency.service": "depends_on",
    "ulimit_spec.name": "container.ulimits",
    "usage_limits.cpu_shares": "resources.limits.cpu_shares",
}
PREFIXES = {"service_spec": "", "mesh_spec": "", "container_spec": "container.", "network_spec": "network.", "mount_spec": "mounts.",
            "volume_spec": "volumes.", "backup_spec": "backup.", "route_spec": "ingress.", "route_basic_auth": "ingress.basic_auth.",
            "route_forward_auth": "ingress.forward_auth."}


def table(proto: str) -> str:
    keys: dict[str, set[str]] = {kind: set() for kind in KINDS}
    for path in glob.glob(os.path.join(proto, "*.toml")):
        with open(path, "rb") as file:
            structs = tomllib.load(file).get("struct", [])
        for struct, field in ((s["name"], f) for s in structs for f in s["fields"] if f.get("needs", "none") != "none"):
            keys[field["needs"]].update((KEYS.get(f"{struct}.{field['name']}") or PREFIXES[struct] + field["name"]).split())
    return HEAD + "".join(f"| {', '.join(f'`{key}`' for key in sorted(keys[kind]))} | {KINDS[kind]} |\n" for kind in KINDS if keys[kind])


def rewritten(page: str, proto: str) -> str:
    before, _, rest = page.partition(HEAD)
    return before + table(proto) + "\n" + rest.partition("\n\n")[2]


def check(page: str, proto: str) -> list[str]:
    try:
        return [] if rewritten(page, proto) == page else [f"{PAGE}: the table of keys is not current"]
    except KeyError as missing:
        return [f"scripts/lint/permissions.py: no text for {missing}"]


if __name__ == "__main__":
    directory = os.path.join(layers.ROOT, "proto")
    if sys.argv[1:] == ["--write"]:
        text = rewritten(layers.read(layers.ROOT, PAGE), directory)
        with open(os.path.join(layers.ROOT, PAGE), "w", encoding="utf-8") as out:
            out.write(text)
    layers.finish(check(layers.read(layers.ROOT, PAGE), directory), "Write it again: scripts/lint/permissions.py --write")
