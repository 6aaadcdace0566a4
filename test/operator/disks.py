"""Finds writes on the servers' disks. The application stores a marker with each, so no database has to open the files."""
from __future__ import annotations

import re
import shlex

from project import STACK, STORES
from servers import Server
from world import World


def find_writes(server: Server, paths: str) -> set[int]:
    """`paths` is a shell pattern below the directory with the data of services."""
    markers = server.shell(f"LC_ALL=C grep -rahoE '<write [0-9]+>' {server.data}/data/{paths} 2>/dev/null || :")
    return set(map(int, re.findall(r"\d+", markers)))


def find_retained(world: World) -> set[int]:
    """Only directories that Kith lists count, because nobody would find others. A standby's older snapshots expire."""
    found: set[int] = set()
    for servers in filter(None, (world.servers, world.remote)):
        for row in world.query("volume", "retained", STACK, via=servers[0]) or []:
            for server in servers:
                if server.name == row["host"] and row["reason"] != "standby":
                    found |= find_writes(server, shlex.quote(row["path"]))
    return found


def find_standbys(world: World, store: str, written_since: float) -> list[Server]:
    """The other servers that have a copy with a write since that time."""
    recent = {number for number, at in dict(world.ledgers[store].acknowledged).items() if at >= written_since}
    return [server for server in world.servers
            if server is not world.last_server_of(STORES[store]) and recent & find_writes(server, "_pool/*/snap")]
