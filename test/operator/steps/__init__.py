"""The kinds of steps. Importing a module registers its steps in KINDS."""
from steps import (clusters, commands, dashboard, data, dns_failover, edge_proxies, edges, edits, exposed, faults,  # noqa: F401
                   hiccups, host_paths, keys, latent, neighbours, pending, planted, pools, receivers, retained, routes, sign_on, state,
                   tenants, upkeep)
from steps.kinds import KINDS, Kind

__all__ = ["KINDS", "Kind"]
