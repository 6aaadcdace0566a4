unit_modules = ['bus_grow_chunks', 'bus_streams', 'bus_metrics', 'nats_inbox', 'nats_socket']
unit_modules += ['jobs/job_policy', 'jobs/job_search', 'jobs/queue_stream', 'jobs/result_id', 'jobs/result_record']
unit_wraps = {'bus_grow_chunks': ['nats_next', 'nats_reply_empty', 'nats_request']}
