unit_modules = [
    'gateway_directory',
    'gateway_error',
    'gateway_names',
]
unit_sources = files('plans.c')
