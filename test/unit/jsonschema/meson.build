unit_modules = [
    'json_schema',
    'schema_change',
]
