# Stream rules: their language and their state. daemon/ is a part of kith-bus.
kith_bus_rules_sources = files(
    'decimal.c',
    'expr.c',
    'expr_functions.c',
    'expr_value.c',
    'expr_lexer.c',
    'numeral.c',
    'rule.c',
    'rule_fold.c',
    'rule_json.c',
    'rule_pane.c',
    'rule_pattern.c',
    'rule_result.c',
    'rule_run.c',
    'rule_state.c',
    'rule_aggregate.c',
    'rule_value.c',
    'rule_window.c',
)
kith_bus_rules_deps = [
    kith_base_dep, kith_calendar_dep,
]
kith_bus_rules = static_library(
    'kith_bus_rules',
    kith_bus_rules_sources,
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: pure_args,
    dependencies: kith_bus_rules_deps,
)
kith_bus_rules_dep = declare_dependency(link_with: kith_bus_rules, include_directories: kith_inc, dependencies: kith_bus_rules_deps)
