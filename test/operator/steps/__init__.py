"""The kinds of steps. Importing a module registers its steps in KINDS."""
from steps import (clusters, commands, dashboard, data, dns_failover, edges, edits, exposed, faults, hiccups, host_paths,  # noqa: F401
                   keys, latent, neighbours, pending, planted, pools, receivers, retained, routes, sign_on, state, tenants, upkeep)
from steps.kinds import KINDS, Kind

__all__ = ["KINDS", "Kind"]
