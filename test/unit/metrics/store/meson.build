unit_modules = [
    'columns',
    'figure',
    'history',
    'layout',
    'window',
]
unit_sources = files('rings.c')
