unit_modules = ['connection', 'exec_session', 'port_forward', 'pubsub', 'suggest', 'wait']
unit_deps = [czmq] # for the scripted daemon
unit_sources = files('../../cmd/stage.c', 'staged.c')
