unit_modules = ['bus_names', 'nats_frame']
