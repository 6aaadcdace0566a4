# Layer 7: what applications and `kith` link. Two libraries: libkith, which is installed and needs only libc (lookups,
# include/kith/kith.h), and the client messages (include/kith/client.h), which see libzmq.
libkith_map = meson.current_source_dir() / 'libkith.map'
libkith = both_libraries(
    'kith',
    files(
        'cache.c',
        'cache_tier.c',
        'flag.c',
        'mapper.c',
        'lookup.c',
        'pick.c',
        'reader.c',
        'resp.c',
        'socket.c',
        '../../core/balance/budget.c',
        '../../core/balance/balancer.c',
        '../../core/balance/ledger.c',
        '../../core/balance/endpoint_stats.c',
        '../../lib/base/rng.c',
        '../../core/flags/flag_words.c',
        '../../daemon/store/lookup_clock.c',
        '../../daemon/store/lookup_flag.c',
        '../../daemon/store/lookup_map.c',
    ),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    override_options: ['c_std=c17'], # applications build it as a subproject, with their own compilers
    gnu_symbol_visibility: 'hidden',
    link_args: '-Wl,--version-script=' + libkith_map,
    link_depends: libkith_map,
    version: meson.project_version(),
    install: true,
)
libkith_dep = declare_dependency(link_with: libkith.get_shared_lib(), include_directories: include_directories('../../../include'))
install_headers('../../../include/kith/cache.h', '../../../include/kith/flag.h', '../../../include/kith/kith.h', '../../../include/kith/socket.h', subdir: 'kith')
meson.override_dependency('kith', libkith_dep)
import('pkgconfig').generate(
    name: 'kith',
    description: 'Where the services of a Kith cluster answer, read from the memory of this host',
    filebase: 'kith',
    libraries: libkith.get_shared_lib(),
)

if get_option('programs')
    alias_target('libkith-shared', libkith.get_shared_lib()) # its file's name has the version
    kith_client = static_library(
        'kith_client',
        files('address.c', 'cache.c', 'cache_tier.c', 'client.c', 'flag.c', 'mapper.c', 'link.c', 'lookup.c', 'pick.c', 'reader.c', 'resp.c', 'socket.c'),
        include_directories: kith_inc,
        implicit_include_directories: false,
        c_args: system_args,
        dependencies: [kith_base_dep, kith_wire_dep, kith_pki_dep, kith_auth_dep, kith_audit_dep, kith_store_dep, kith_balance_dep, zmq],
    )
    kith_client_dep = declare_dependency(
        link_with: kith_client,
        include_directories: kith_inc,
        dependencies: [kith_base_dep, kith_wire_dep, kith_pki_dep, kith_auth_dep, kith_audit_dep, kith_store_dep, kith_balance_dep, zmq],
    )
endif
