unit_modules = ['pool_older', 'write_limit']
unit_sources = files('../../daemon/store/temp_dir.c')
