"""The kinds of steps. Importing a module registers its steps in KINDS."""
from steps import (clusters, commands, dashboard, data, edges, edits, exposed, faults, keys, neighbours, planted, pools,  # noqa: F401
                   retained, routes, state)
from steps.kinds import KINDS, Kind

__all__ = ["KINDS", "Kind"]
