# Words for tests about rows, for the fuzz target too.
state_rows_dep = declare_dependency(
    sources: files('rows.c'),
    include_directories: include_directories('.'),
    dependencies: [kith_state_dep, cmocka],
)

unit_modules = ['content', 'digest', 'hash', 'journal', 'loads', 'members', 'merge', 'restore', 'signature', 'state', 'sync', 'table', 'table_schema', 'turn']
unit_sources = files('pipes.c')
unit_deps = [state_rows_dep, kith_pki_dep, kith_auth_dep, kith_audit_dep]
