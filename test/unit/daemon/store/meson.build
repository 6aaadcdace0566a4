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
unit_sources = files('temp_dir.c', 'lookups.c')
unit_deps = [lmdb, threads]
