unit_modules = [
    'async_call',
    'call_cache',
    'call_graph',
    'call_route',
    'function_book',
    'function_payload',
    'version_range',
]
