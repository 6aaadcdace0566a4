unit_modules = [
    'exclusion',
    'haproxy_access',
    'haproxy_config',
    'haproxy_steps',
    'haproxy_tls',
    'mesh_relay',
    'refusals',
    'reloads',
    'requests',
    'rollouts',
    'steering',
]
