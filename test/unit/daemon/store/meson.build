unit_modules = [
    'audit_files',
    'identity',
    'lock',
    'lookup_file',
    'lookup_map',
    'lookup_read',
    'redo',
    'store',
]
unit_sources = files('folder.c', 'lookups.c')
unit_deps = [lmdb, threads]
