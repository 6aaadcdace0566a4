# Layer 4: what HAProxy is to do, as data. Sees src/lib/base, src/core/wire, src/core/balance and src/core/pki.
haproxy_auth_script = custom_target(
    'haproxy-auth',
    input: 'auth.lua',
    output: 'auth_script.c',
    command: [find_program('/usr/bin/python3'), files('../../../scripts/embed.py'), 'haproxy_auth_script', '@INPUT@'],
    capture: true,
)
kith_mesh = static_library(
    'kith_mesh',
    files('access_lines.c', 'canary_analysis.c', 'concurrency.c', 'exclusion.c', 'haproxy_access.c', 'haproxy_config.c',
        'haproxy_cors.c', 'haproxy_files.c', 'haproxy_forwarded.c', 'haproxy_hold.c', 'haproxy_https.c', 'haproxy_ingress.c', 'haproxy_marks.c', 'haproxy_stale.c', 'haproxy_stat.c', 'haproxy_steps.c',
        'haproxy_sticky.c', 'haproxy_tls.c', 'haproxy_trace.c', 'mesh.c', 'mesh_status.c', 'mesh_tls.c', 'refusals.c', 'reloads.c', 'mesh_relay.c', 'requests.c', 'steering.c', 'mesh_traffic.c', 'canaries.c'),
    files('haproxy_auth.c', 'haproxy_direct.c', 'haproxy_flows.c', 'haproxy_route.c', 'haproxy_route_table.c'),
    haproxy_auth_script,
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: pure_args,
    dependencies: [kith_wire_dep, kith_balance_dep, kith_network_dep, kith_pki_dep, kith_auth_dep, kith_audit_dep],
)
kith_mesh_dep = declare_dependency(
    link_with: kith_mesh,
    include_directories: kith_inc,
    dependencies: [kith_wire_dep, kith_balance_dep, kith_network_dep, kith_pki_dep, kith_auth_dep, kith_audit_dep],
)
