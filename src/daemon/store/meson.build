# Layer 5: the registry on disk, and the node's identity. Sees lmdb.
kith_store = static_library(
    'kith_store',
    files(
        'store_backup.c', 'identity.c', 'lock.c', 'lookup_clock.c', 'lookup_file.c', 'lookup_flag.c', 'lookup_map.c', 'lookup_pack.c', 'lookup_read.c', 'lookup_table.c',
        'audit_files.c', 'redo.c', 'store.c', 'store_checkpoint.c', 'token_uses.c',
    ),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    dependencies: [kith_base_dep, kith_os_dep, kith_wire_dep, kith_flags_dep, kith_pki_dep, kith_auth_dep, kith_audit_dep, kith_state_dep, lmdb],
)
kith_store_dep = declare_dependency(
    link_with: kith_store,
    include_directories: kith_inc,
    dependencies: [kith_base_dep, kith_os_dep, kith_wire_dep, kith_flags_dep, kith_pki_dep, kith_auth_dep, kith_audit_dep, lmdb],
)
