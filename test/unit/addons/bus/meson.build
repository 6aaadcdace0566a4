unit_modules = ['bus_streams', 'bus_metrics', 'nats_inbox', 'nats_socket']
