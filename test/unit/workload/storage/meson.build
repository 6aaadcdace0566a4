unit_modules = ['local_copy', 'pool', 'pool_older', 'pool_readers', 'restoring', 'sync_received', 'wal_chain', 'wal_marks']
unit_sources = files('../../daemon/store/temp_dir.c')
unit_wraps = {'pool': ['ioctl']}
