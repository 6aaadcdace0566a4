"""Steps that use the data that Kith has kept aside."""
import tarfile

from project import STACK
from steps.kinds import step
from world import World, require


@step("data", needs=("backups on", "restore-backup orders"), may_overlap=False)
def clean_retained(world: World) -> None:
    """Downloads what restores and failovers have left, and then deletes it."""
    def list_ids() -> list[str]:
        return [row["id"] for row in world.query("volume", "retained", STACK) or [] if row["reason"] in ("restore", "failover")]

    found = list_ids()
    require(bool(found) and not world.recovering)
    archive = world.directory / f"retained{next(world.numbers)}.tar"
    outcome = world.kith("volume export", found[0], "--out", str(archive))
    world.expect_effect("volume-export", outcome, lambda: "" if tarfile.is_tarfile(archive) else "the file is not an archive")
    world.expect_effect("volume-discard", world.kith("volume discard", found[0]), lambda: "still listed" * (found[0] in list_ids()))


@step("data", may_overlap=False)
def adopt_volume(world: World) -> None:
    """Adopting intact data must change nothing."""
    require(world.in_effect and not world.recovering)
    world.kith("volume adopt", f"{STACK}_orders", may_fail=True)
