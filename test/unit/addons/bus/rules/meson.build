unit_modules = [
    'decimal',
    'expr',
    'nexmark',
    'rule',
    'rule_json',
    'rule_run',
]
unit_sources = files('rule_fixture.c')
