unit_modules = ['replicator']
unit_sources = files('model_bus.c', 'model_world.c')
