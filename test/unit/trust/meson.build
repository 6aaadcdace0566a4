unit_modules = ['armor', 'audit_check', 'authority', 'bus_keys', 'bus_rights', 'certificate', 'keyfile', 'keys', 'mesh_authority', 'mesh_identity', 'sealed', 'token']
unit_sources = files('trust_world.c')
unit_deps = [gnutls] # judges the certificates
