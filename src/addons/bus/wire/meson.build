# The frames of the NATS protocol, and the names that Kith reserves on the bus. Pure.
kith_bus_wire = static_library(
    'kith_bus_wire',
    files('nats_frame.c'),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: pure_args,
    dependencies: kith_base_dep,
)
kith_bus_wire_dep = declare_dependency(link_with: kith_bus_wire, include_directories: kith_inc, dependencies: kith_base_dep)
