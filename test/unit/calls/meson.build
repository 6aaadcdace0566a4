unit_modules = ['call_cache', 'call_errand', 'call_graph', 'function_book', 'json_schema', 'schema_change']
