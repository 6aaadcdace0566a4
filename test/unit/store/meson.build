unit_modules = ['audit_files', 'file', 'identity', 'lock', 'lookup_file', 'lookup_map', 'lookup_read', 'redo', 'store']
unit_sources = files('folder.c', 'lookups.c')
unit_deps = [lmdb, threads]
