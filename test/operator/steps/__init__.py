"""The kinds of steps. Importing a module registers its steps in KINDS."""
from steps import (builds, bus, clusters, commands, dashboard, data, dns_failover, docker_moves, edge_proxies, edges,  # noqa: F401
                   edits, exposed, faults, hiccups, host_paths, keys, latent, measured, neighbours, pending, planted, pools, receivers,
                   retained, routes, sign_on, state, tenants, upkeep)
from steps.kinds import KINDS, Kind

__all__ = ["KINDS", "Kind"]
