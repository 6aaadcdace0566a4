unit_modules = ['stopper', 'lease', 'share', 'user', 'volume_sync']
unit_wraps = {'volume_sync': ['sync_index_get']}
