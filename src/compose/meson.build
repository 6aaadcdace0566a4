# Layer 6: Compose projects, and their translation into services. Sees libyaml and jansson.
compose_deps = [kith_spec_dep, jansson, libyaml]
kith_compose = static_library(
    'kith_compose',
    files(
        'canonical.c',
        'dotenv.c',
        'flat.c',
        'flat_relations.c',
        'interpolate.c',
        'key_table.c',
        'model_json.c',
        'normalize.c',
        'merging.c',
        'origin.c',
        'parse.c',
        'project.c',
        'scalars.c',
        'short_syntax.c',
        'translate.c',
        'translate_container.c',
        'translate_extension.c',
        'translate_mounts.c',
        'translate_network.c',
        'translate_process.c',
        'translate_scheduling.c',
        'document.c',
    ),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    dependencies: compose_deps,
)
kith_compose_dep = declare_dependency(link_with: kith_compose, include_directories: kith_inc, dependencies: compose_deps)
