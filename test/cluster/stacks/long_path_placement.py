#!/usr/bin/python3
"""A new service runs where its host path has data, whichever client deploys it. Each host has its own files below one directory."""
import json
import os
import pathlib
import signal
import sys

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE / path) for path in ("../../../scripts/lib", "../../support/labs")]
import images  # noqa: E402
from api_client import owner_token, request  # noqa: E402
from cluster import expect, finish, on, story, wait  # noqa: E402
from separate_hosts import SeparateHosts  # noqa: E402
from test_stacks import Project, has  # noqa: E402


def make_project(cluster, name, *owners):
    for peer in owners:
        directory = pathlib.Path(f"/proc/{peer.process.pid}/root{cluster.disk}/{name}")
        directory.mkdir()
        (directory / "rows").write_text(peer.name)
    return Project(cluster, name, f"services: {{db: {{<<: *base, volumes: ['{cluster.disk}/{name}:/files']}}}}")


def put(p, status):
    peer = p.cluster.peers[0]
    body = {"compose": (p.path / "compose.yaml").read_text().replace("${IMAGES}:plain", "box:1")}
    response = request(peer, "PUT", "/api/v1/stacks/" + p.path.name, owner_token(peer), json.dumps(body).encode())
    expect("the status of " + response[1], response[0], status)
    return response[1]


def the_host_with_the_data_is_chosen(cluster):
    for peer in cluster.peers:
        typed, pasted = (make_project(cluster, f"{name}{peer.number}", peer) for name in ("typed", "pasted"))
        for p, output in ((typed, typed.kith("deploy", notes=True)), (pasted, put(pasted, 202))):
            has(output, f"db: runs on {peer.name}, which has")
            rows = wait("the container", lambda p=p: cluster.peers[0].kith("exec", p.path.name + "-db", "--", "cat", "/files/rows"), 120)
            expect("its rows", rows, peer.name)
        expect("the next plan", typed.plan(), {"db": ("unchanged", [])})


def data_on_two_hosts_are_refused(cluster):
    p = make_project(cluster, "both", *cluster.peers)
    for output in (p.kith("deploy", status=1), put(p, 409)):
        has(output, "have data there", "node.hostname")


def a_silent_host_may_have_the_data(cluster):
    p = make_project(cluster, "unknown", cluster.peers[1])
    cluster.peers[1].signal(signal.SIGSTOP)
    for output in (p.kith("deploy", status=1), put(p, 409)):
        has(output, "does not respond and may have its data")
    cluster.peers[1].signal(signal.SIGCONT)


def main():
    images.need()
    with SeparateHosts(2) as cluster:
        cluster.layout, cluster.disk = cluster.directory + "/images", cluster.directory + "/disk"
        os.mkdir(cluster.disk)
        images.write_image(cluster.layout, "plain", [images.layer({})], {"Env": ["PATH=/bin"], "Cmd": ["sleep", "1000"]})
        for peer in cluster.peers:
            peer.hidden = (cluster.disk,)
        cluster.start().wait_alive(60)
        cluster.peers[0].kith("push", f"oci:{cluster.layout}:plain", "--as", "box:1", timeout=120)
        return story(*on(cluster, the_host_with_the_data_is_chosen, data_on_two_hosts_are_refused, a_silent_host_may_have_the_data))


if __name__ == "__main__":
    finish(main)
