# Replication of streams and queues between clusters. Pure; daemon/ is a part of kith-bus.
kith_bus_replicator_deps = [kith_base_dep, kith_bus_wire_dep, kith_control_dep, kith_state_dep, kith_wire_dep]
kith_bus_replicator = static_library(
    'kith_bus_replicator',
    files(
        'replicator.c',
        'replicator_copy.c',
        'replicator_queue.c',
        'replicator_realm.c',
        'replicator_send.c',
        'replicator_shape.c',
        'replicator_store.c',
        'replicator_tidy.c',
    ),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: pure_args,
    dependencies: kith_bus_replicator_deps,
)
kith_bus_replicator_dep = declare_dependency(link_with: kith_bus_replicator, include_directories: kith_inc, dependencies: kith_bus_replicator_deps)
