unit_modules = [
    'audit_check',
    'audit_verifier',
]
unit_deps = [kith_pki_dep, kith_auth_dep, kith_audit_dep, gnutls] # judges the certificates
