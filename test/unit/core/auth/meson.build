unit_modules = [
    'authority', 'stack_rules',
    'bus_keys',
    'bus_permissions',
]
unit_sources = files('../pki/trust_world.c')
unit_deps = [kith_pki_dep, kith_auth_dep, kith_audit_dep, gnutls] # judges the certificates
