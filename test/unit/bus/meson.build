unit_modules = ['bus_metrics', 'nats_inbox', 'nats_socket']
