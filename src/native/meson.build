# Layer 9: Kith's own API, and metrics. Sees jansson.
kith_native_deps = [kith_http_dep, kith_shell_dep, kith_store_dep, kith_spec_dep, kith_view_dep, kith_wire_dep, kith_base_dep, jansson, cc.find_library('m')]
kith_native = static_library(
    'kith_native',
    files(
        'access.c', 'alerts.c', 'audit.c', 'native_ask.c', 'batches.c', 'change.c', 'changes.c', 'flags.c', 'flag_values.c', 'heals.c', 'history.c', 'look.c', 'message.c', 'metrics.c', 'metrics_json.c', 'native.c', 'pick.c',
        'native_routes.c', 'secrets.c', 'targets.c', 'verbs.c',
    ),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    dependencies: kith_native_deps,
)
kith_native_dep = declare_dependency(link_with: kith_native, dependencies: kith_native_deps)
