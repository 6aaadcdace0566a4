"""The kinds of steps. Importing a module registers its steps in KINDS."""
from steps import commands, dashboard, data, edges, edits, faults, keys, neighbours, planted, pools, retained, routes, state  # noqa: F401
from steps.kinds import KINDS, Kind

__all__ = ["KINDS", "Kind"]
