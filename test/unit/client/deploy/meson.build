unit_modules = ['deploy_progress', 'deploy_wait', 'digests', 'one_off',
                'preview', 'service_files', 'upload']
unit_deps = [czmq] # for the scripted daemon
unit_sources = files('../../cmd/stage.c', '../connection/staged.c')
