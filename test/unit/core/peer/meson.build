unit_modules = ['ballot', 'bridges', 'bridge_mesh', 'bridge_seeds', 'crossing', 'termination', 'outbox', 'pacing', 'replication', 'peer', 'realms']
unit_sources = files('clusters.c')
