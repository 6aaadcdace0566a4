# Programs that scripts/bench runs; made only when it asks for them.
executable(
    'bench-transport',
    'bench_transport.c',
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: test_args,
    dependencies: [kith_daemon_dep, kith_base_dep],
    build_by_default: false,
)

executable(
    'bench-calls',
    'bench_calls.c',
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: test_args,
    dependencies: [kith_bus_dep],
    build_by_default: false,
)

executable(
    'bench-audit',
    'bench_audit.c',
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: test_args,
    dependencies: [kith_store_dep],
    build_by_default: false,
)

executable(
    'bench-access',
    'bench_access.c',
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: test_args,
    dependencies: [kith_pki_dep, kith_auth_dep, kith_audit_dep],
    build_by_default: false,
)

executable(
    'bench-flags',
    'bench_flags.c',
    implicit_include_directories: false,
    c_args: test_args,
    dependencies: libkith_dep,
    build_by_default: false,
)

executable(
    'bench-watch',
    'bench_watch.c',
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: test_args,
    dependencies: [kith_daemon_dep, kith_base_dep],
    build_by_default: false,
)

executable(
    'bench-lookup',
    ['bench_lookup.c', 'bench_services.c', 'bench_sockets.c', 'bench_stores.c'],
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: test_args,
    dependencies: [libkith_dep, kith_store_dep, kith_base_dep, lmdb, threads],
    build_by_default: false,
)

executable(
    'bench-sync',
    'bench_sync.c',
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: test_args,
    dependencies: [kith_store_dep, kith_state_dep, kith_wire_dep, kith_base_dep],
    build_by_default: false,
)

executable(
    'bench-register',
    ['bench_dealer.c', 'bench_register.c', 'bench_sockets.c', 'bench_stores.c'],
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: test_args,
    dependencies: [kith_wire_dep, kith_base_dep, lmdb, threads],
    build_by_default: false,
)

executable(
    'bench-pace',
    'bench_pace.c',
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: test_args,
    dependencies: [threads, meson.get_compiler('c').find_library('m')],
    build_by_default: false,
)

executable(
    'bench-place',
    'bench_place.c',
    include_directories: [kith_inc, test_inc],
    implicit_include_directories: false,
    c_args: test_args,
    dependencies: [kith_control_dep, kith_base_dep],
    build_by_default: false,
)

executable(
    'bench-decide',
    'bench_decide.c',
    include_directories: [kith_inc, test_inc],
    implicit_include_directories: false,
    c_args: test_args,
    dependencies: [kith_control_dep, kith_base_dep],
    build_by_default: false,
)

executable(
    'bench-pick',
    ['bench_pick.c', 'bench_services.c'],
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: test_args,
    dependencies: [libkith_dep, kith_store_dep, kith_base_dep, threads],
    build_by_default: false,
)

executable(
    'bench-foresight',
    'bench_foresight.c',
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: test_args,
    dependencies: [kith_metrics_forecast_dep, kith_base_dep],
    build_by_default: false,
)

executable(
    'bench-scale',
    'bench_scale.c',
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: test_args,
    dependencies: [kith_control_dep, kith_metrics_forecast_dep, kith_base_dep],
    build_by_default: false,
)

executable(
    'bench-draw',
    'bench_draw.c',
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: test_args,
    dependencies: [kith_balance_dep, kith_base_dep],
    build_by_default: false,
)

executable(
    'bench-rules',
    'bench_rules.c',
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: test_args,
    dependencies: [kith_bus_rules_dep, kith_base_dep],
    build_by_default: false,
)

executable(
    'bench-cache',
    'bench_cache.c',
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: test_args,
    dependencies: [kith_client_dep, threads],
    build_by_default: false,
)

executable(
    'bench-graph',
    'bench_graph.c',
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: test_args,
    dependencies: [kith_graph_dep],
    build_by_default: false,
)

executable(
    'bench-lookup-calls',
    'bench_lookup_calls.c',
    implicit_include_directories: false,
    c_args: test_args,
    dependencies: [libkith_dep],
    build_by_default: false,
)
