unit_modules = [
    'async_call',
    'call_cache',
    'call_graph',
    'function_book',
]
