unit_modules = [
    'json_exact',
    'json_schema',
    'schema_change',
]
