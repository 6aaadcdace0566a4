unit_modules = [
    'exclusion',
    'haproxy_access',
    'haproxy_config',
    'haproxy_steps',
    'haproxy_tls',
    'mesh_relay',
    'mesh_traffic',
    'refusals',
    'reloads',
    'requests',
    'rollouts',
    'steering',
]
