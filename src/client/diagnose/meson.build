# Layer 8: the checks of `kith status`, `kith doctor` and `kith host probe`.
kith_diagnose_deps = [kith_client_dep, kith_os_dep, kith_runtime_dep, kith_spec_dep, kith_view_dep, jansson]
kith_diagnose = static_library(
    'kith_diagnose',
    files(
        'cluster_checks.c',
        'findings.c',
        'host_checks.c',
        'host_programs.c',
        'peer_probe.c',
        'probe_output.c',
        'tcp_probe.c',
    ),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    dependencies: kith_diagnose_deps,
)
kith_diagnose_dep = declare_dependency(link_with: kith_diagnose, include_directories: kith_inc, dependencies: kith_diagnose_deps)
