# Layer 3: rules about messages: their language, and what they keep while they run. Pure.
kith_rules = static_library(
    'kith_rules',
    files('decimal.c', 'expr.c', 'expr_functions.c', 'expr_value.c', 'expr_words.c', 'rule.c', 'rule_fold.c', 'rule_json.c', 'rule_pane.c', 'rule_pattern.c', 'rule_result.c', 'rule_run.c', 'rule_state.c', 'rule_tally.c', 'rule_value.c', 'rule_window.c'),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: pure_args,
    dependencies: [kith_base_dep, kith_calendar_dep],
)
kith_rules_dep = declare_dependency(
    link_with: kith_rules,
    include_directories: kith_inc,
    dependencies: [kith_base_dep, kith_calendar_dep],
)
