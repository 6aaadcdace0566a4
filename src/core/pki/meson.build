# Keys, certificates, join tokens and sealed values.
kith_pki_sources = files(
    'armor.c',
    'certificate.c',
    'keyfile.c',
    'keys.c',
    'mesh_authority.c',
    'mesh_identity.c',
    'rotation.c',
    'sealed.c',
    'signed_note.c',
    'token.c',
    'x509.c',
)
kith_pki_deps = [
    kith_base_dep, kith_calendar_dep, kith_wire_dep, sodium,
]
kith_pki = static_library(
    'kith_pki',
    kith_pki_sources,
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: pure_args,
    dependencies: kith_pki_deps,
)
kith_pki_dep = declare_dependency(link_with: kith_pki, include_directories: kith_inc, dependencies: kith_pki_deps)
