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
unit_wraps = {'lookup_read': ['arena_array', 'arena_bytes']}
unit_sources = files('temp_dir.c', 'lookups.c')
unit_deps = [lmdb, threads]
