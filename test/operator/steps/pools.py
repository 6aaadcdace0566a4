"""Steps that examine standby copies."""
from steps.data import ORDERS
from steps.kinds import step
from world import World, require


@step("data", needs=("copies automatic",))
def verify_copies(world: World) -> None:
    """It may fail, because a standby can be down or new. No fault damages a copy."""
    require(world.project.copies != "off" and world.in_effect and not world.checkout.for_old_hosts)
    outcome = world.kith("volume verify", ORDERS, may_fail=True)
    if "does not match its checksum" in outcome.output:
        world.violate("failed", "volume-verify", outcome.output)
