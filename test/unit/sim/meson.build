unit_modules = [
    'disk',
    'measure',
    'net',
    'sim_queue',
    'baseline/swim',
]
