unit_modules = [
    'directory',
    'gateway_error',
    'gateway_names',
]
unit_sources = files('plans.c')
