unit_modules = [
    'access/door',
    'alerts/alerts', 'alerts/judge', 'alerts/wording',
    'audit/audit',
    'bridges/gateways',
    'catalog/bus', 'catalog/catalog', 'catalog/mesh_addresses', 'catalog/slots_due', 'catalog/tags', 'catalog/values',
    'catalog/edge_history', 'catalog/edge_seeds', 'host/checking', 'host/host_needs', 'placement/impact', 'requests/score',
    'bus/bus_start',
    'flags/flag_trials',
    'common/confirm', 'common/hostaddr',
    'endpoints/checklist', 'endpoints/check_ttl', 'endpoints/checkrun', 'endpoints/checktarget', 'endpoints/lookups', 'endpoints/maintenance', 'endpoints/mesh_trials', 'endpoints/queries',
    'endpoints/registration',
    'placement/balance', 'placement/devices', 'placement/displace', 'placement/explained', 'placement/fared', 'placement/fragment', 'placement/hold', 'placement/colocation', 'placement/place', 'placement/removal', 'placement/runs', 'placement/trial', 'placement/vacancy', 'placement/what_if',
    'host/arrival', 'host/disk_limit', 'host/exits', 'host/health', 'host/host', 'host/lease', 'host/lifecycle', 'host/mesh_trust', 'host/ports', 'host/rebind', 'host/rendering', 'host/restart', 'host/rolling',
    'keys/joining', 'keys/proposer', 'keys/sessions', 'keys/voting',
    'commands/batches', 'commands/command', 'commands/executor', 'commands/moving', 'commands/rename', 'commands/revert', 'commands/stale', 'requests/blame', 'commands/undo', 'commands/vet',
    'healing/heal_plan', 'healing/heal_seeds', 'healing/healing', 'healing/slot_watch',
    'secrets/sealing',
    'scaling/resizing', 'scaling/scale_policy', 'scaling/scaling',
    'requests/check_now', 'requests/figures', 'requests/logs', 'requests/mesh_told', 'requests/request',
    'failover',
]
unit_wraps = {'removal': ['table_next']}
unit_deps = [kith_sim_dep]
unit_sources = files('world.c', 'world_ask.c', 'world_life.c', 'shell.c')
