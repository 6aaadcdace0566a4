# The decisions of the HTTP gateway. daemon/ is a part of kith-bus.
kith_bus_gateway_sources = files(
    'gateway_directory.c',
    'gateway_error.c',
    'gateway_names.c',
)
kith_bus_gateway_deps = [kith_auth_dep, kith_bus_rpc_dep, jansson]
kith_bus_gateway = static_library(
    'kith_bus_gateway',
    kith_bus_gateway_sources,
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    dependencies: kith_bus_gateway_deps,
)
kith_bus_gateway_dep = declare_dependency(link_with: kith_bus_gateway, include_directories: kith_inc, dependencies: kith_bus_gateway_deps)
