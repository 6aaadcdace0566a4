unit_modules = ['bus_streams', 'bus_metrics', 'nats_inbox', 'nats_socket']
unit_modules += ['jobs/job_policy', 'jobs/job_search', 'jobs/queue_stream', 'jobs/result_id', 'jobs/result_record']
