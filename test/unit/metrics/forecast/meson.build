unit_modules = [
    'capacity',
    'hours',
    'minutes',
    'novelty',
    'anomaly',
    'profile',
    'series_forecast',
    'ridge',
]
