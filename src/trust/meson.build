# Layer 3: keys, certificates, tokens, authority. Above wire, since tokens and certificates are its messages. Sees libsodium.
kith_trust = static_library(
    'kith_trust',
    files('armor.c', 'audit_check.c', 'audit_head.c', 'audit_line.c', 'signed_note.c', 'authority.c', 'access_text.c', 'base64url.c', 'bearer.c', 'rolebook.c', 'sieve.c', 'bus_keys.c', 'bus_rights.c', 'certificate.c', 'keyfile.c', 'keys.c', 'mesh_authority.c', 'mesh_identity.c', 'rotation.c', 'sealed.c', 'token.c', 'x509.c'),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: pure_args,
    dependencies: [kith_base_dep, kith_wire_dep, kith_calendar_dep, sodium],
)
kith_trust_dep = declare_dependency(
    link_with: kith_trust,
    include_directories: kith_inc,
    dependencies: [kith_base_dep, kith_wire_dep, kith_calendar_dep, sodium],
)
