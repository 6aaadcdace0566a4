unit_modules = ['stopper', 'lease', 'postgres_data', 'share', 'user', 'volume_sync']
unit_wraps = {'postgres_data': ['renameat'], 'volume_sync': ['sync_index_get']}
