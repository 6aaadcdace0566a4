# Clocks, files, logging, sockets, child processes and libcurl, which is loaded on first use.
kith_os_sources = files(
    'clock.c',
    'curl_calls.c',
    'disk_usage.c',
    'file.c',
    'http_client.c',
    'http_get.c',
    'listen.c',
    'log.c',
    'logfmt.c',
    'outbound_proxy.c',
    'own_addr.c',
    'procfs.c',
    'resolve.c',
    'spawn.c',
    'system_tool.c',
    'tcp.c',
)
kith_os_deps = [
    kith_base_dep, kith_wire_dep, curl_header, threads,
]
kith_os = static_library(
    'kith_os',
    kith_os_sources,
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    dependencies: kith_os_deps,
)
kith_os_dep = declare_dependency(link_with: kith_os, include_directories: kith_inc, dependencies: kith_os_deps)
