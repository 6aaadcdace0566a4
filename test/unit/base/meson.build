unit_modules = ['arena', 'backup_target', 'base64', 'blocks', 'bracket', 'buf', 'bytes', 'duration', 'histogram', 'hlc', 'hostport', 'ipaddr', 'isqrt', 'mem', 'nearest', 'pattern', 'relpath', 'rng', 'sorted_list', 'subject', 'timers', 'token_bucket', 'traceparent', 'tree', 'ulid', 'ulid_index', 'url', 'variables']
unit_deps = [jansson, sodium] # the vectors are JSON, and both are references
