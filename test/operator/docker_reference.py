"""Makes each deploy on a real Docker Compose too, and compares what the containers observe."""
from __future__ import annotations

import dataclasses

from cluster import Failed, wait
from drivers.docker_engine import DockerEngine
from project import STACK, Checkout
from servers import Server
from watchers import post
from world import World


class DockerReference:
    def __init__(self, world: World) -> None:
        self.world = world
        self.server = Server(world.directory, 200, "", disks=0)
        self.server.power_on()
        self.engine = DockerEngine(str(world.directory), f"/proc/{self.server.init}/ns/net").__enter__()
        self.checkout = Checkout(world.directory / "reference", STACK, "", world.checkout.backups)
        self.loaded: set[str] = set()
        self.reported: set[str] = set()

    def close(self) -> None:
        self.engine.__exit__()

    def deploy(self) -> None:
        archive = self.checkout.directory / "image.tar"
        # Under Compose, replicas cannot share a published port. The manual lists that difference.
        # There is no image of Traefik, and the comparison uses only that port.
        for name, source in self.checkout.write(dataclasses.replace(self.world.project, replicas=1, traefik=False)).items():
            if source not in self.loaded:
                self.loaded.add(source)
                self.engine.run("skopeo", "copy", "--quiet", source, f"docker-archive:{archive}:{name}")
                self.engine.run("docker", "load", "--input", str(archive))
                archive.unlink()
        self.engine.run(self.engine.compose, "-f", str(self.checkout.file), "up", "--detach", "--remove-orphans")

    def observe(self, server: Server) -> dict[str, dict[str, object]]:
        def attempt() -> object:
            try:
                return post(server.address, self.world.project.port, "/observe", timeout_s=60)
            except OSError as error:
                raise Failed(str(error)) from error

        return dict(wait(f"the site on {server.name}", attempt, 60, 0.5))

    def compare(self) -> None:
        self.deploy()
        on_docker, on_kith = self.observe(self.server), self.observe(self.world.entry())
        for role, observations in on_docker.items():
            for key, expected in observations.items():
                if on_kith[role][key] != expected and key not in self.reported:
                    self.reported.add(key)
                    self.world.violate("unlike-docker", key, f"{role} observes {on_kith[role][key]}, and under Docker {expected}")
