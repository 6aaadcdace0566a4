unit_modules = [
    'capacity',
    'hours',
    'minutes',
    'novelty',
    'oddity',
    'profile',
    'prospect',
    'ridge',
]
