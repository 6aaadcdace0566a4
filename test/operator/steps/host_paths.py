"""The step with a stack whose data are in a directory of one server."""
import json
import shlex
from pathlib import Path

from convergence import demand, persists
from servers import HTTP_PORT
from steps.faults import settle
from steps.kinds import step
from world import TIMEOUT_S, Broken, World, require

NAME = "pasted"


def write_project(world: World, path: Path) -> Path:
    if not world.kith("push", world.checkout.build(0, False), "--as", f"{NAME}:1").ok:
        raise Broken()
    file = world.directory / f"{NAME}.yaml"
    file.write_text(json.dumps({"services": {"app": {
        "image": f"{NAME}:1", "command": ["bash", "-c", "echo started >>/files/starts; exec sleep 3600"], "init": True, "user": "0",
        "volumes": [f"{path}:/files", *["/usr:/usr:ro"] * (not world.project.postgres)]}}}))
    return file


def deploy_over_http(world: World, file: Path) -> None:
    server, body = world.entry(), shlex.quote(json.dumps({"compose": file.read_text()}))
    response = server.shell(f"curl -s -m {TIMEOUT_S} --noproxy '*' -w ' status %{{http_code}}' -X PUT --json {body} "
                            f'-H "Authorization: Bearer $(cat {server.data}/http.token)" '
                            f"http://127.0.0.1:{HTTP_PORT}/api/v1/stacks/{NAME} || :")
    demand(world, "failed", "http-deploy", response * (not response.strip().endswith("status 202")))


@step("data", ("db", "other"), quiet=True)
def pasted_path(world: World, where: str) -> None:
    """A file that is deployed over HTTP has to run where its host path has data. A clone may not write there."""
    require(not world.upgrades)
    settle(world, "pasted-path")
    server = world.choose_server(where)
    require(server.name not in world.drained)
    disk, path = (world.directory / f"disk{next(world.numbers)}" for _ in range(2))
    for directory in (disk, path):
        directory.mkdir()
    (disk / "starts").write_text("\n")
    server.shell(f"mount --bind {disk} {path}")
    file = write_project(world, path)
    deploy_over_http(world, file)
    demand(world, "empty-start", "host-path", persists(lambda: f"it has not started on {server.name}" * (
        "started" not in (disk / "starts").read_text())))
    outcome = world.kith("deploy", "-f", str(file), "-p", f"{NAME}-copy", "--clone-from", NAME, may_fail=True)
    demand(world, "no-effect", "clone", f"it was not refused for its host path: {outcome.output}" * (
        outcome.ok or f"the host path {path} is not cloned" not in outcome.output))
    world.kith("down", NAME, "--volumes")
    world.kith("push", "--untag", f"{NAME}:1")
    server.shell(f"umount {path}")
