#!/usr/bin/python3
"""The example of docs/add-ons/functions-and-queues.md, on three hosts."""
import json
import os
import pathlib
import shutil
import sys
import textwrap

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import ROOT, expect, expect_in, finish, on, story, wait  # noqa: E402
from gateway_lab import Client, GatewayLab  # noqa: E402

EXAMPLE = pathlib.Path(ROOT, "deploy/examples/receipts")


def the_page_has_the_files():
    page = pathlib.Path(ROOT, "docs/add-ons/functions-and-queues.md").read_text(encoding="utf-8")
    for path in EXAMPLE.iterdir():
        expect_in(path.name, textwrap.indent(path.read_text(encoding="utf-8"), "    "), page)


def deploy_example(lab):
    """No registry can be reached, so both services get the lab's image, and `web` this machine's Node."""
    project = shutil.copytree(EXAMPLE, pathlib.Path(lab.directory, "shop"))
    node = {"command": [shutil.which("node"), "/app/web.js"], "volumes": ["/usr:/usr:ro"]}
    (project / "compose.override.yaml").write_text(json.dumps({"services": {"web": {"image": lab.image, **node},
                                                                            "worker": {"image": lab.image}}}))
    lab.peers[0].kith("deploy", "-f", str(project / "compose.yaml"), "-f", str(project / "compose.override.yaml"), "-p", "shop",
                      timeout=300)


def an_order_gets_its_receipt(lab):
    """Through any host. An invalid one is refused."""
    deploy_example(lab)
    hosts = [Client(lab.outside, peer.addr, 8080) for peer in lab.peers]
    for client in hosts:
        wait("the web server", lambda: client.get("/unknown").status < 500, 60)
    job = hosts[0].post("/", {"cups": 2}).json["id"]
    expect("the result", [client.get("/" + job).json for client in hosts], ["2 cups of tea for 6 euros"] * 3)
    hosts[1].post("/", {"cups": 0}).expect_error(400, "invalid_input", "minimum")


def the_commands_of_the_page_work(lab):
    expect_in("the functions", "shop:price", lab.kith_on_host("functions"))
    expect("a call", lab.kith_on_host("call", "shop:price", '{"cups": 2}').strip(), "6")
    expect_in("the queues", "shop:receipts", lab.kith_on_host("queue"))
    lab.kith_on_host("queue", "retry", "shop:receipts")


def main():
    with GatewayLab() as lab:
        lab.begin(servers=3)
        return story(the_page_has_the_files, *on(lab, an_order_gets_its_receipt, the_commands_of_the_page_work))


if __name__ == "__main__":
    finish(main)
