# JSON Schema: validation and compatibility checks.
kith_jsonschema_sources = files(
    'json_exact.c',
    'json_schema.c',
    'json_value.c',
    'schema_change.c',
    'schema_example.c',
    'schema_premises.c',
    'schema_meta.c',
    'schema_names.c',
    'schema_rules.c',
    'schema_text.c',
)
kith_jsonschema_deps = [
    kith_base_dep, kith_regex_dep, jansson,
]
kith_jsonschema = static_library(
    'kith_jsonschema',
    kith_jsonschema_sources,
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    dependencies: kith_jsonschema_deps,
)
kith_jsonschema_dep = declare_dependency(link_with: kith_jsonschema, include_directories: kith_inc, dependencies: kith_jsonschema_deps)
