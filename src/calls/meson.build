# Layer 4: calls of functions by name: what they take, who answers, what waits for what. Sees jansson and PCRE2.
kith_calls = static_library(
    'kith_calls',
    files('call_cache.c', 'call_errand.c', 'call_graph.c', 'call_watch.c', 'function_book.c', 'json_pattern.c', 'json_schema.c', 'json_value.c', 'schema_change.c', 'schema_example.c', 'schema_had.c', 'schema_meta.c', 'schema_names.c', 'schema_rules.c', 'schema_text.c'),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    dependencies: [kith_base_dep, kith_wire_dep, jansson, pcre2],
)
kith_calls_dep = declare_dependency(
    link_with: kith_calls,
    include_directories: kith_inc,
    dependencies: [kith_base_dep, kith_wire_dep, jansson, pcre2],
)
