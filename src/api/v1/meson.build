# Kith's own HTTP API, and metrics.
kith_api_v1_sources = files(
    'access.c',
    'alerts.c',
    'audit.c',
    'batches.c',
    'change.c',
    'changes.c',
    'compose.c',
    'compose_request.c',
    'exec.c',
    'flag_values.c',
    'flags.c',
    'history.c',
    'logs.c',
    'read_routes.c',
    'message.c',
    'metrics.c',
    'metrics_data.c',
    'metrics_json.c',
    'native.c',
    'native_request.c',
    'native_routes.c',
    'list_filter.c',
    'operations.c',
    'pinning.c',
    'status.c',
    'targets.c',
    'volumes.c',
    '../../workload/image/image_inspect.c',
)
kith_api_v1_deps = [
    kith_auth_dep, kith_base_dep, kith_client_dep, kith_compose_dep, kith_flags_dep, kith_api_http_dep, kith_os_dep, kith_spec_dep,
    kith_diagnose_dep, kith_store_dep, kith_view_dep, kith_wire_dep, cc.find_library('m'), jansson, sodium,
]
kith_api_v1 = static_library(
    'kith_api_v1',
    kith_api_v1_sources,
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    dependencies: kith_api_v1_deps,
)
kith_api_v1_dep = declare_dependency(link_with: kith_api_v1, include_directories: kith_inc, dependencies: kith_api_v1_deps)
