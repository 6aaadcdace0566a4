# Layer 10: the service of `kith earn`.
kith_earn_daemon_deps = [kith_earn_dep, kith_runtime_dep, kith_spec_dep, kith_store_dep, kith_view_dep, curl_header, jansson, sodium, threads, version_dep]
kith_earn_daemon = static_library(
    'kith_earn_daemon',
    files(
        'earn_api.c',
        'earn_decider.c',
        'earn_fetch.c',
        'earn_idle.c',
        'earn_loan.c',
        'earn_poller.c',
        'earn_pools.c',
        'earn_serve.c',
        'earn_settings.c',
        'earn_status.c',
    ),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    dependencies: kith_earn_daemon_deps,
)
kith_earn_daemon_dep = declare_dependency(link_with: kith_earn_daemon, include_directories: kith_inc, dependencies: kith_earn_daemon_deps)
