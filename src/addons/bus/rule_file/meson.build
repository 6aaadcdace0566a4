# The parser of files with stream rules.
kith_bus_rule_file_deps = [kith_base_dep, kith_bus_rules_dep, kith_spec_dep]
kith_bus_rule_file = static_library(
    'kith_bus_rule_file',
    files('rule_file.c'),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    dependencies: kith_bus_rule_file_deps,
)
kith_bus_rule_file_dep = declare_dependency(link_with: kith_bus_rule_file, include_directories: kith_inc, dependencies: kith_bus_rule_file_deps)
