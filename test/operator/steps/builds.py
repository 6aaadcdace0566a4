"""The step in which a host builds an image."""
import gzip
import json
import subprocess
from pathlib import Path
from typing import Any

import images
from building import SYSTEM, builder_layer
from convergence import demand
from servers import NETWORK
from steps.faults import settle
from steps.kinds import step
from world import World, require

STACK, REGISTRY, LAYOUT = "built", f"{NETWORK}.254:5000", "builder-image"
DOCKERFILE = "FROM scratch\nADD base.tar /\nCOPY --link word /\nRUN cat /word >/result\n"  # no Debian up to 13 can build this


def fetch_builder(directory: Path) -> None:
    """Downloads are impossible from inside. Raises Skipped."""
    images.need("buildah", "skopeo")
    images.registry_program()
    made: dict[str, Any] = {"created": "2026-01-01T00:00:00Z"}
    images.write_image(str(directory / LAYOUT), "builder", [builder_layer()], {"Env": ["PATH=/bin"]},
                       lambda tar: gzip.compress(tar, 0, mtime=0), overrides={**made, "history": [{**made, "created_by": "test"}]})


def write_archive(directory: Path, word: str) -> Path:
    project, archive = directory / STACK, directory / f"{STACK}.tar"
    project.mkdir()
    (project / "base.tar").write_bytes(images.layer(SYSTEM))
    (project / "word").write_text(word)
    (project / "Dockerfile").write_text(DOCKERFILE)
    (project / "compose.yaml").write_text(json.dumps({"services": {"app": {
        "build": ".", "command": ["/bin/sleep", "3600"], "stop_signal": "SIGKILL", "deploy": {"mode": "global"}}}}))
    subprocess.run(["tar", "-cf", archive, "-C", project, "."], check=True)
    return archive


@step("lifecycle", ("db", "other"), quiet=True)
def host_build(world: World, where: str) -> None:
    """A server builds a second stack with the builder image. All servers have to run the result."""
    require(not world.upgrades and (world.directory / LAYOUT).exists())
    settle(world, "host-build")
    word = f"build-{next(world.numbers)}"
    directory = world.directory / word
    directory.mkdir()
    (directory / "registries.conf").write_text(f'[[registry]]\nlocation = "{REGISTRY}"\ninsecure = true\n')
    world.environment["CONTAINERS_REGISTRIES_CONF"] = str(directory / "registries.conf")
    registry = images.Registry(str(directory), REGISTRY)
    try:
        registry.push(str(world.directory / LAYOUT), "builder", "builder:1")
        outcome = world.kith("deploy", "-p", STACK, "--archive", str(write_archive(directory, word)), "--build-memory", "0",
                             "--builder-image", f"{REGISTRY}/builder:1", via=world.choose_server(where))
    finally:
        registry.stop()
        del world.environment["CONTAINERS_REGISTRIES_CONF"]
    demand(world, "no-effect", "builder-image", outcome.output * ("with buildah 1.43" not in outcome.output))
    results = {row["node_name"]: world.kith("exec", row["id"], "--", "/bin/cat", "/result").output
               for row in world.query("instances", f"{STACK}-app") or []}
    wanted = {server.name: word for server in world.servers if server.name not in world.drained}
    demand(world, "no-effect", "host-build", f"the servers run {results}" * (results != wanted))
    world.kith("down", STACK)
