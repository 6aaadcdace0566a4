unit_modules = [
    'armor',
    'certificate',
    'keyfile',
    'keys',
    'mesh_authority',
    'mesh_identity',
    'sealed',
    'token',
]
unit_sources = files('trust_world.c')
unit_deps = [kith_pki_dep, kith_auth_dep, kith_audit_dep, gnutls] # judges the certificates
