"""Faults that do their harm later, when a copy or a backup is needed."""
import os
from pathlib import Path

from convergence import await_service, demand, persists
from project import STACK
from servers import Server
from steps.clusters import fail_back, prepare_takeover, take_over
from steps.data import ORDERS, backup
from steps.faults import begin_incident, break_server, repair, settle
from steps.kinds import step
from world import World, require

YEAR_S = 365 * 86400
TABLE_SIZE = 512 << 10  # deleting a larger one would rightly raise `volume-emptied`
SECTOR = 512


@step("latent", ("db ahead", "db ahead", "db behind", "other ahead"), needs=("backups on",), lasts=True,
      then=("backup orders", "restore-backup orders"))
def wrong_clock(world: World, where: str, direction: str) -> None:
    break_server(world, where, "wrong-clock").set_clock(YEAR_S if direction == "ahead" else -YEAR_S)


def table_path(world: World) -> Path:
    """A file in the database's volume that stands for rows which nobody reads or changes."""
    directory = "var/lib/postgresql/data" if world.project.postgres else "data"
    return Path(f"/proc/{world.running('db')[0].pid}/root/{directory}/cold-table")


def overwrite_sectors(server: Server, sector: bytes) -> bool:
    """Damages some sectors with that content below the pool's file system. Returns whether it has found any."""
    server.shell(f"sync -f {server.data}/data/_pool")
    with open(f"{server.own_disk(server.data)}/data/_pool.img", "r+b", buffering=0) as image:
        os.posix_fadvise(image.fileno(), 0, 0, os.POSIX_FADV_RANDOM)
        offsets = [at for at in range(0, os.fstat(image.fileno()).st_size, TABLE_SIZE // 4)
                   if os.pread(image.fileno(), SECTOR, at) == sector]
        for at in offsets:
            os.pwrite(image.fileno(), bytes(SECTOR), at)
        os.fsync(image)
    return bool(offsets)


def damage_table(world: World, standbys: list[Server]) -> tuple[Server, bytes]:
    """Writes the table, and damages its copy. Returns the server of that copy, and the right content."""
    def find_copies() -> list[Server]:
        return [server for server in standbys if server.shell(
            f"find {server.data}/data/_pool/*/snap -name cold-table -exec cmp -s {{}} {original} ';' -print 2>/dev/null || :")]

    require(not any(server.plain_pool for server in world.all_servers()))  # a plain pool has no checksums
    table, original = os.urandom(SECTOR) * (TABLE_SIZE // SECTOR), world.directory / "cold-table"
    for path in (original, table_path(world)):
        path.write_bytes(table)
    demand(world, "no-recovery", "copies", persists(lambda: "no standby has the table" * (not find_copies())))
    server = find_copies()[0]
    demand(world, "harness", "damage", "the table is not in the pool's image" * (not overwrite_sectors(server, table[:SECTOR])))
    world.log(f"damaged the copy on {server.name}")
    return server, table


def check_and_drop_table(world: World, table: bytes) -> None:
    demand(world, "no-recovery", "site", await_service(world))
    try:
        with table_path(world).open("rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            problem = "it has changed" * (file.read() != table)
    except OSError as error:
        problem = str(error)
    if problem:
        world.violate("damaged-data", "orders", f"the database runs with a damaged table: {problem}")
    table_path(world).unlink(missing_ok=True)


@step("latent", needs=("copies automatic",), quiet=True)
def damage_copy(world: World) -> None:
    """The database moves to a standby that has a bad block."""
    require(world.project.copies != "off" and not world.may_be_mixed)
    settle(world, "damage-copy")
    home = world.choose_server("db")
    standby, table = damage_table(world, [server for server in world.servers if server is not home])
    begin_incident(world, "damage-copy", [home])
    world.kith("volume move", ORDERS, standby.name, "--wait")
    check_and_drop_table(world, table)
    repair(world)


@step("latent", needs=("realm",), quiet=True)
def damage_remote(world: World) -> None:
    """A planned takeover by a standby cluster that has a bad block."""
    prepare_takeover(world, "damage-remote")
    table = damage_table(world, world.remote)[1]
    take_over(world)
    check_and_drop_table(world, table)
    fail_back(world)


def replace_snapshot(world: World, file: Path, content: bytes) -> None:
    """Also removes it from restic's caches."""
    file.write_bytes(content)
    for server in world.servers:
        server.shell(f"find {server.data} -name {file.name} -delete 2>/dev/null || :")


@step("latent", needs=("backups on",), quiet=True)
def unreadable_backup(world: World) -> None:
    """The newest backup cannot be read, and no server has it in a cache. A restore must not take an older one instead."""
    require(world.project.backups and not world.may_be_mixed)
    settle(world, "unreadable-backup")
    for _ in range(2):
        demand(world, "no-recovery", "site", await_service(world))
        backup(world, "orders")
    newest = max((world.checkout.backups / f"{STACK}-{world.project.db}/snapshots").iterdir(), key=lambda path: path.stat().st_mtime)
    intact = newest.read_bytes()
    replace_snapshot(world, newest, bytes(16) + intact[16:])
    outcome = world.kith("restore", "-p", STACK, world.project.db, may_fail=True)
    replace_snapshot(world, newest, intact)
    if outcome.ok or newest.name[:8] not in outcome.output:
        world.violate("no-effect", "restore", f"it has not failed with the name of the unreadable backup: {outcome.output}")
    backup(world, "orders")
