unit_modules = ['write_limit']
unit_sources = files('../store/folder.c')
