#!/usr/bin/python3
"""A changed placement constraint moves no running instance. Every deploy says so, until the advised command has moved it."""
import pathlib
import sys
from typing import Any

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE / path) for path in ("../../../scripts/lib", "../../support/labs")]
import images  # noqa: E402
from cluster import Cluster, expect, expect_not_in, finish, on, story, wait  # noqa: E402
from test_stacks import Project, has  # noqa: E402

WARNING = "runs on h1, which its placement constraints exclude"


def find_hosts(cluster: Any, service: str) -> list[str]:
    names = {member["id"]: member["name"] for member in cluster.peers[0].ask("members")}
    return [names[i["node"]] for i in cluster.peers[0].ask("instances", service) if i["state"] == "running"]


def change_constraint(cluster: Any, name: str, keys: str, advice: str) -> Project:
    text = "services: {app: {<<: *base, %s deploy: {placement: {constraints: [node.hostname == h1]}}}}\nvolumes: {rows: }"
    p = Project(cluster, name, text % keys)
    expect_not_in("the first deploy", WARNING, p.kith("deploy", notes=True))
    file = p.path / "compose.yaml"
    file.write_text(file.read_text().replace("== h1", "== h2"))
    for _ in range(2):
        output = p.kith("deploy", notes=True)
        expect("the hosts", find_hosts(cluster, name + "-app"), ["h1"])
        has(output, WARNING, "`kith %s`" % advice)
    return p


def follow_advice(p: Project, advice: str) -> None:
    p.cluster.peers[0].kith(*advice.split())
    wait("the move", lambda: find_hosts(p.cluster, p.path.name + "-app") == ["h2"], 60)
    expect_not_in("the next deploy", "placement constraints", p.kith("deploy", notes=True))


def a_stateless_service(cluster: Any) -> None:
    follow_advice(change_constraint(cluster, "plain", "", "instance move plain-app"), "instance move plain-app")


def a_service_with_a_volume(cluster: Any) -> None:
    """Its data follow."""
    p = change_constraint(cluster, "data", "volumes: ['rows:/rows'],", "volume move data_rows")
    cluster.peers[0].kith("exec", "data-app", "--", "sh", "-c", "echo row >/rows/file")
    follow_advice(p, "volume move data_rows")
    expect("the data", cluster.peers[0].kith("exec", "data-app", "--", "cat", "/rows/file"), "row\n")


def main() -> int:
    images.need()
    with Cluster(2) as cluster:
        cluster.layout = cluster.directory + "/images"
        images.write_image(cluster.layout, "plain", [images.layer({})], {"Env": ["PATH=/bin"], "Cmd": ["sleep", "1000"]})
        cluster.start().wait_alive(60)
        return int(story(*on(cluster, a_stateless_service, a_service_with_a_volume), independent=True))


if __name__ == "__main__":
    finish(main)
