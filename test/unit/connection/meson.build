unit_modules = ['connection', 'wait']
unit_deps = [czmq] # for the scripted daemon
unit_sources = files('../cmd/stage.c', 'staged.c')
