# Cgroups, containers, images and run directories, for kithd and kith-run.
kith_runtime_sources = files(
    'architecture.c',
    'beneath.c',
    'cgroup.c',
    'confine.c',
    'container.c',
    'container_user.c',
    'data_disk.c',
    'exec_plan.c',
    'file_copy.c',
    'host_firewall.c',
    'host_paths.c',
    'images.c',
    'lineage.c',
    'netdev.c',
    'veth_ipv6.c',
    'netlink.c',
    'numa.c',
    'memory_group.c',
    'oom_score.c',
    'outlog.c',
    'outlog_files.c',
    'outlog_reader.c',
    'portmap.c',
    'procenv.c',
    'resolv_conf.c',
    'rundir.c',
    'runsecrets.c',
    'storage_layout.c',
    'writable_files.c',
)
kith_runtime_deps = [
    kith_base_dep, kith_network_dep, kith_os_dep, kith_wire_dep,
]
kith_runtime = static_library(
    'kith_runtime',
    kith_runtime_sources,
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    dependencies: kith_runtime_deps,
)
kith_runtime_dep = declare_dependency(link_with: kith_runtime, include_directories: kith_inc, dependencies: kith_runtime_deps)
