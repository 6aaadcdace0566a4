"""Steps that use the data that Kith has kept aside."""
import re
import shlex
import tarfile
from pathlib import Path
from typing import Any

from convergence import converge, demand, persists
from disks import find_writes
from lab import wait
from project import STACK, STORES
from steps.data import ORDERS, replace_data
from steps.faults import repair, settle, shut_down
from steps.kinds import step
from world import World, require


def compare_archive(archive: Path, directory: Path) -> str:
    with tarfile.open(archive) as tar:
        exported = {Path(member.name): file.read() for member in tar if not member.issym() and (file := tar.extractfile(member))}
    stored = {path.relative_to(directory): path.read_bytes() for path in directory.rglob("*") if path.is_file() and not path.is_symlink()}
    return " ".join(f"{name} differs" for name in exported.keys() | stored.keys() if exported.get(name) != stored.get(name))


@step("data", needs=("backups on", "restore-backup orders"), may_overlap=False)
def clean_retained(world: World) -> None:
    """Downloads what a restore or a failover has left, and then deletes it. Both are checked on the disk."""
    def list_retained() -> list[Any]:
        return [row for row in world.query("volume", "retained", STACK) or [] if row["reason"] in ("restore", "failover")]

    require(not world.recovering and wait(list_retained, 10, 1))
    row = list_retained()[0]
    server = next(server for server in world.servers if server.name == row["host"])
    directory = Path(server.own_disk(server.data), "data", row["path"])
    files = directory / "data" if (directory / "data").is_dir() else directory
    archive = world.directory / f"retained{next(world.numbers)}.tar"
    outcome = world.kith("volume export", row["id"], "--out", str(archive))
    world.expect_effect("volume-export", outcome, lambda: compare_archive(archive, files), within_s=0)
    outcome = world.kith("volume discard", row["id"])
    world.expect_effect("volume-discard", outcome, lambda: "still on the disk" * directory.exists(), within_s=0)
    world.expect_effect("volume-discard", outcome, lambda: "still listed" * (row["id"] in str(list_retained())))


@step("data", needs=("copies automatic", "power-off db", "hold"), may_overlap=False)
def acknowledge_losses(world: World) -> None:
    def list_volumes() -> list[str]:
        return [volume["name"] for volume in world.query("volumes") or [] if volume.get("lost_writes")]

    def describe_alerts() -> str:
        latest = {notification.alert_id: notification for notification in world.seen.notifications}
        return " ".join(n.text for n in latest.values() if n.firing and n.text.startswith(("writes-lost", "writes-retained")))

    settle(world, "acknowledge-losses")
    require(names := list_volumes())
    outcome = world.kith("volume ack", *names)
    world.expect_effect("volume-ack", outcome, lambda: " ".join(list_volumes()) or describe_alerts(), within_s=60)


@step("data", needs=("copies manual",), quiet=True)
def promote_after_shutdown(world: World) -> None:
    """Without a lease, the standby cannot know that the home has stayed off. So the incident lasts until the home returns."""
    def has_incident() -> bool:
        return any(volume["name"] == ORDERS and volume.get("lost_writes") for volume in world.query("volumes") or [])

    require(world.project.copies == "manual" and world.project.has_copy("db") and not world.upgrades)
    settle(world, "promote-after-shutdown")
    require(not has_incident())
    home = world.choose_server("db")
    shut_down(world, "db")
    world.overlap_incidents()  # this failover is the operator's own
    outcome = world.kith("volume promote", ORDERS)
    demand(world, "failed", "volume-promote", outcome.output * (not outcome.ok))
    demand(world, "no-effect", "volume-promote", persists(lambda: "the database has not moved" * (world.last_server_of("db") is home)))
    demand(world, "no-alert", "lost-orders", persists(lambda: "the volume shows no incident" * (not has_incident())))
    repair(world)
    demand(world, "false-alarm", "lost-writes", persists(lambda: "the incident lasts although nothing is lost" * has_incident()))


@step("data", needs=("copies automatic", "power-off db", "hold"), may_overlap=False)
def restore_retained(world: World) -> None:
    """Takes the database, and a store that is tied to it, back to what a failover has left on their previous host."""
    settle(world, "restore-retained")
    require(not world.upgrades and world.project.has_copy("db"))
    rows = [row for row in world.query("volume", "retained", STACK) or [] if row["reason"] == "failover" and row["name"] == ORDERS]
    require(rows)
    row = rows[0]
    server = next(server for server in world.servers if server.name == row["host"])
    expected = find_writes(server, shlex.quote(str(Path(row["path"]).parent)))
    if server is not world.last_server_of("db"):
        require(world.kith("volume move", ORDERS, server.name, "--wait").ok)
        converge(world)
    if world.project.together:
        world.permit_loss(STORES["notes"])
    outcome = replace_data(world, "orders", 0, "volume restore", ORDERS, row["id"])
    world.expect_effect("volume-restore", outcome,
                        lambda: " ".join(f"write {n} is missing" for n in expected - find_writes(server, "_pool/*/live-*")), within_s=0)


@step("data", may_overlap=False)
def adopt_volume(world: World) -> None:
    """Adopting intact data must change nothing."""
    require(world.in_effect and not world.recovering)
    world.kith("volume adopt", f"{STACK}_orders", may_fail=True)


def read_markers(archive: Path) -> set[int]:
    return set(map(int, re.findall(rb"<write ([0-9]+)>", archive.read_bytes())))


@step("data", may_overlap=False)
def export_volume(world: World) -> None:
    """The archive of a volume in use has every write that was acknowledged before the command."""
    require(world.in_effect and not world.recovering and not world.failing and all(server.build == world.build for server in world.servers))
    expected, archive = set(world.ledgers["orders"].acknowledged), world.directory / f"export{next(world.numbers)}.tar"
    outcome = world.kith("volume export", ORDERS, "--out", str(archive))
    world.expect_effect("volume-export", outcome,
                        lambda: " ".join(f"write {n} is missing" for n in expected - read_markers(archive)), within_s=0)
    archive.unlink(missing_ok=True)
