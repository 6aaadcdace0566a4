# Layer 5: prepared queries.
kith_api_query = static_library(
    'kith_api_query',
    files('query.c'),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    dependencies: [kith_base_dep, kith_wire_dep, kith_regex_dep],
)
kith_api_query_dep = declare_dependency(
    link_with: kith_api_query,
    include_directories: kith_inc,
    dependencies: [kith_base_dep, kith_wire_dep, kith_regex_dep],
)
