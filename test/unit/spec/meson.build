unit_modules = [
    'alert_file', 'heal_file', 'residency_file', 'rule_file',
    'compose',
    'config',
    'errors',
    'function_keys',
    'spec_load',
    'scale_keys',
    'scenario',
    'service_file',
    'service_write',
    'units',
    'yaml',
]
