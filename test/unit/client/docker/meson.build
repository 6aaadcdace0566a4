unit_modules = ['data_copy', 'docker_engine']
