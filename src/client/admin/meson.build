# Layer 9: the procedures of `kith` that take several requests or steps.
kith_admin_deps = [kith_connection_dep, kith_diagnose_dep, kith_metrics_analysis_dep, kith_runtime_dep, jansson]
kith_admin = static_library(
    'kith_admin',
    files(
        'audit_logs.c',
        'audit_summary.c',
        'audit_verify.c',
        'backup_client.c',
        'backup_password.c',
        'credentials.c',
        'drill_runner.c',
        'history_query.c',
        'host_setup.c',
        'key_rotation.c',
        'log_feed.c',
        'log_printer.c',
        'log_sources.c',
        'omitted_data.c',
        'recovery.c',
        'retained_data.c',
        'secret_client.c',
        'shutdown.c',
        'stack_clone.c',
        'state_restore.c',
        'volume_changes.c',
    ),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    dependencies: kith_admin_deps,
)
kith_admin_dep = declare_dependency(link_with: kith_admin, include_directories: kith_inc, dependencies: kith_admin_deps)
