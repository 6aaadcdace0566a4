"""An unchanged PostgreSQL image with `data.sync` on three servers that can lose power, and a ledger outside of them."""
from __future__ import annotations

import contextlib
import functools
import json
import os
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "bench"))
from postgres_hosts import PASSWORD, Client, psycopg2  # noqa: E402
from server_hosts import Hosts, started_hosts  # noqa: E402

import postgres_images  # noqa: E402
from cluster import Failed, Skipped, expect, story, wait  # noqa: E402
from copy_lab import isolate_mounts  # noqa: E402
from servers import Server, apply_network_faults  # noqa: E402

IMAGES = "KITH_POSTGRES_IMAGES"
VOLUME = "shop_rows"
MOUNT_POINTS = {15: "/var/lib/postgresql/data", 18: "/var/lib/postgresql"}
PROTECTION_S = 120
INTEGRITY = """CREATE EXTENSION IF NOT EXISTS amcheck; CREATE INDEX IF NOT EXISTS numbers_n ON numbers (n);
    SELECT bt_index_parent_check('numbers_n', true); SELECT count(*) FROM verify_heapam('numbers')"""


def enter_namespaces(*versions: int) -> None:
    """Builds the images, and starts this script again in namespaces that have no route to the outside."""
    if IMAGES in os.environ:
        return
    if not psycopg2:
        raise Skipped("the client needs Debian's python3-psycopg2")
    isolate_mounts()
    references = json.dumps({version: postgres_images.reference(version) for version in versions})
    sys.exit(subprocess.run(["unshare", "--mount", "--net", "--pid", "--fork", "--mount-proc", "--kill-child", "bash", "-c",
                             '"$@"; exit', "init", sys.executable, *sys.argv], env=os.environ | {IMAGES: references},
                            check=False).returncode)


class Shop:
    """The stack `shop`, whose service `db` publishes its port on every server."""

    def __init__(self, hosts: Hosts, version: int) -> None:
        self.hosts, self.servers, self.version = hosts, hosts.servers, version

    def image(self) -> str:
        return str(json.loads(os.environ[IMAGES])[str(self.version)])

    def write_project(self, data: dict[str, Any] | None = None, **service: Any) -> str:
        file = self.hosts.directory / "compose.yaml"
        file.write_text(json.dumps({"name": "shop", "volumes": {"rows": {}}, "services": {"db": {
            "image": self.image(), "restart": "always", "ports": ["5432:5432"],
            "environment": {"POSTGRES_PASSWORD": PASSWORD}, "volumes": [f"rows:{MOUNT_POINTS[self.version]}"],
            "healthcheck": {"test": "pg_isready -h 127.0.0.1", "interval": "10s", "start_period": "2m", "start_interval": "1s"},
            "x-kith": {"data": data or {"copies": 1, "sync": "postgres"}}, **service}}}))
        return str(file)

    def deploy(self, data: dict[str, Any] | None = None, **service: Any) -> str:
        """Returns the command's messages."""
        server = self.working()[0]
        return self.hosts.run(*server.command("sh", "-c", 'exec "$@" 2>&1', "sh", f"{self.hosts.build}/kith", "-a",
                                              f"{server.data}/kithd.sock", "deploy", "-f", self.write_project(data, **service),
                                              "--timeout", "8m"))

    def refusal(self, *words: str) -> str:
        try:
            output = self.hosts.kith(*words)
        except Failed as error:
            return str(error)
        raise Failed(f"kith {' '.join(words)} has succeeded: {output}")

    def volume(self, via: Server | None = None) -> Any:
        return next(volume for volume in self.hosts.query("volumes", via=via) if volume["name"] == VOLUME)

    def named(self, name: str) -> Server:
        return next(server for server in self.servers if server.name == name)

    def working(self) -> list[Server]:
        return [server for server in self.servers if server.daemon and not server.faults]

    def await_protection(self, seconds: float = PROTECTION_S) -> tuple[Server, Server, Server]:
        """Returns the home, the standby and the third server, once all working servers agree."""
        def look() -> Any:
            views = [self.volume(server) for server in self.working()]
            roles = {(view["host"], view["sync"]["standby"]) for view in views}
            if len(roles) != 1 or not all(view["sync"]["protected"] and view["state"] == "ready" for view in views):
                raise Failed("; ".join(view["problem"] or view["state"] for view in views))
            home, standby = map(self.named, roles.pop())
            return {home, standby} <= set(self.working()) and self.has_receiver(standby) and (home, standby)

        home, standby = wait("a protected database", look, seconds, 0.5)
        return home, standby, next(server for server in self.servers if server not in (home, standby))

    def has_receiver(self, server: Server) -> bool:
        return bool(self.receivers(server))

    def receivers(self, server: Server) -> list[str]:
        return server.shell("pgrep -x pg_receivewal || true").split()

    def pgdata(self, server: Server) -> Path:
        """The live data directory, as this process reaches it."""
        below = "18/docker" if self.version == 18 else ""
        return Path(f"/proc/{server.init}/root{server.data}/data/_volumes/{self.volume()['id']}/data/{below}")

    def set_partition(self, server: Server, is_cut_off: bool) -> None:
        (server.faults.add if is_cut_off else server.faults.discard)("partition")
        apply_network_faults(self.servers)

    def reboot(self, server: Server) -> None:
        server.power_off()
        server.faults.clear()
        apply_network_faults(self.servers)
        server.power_on()
        server.start_daemon()

    def settle(self, client: Client) -> float:
        """Checks the ledger and the database's own structures. Returns the longest time without a commit."""
        outage_s, lost = client.finish()
        expect("acknowledged commits that are lost", len(lost), 0)
        expect("damaged tuples", client.execute(INTEGRITY), [0])
        return outage_s

    def show_state(self) -> None:
        for words in (["volumes"], ["instances"], ["events", "-n", "25"], ["logs", "shop_db", "--tail", "15"]):
            with contextlib.suppress(Failed, StopIteration):
                print(self.hosts.kith(*words))

    def pause(self, client: Client, seconds: float) -> None:
        """Lets commits accumulate after the last pass."""
        time.sleep(seconds)
        client.await_commit()


@contextlib.contextmanager
def started_shop(version: int = 15, disks: int = 1, plain_pools: bool = False) -> Iterator[Shop]:
    with started_hosts(disks, plain_pools=plain_pools) as hosts:
        yield Shop(hosts, version)


def run_steps(shop: Shop, *steps: Callable[[Shop], None]) -> Any:
    """Runs those that the command line names, or else all. Each begins with three voters."""
    def bind(step: Callable[[Shop], None]) -> Callable[[], None]:
        @functools.wraps(step)
        def run(shop: Shop) -> None:
            try:
                shop.hosts.await_voters()
                step(shop)
            except Failed:
                shop.show_state()
                raise

        return functools.partial(run, shop)

    return story(*map(bind, [step for step in steps if step.__name__ in sys.argv] or steps))
