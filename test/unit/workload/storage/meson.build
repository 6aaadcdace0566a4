unit_modules = ['write_limit']
unit_sources = files('../../daemon/store/temp_dir.c')
