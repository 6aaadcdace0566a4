unit_modules = [
    'decimal',
    'expr',
    'nexmark',
    'rule',
    'rule_json',
    'rule_run',
]
unit_sources = files('trial.c')
