# Calls of functions by name. daemon/ is a part of kith-bus.
kith_bus_rpc_sources = files(
    'async_call.c',
    'call_cache.c',
    'call_graph.c',
    'call_route.c',
    'function_book.c',
    'function_payload.c',
    'version_range.c',
)
kith_bus_rpc_deps = [
    kith_base_dep, kith_jsonschema_dep, kith_wire_dep, jansson,
]
kith_bus_rpc = static_library(
    'kith_bus_rpc',
    kith_bus_rpc_sources,
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    dependencies: kith_bus_rpc_deps,
)
kith_bus_rpc_dep = declare_dependency(link_with: kith_bus_rpc, include_directories: kith_inc, dependencies: kith_bus_rpc_deps)
