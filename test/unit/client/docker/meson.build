unit_modules = ['docker_engine']
