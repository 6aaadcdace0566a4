# Layer 8: a client's connection to a daemon, and its credentials.
kith_connection_deps = [kith_client_dep, kith_control_dep, kith_remote_dep, kith_spec_dep, kith_store_dep, kith_view_dep]
kith_connection = static_library(
    'kith_connection',
    files(
        'connection.c',
        'exec_session.c',
        'older_daemon.c',
        'operator_dir.c',
        'port_forward.c',
        'pubsub.c',
        'request.c',
        'revocation.c',
        'suggest.c',
        'wait.c',
    ),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    dependencies: kith_connection_deps,
)
kith_connection_dep = declare_dependency(link_with: kith_connection, include_directories: kith_inc, dependencies: kith_connection_deps)
