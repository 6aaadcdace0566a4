#!/usr/bin/python3
"""The required cases of the JSON Schema Test Suite (draft 2020-12), sent between containers on two hosts."""
import json
import os
import pathlib
import sys
from typing import Any

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/labs"))
from cluster import Skipped, expect, finish, on, story  # noqa: E402
from drivers.nats import Nats  # noqa: E402
from gateway_lab import GatewayLab  # noqa: E402
from networked import inside  # noqa: E402
from skips import LACKS_REFERENCE_DATA, REFERENCE_DATA  # noqa: E402

SUITE = pathlib.Path(REFERENCE_DATA, "jsonschema/draft2020-12")
HANDLERS_MAX = 32  # of one service
REMOTE = "localhost:1234"  # the suite's server of further schemas, which Kith never fetches
FILES_WITH_REMOTES = ("refRemote.json", "dynamicRef.json", "vocabulary.json")


def read_groups() -> list[dict[str, Any]]:
    """Omits the schemas that need the suite's server, and those with a NUL, which a Compose file cannot contain."""
    groups = [{**group, "file": file.name} for file in sorted(SUITE.glob("*.json")) for group in json.loads(file.read_text())]
    return [g for g in groups if not (g["file"] in FILES_WITH_REMOTES and REMOTE in json.dumps(g["schema"]))
            and "\\u0000" not in json.dumps(g["schema"])]


def verdicts_are_those_of_the_suite(lab: GatewayLab) -> None:
    """Each case gets the suite's verdict, by HTTP and from a bare client of the bus. Only valid input reaches a handler."""
    lab.begin()
    groups = read_groups()
    functions = [("f%d" % n, {"path": "/echo/%d" % n, "input": group["schema"]}) for n, group in enumerate(groups)]
    services = {"api%d" % n: lab.service(on=2, functions=dict(functions[n:n + HANDLERS_MAX])) for n in range(0, len(groups), HANDLERS_MAX)}
    lab.deploy("suite", {"web": lab.service(on=1), **services})
    web, wrong, valid = lab.client("suite-web"), [], []
    with connect_to_bus(lab) as bus:
        for n, group in enumerate(groups):
            for case in group["tests"]:
                status = web.post("/call/f%d" % n, case["data"]).status
                refused = b"Error-Code: 400" in bus.request("suite:f%d" % n, json.dumps(case["data"]).encode()).headers
                if (status, refused) != ((200, False) if case["valid"] else (400, True)):
                    wrong.append((group["file"], group["description"], case["description"], status, refused))
                valid += [("/echo/%d" % n, json.dumps(case["data"]))] * 2 * case["valid"]
    expect("wrong verdicts", wrong, [])
    seen = [(r["path"], json.dumps(json.loads(r["body"].encode("latin-1")))) for name in services for r in lab.take_seen("suite-" + name)]
    expect("what reached the handlers", sorted(seen) == sorted(valid), True)
    print("%d cases of %d schemas" % (sum(len(g["tests"]) for g in groups), len(groups)))


def connect_to_bus(lab: GatewayLab) -> Nats:
    server = lab.peers[0].kith("messages", lab.folder, "--force").split("--server ")[1].split()[0]
    with inside(lab.host(lab.peers[0])):
        return Nats(server, *(pathlib.Path(lab.folder, name).read_text().strip() for name in ("messages.nk", "messages-ca.pem")))


def main() -> int:
    if not SUITE.is_dir():
        raise Skipped("no %s %s" % (SUITE, LACKS_REFERENCE_DATA))
    with GatewayLab(2) as lab:
        return story(*on(lab, verdicts_are_those_of_the_suite))


if __name__ == "__main__":
    finish(main)
