unit_modules = ['write_limit']
unit_sources = files('../../daemon/store/folder.c')
