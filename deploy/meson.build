# What an installation has besides programs: made from the same tables as --help, so that nothing is said twice.
datadir = get_option('datadir')
pages = {
    'kith.1': {'program': exe_kith, 'args': ['manual'], 'dir': get_option('mandir') / 'man1'},
    'kithd.8': {'program': exe_kithd, 'args': ['--manual'], 'dir': get_option('mandir') / 'man8'},
    'kithd.yaml': {'program': exe_kithd, 'args': ['--sample'], 'dir': datadir / 'doc/kith/examples'},
    'service.schema.json': {'program': exe_kith, 'args': ['schema'], 'dir': datadir / 'kith'},
    'x-kith.schema.json': {'program': exe_kith, 'args': ['schema', 'x-kith'], 'dir': datadir / 'kith'},
    'kith': {'program': exe_kith, 'args': ['completion', 'bash'], 'dir': datadir / 'bash-completion/completions'},
    '_kith': {'program': exe_kith, 'args': ['completion', 'zsh'], 'dir': datadir / 'zsh/vendor-completions'},
    'kith.fish': {'program': exe_kith, 'args': ['completion', 'fish'], 'dir': datadir / 'fish/vendor_completions.d'},
}
installed += [libkith.get_shared_lib(), libkith.get_static_lib()]
foreach name, page : pages
    installed += custom_target(
        'page-' + name,
        output: name,
        command: [page['program'], page['args']],
        capture: true,
        install: true,
        install_dir: page['dir'],
        build_by_default: not fuzz and get_option('b_sanitize') == 'none',
    )
endforeach
alias_target('installed', installed) # for scripts/package, which builds nothing else

unitdir = 'lib/systemd/system'
foreach unit : ['kithd.service', 'kith-shutdown.service']
    configure_file(
        input: 'systemd' / unit + '.in',
        output: unit,
        configuration: {
            'sbindir': get_option('prefix') / get_option('sbindir'),
            'libexecdir': get_option('prefix') / get_option('libexecdir'),
        },
        install_dir: unitdir,
    )
endforeach
install_data('systemd/kith-shutdown', install_dir: get_option('libexecdir') / 'kith')
install_data('systemd/kith-shutdown.conf', install_dir: unitdir / 'service.d')
install_data('systemd/kith-shutdown.conf', install_dir: unitdir / 'mount.d')
install_data('systemd/kith-shutdown-self.conf', rename: 'kith-shutdown.conf', install_dir: unitdir / 'kith-shutdown.service.d')
install_data('systemd/kith-memory.conf', rename: '00-kith-memory.conf', install_dir: unitdir / 'system.slice.d')
install_data('systemd/kith.sysusers', rename: 'kith.conf', install_dir: 'lib/sysusers.d')
install_data('kith-ssh', install_dir: get_option('bindir'))
install_data('debian/get-nats-server', install_dir: datadir / 'kith')
install_data('../docs/openapi.yaml', install_dir: datadir / 'doc/kith')
install_subdir('examples', install_dir: datadir / 'doc/kith')
install_subdir('prometheus', install_dir: datadir / 'doc/kith/examples')
install_subdir('grafana', install_dir: datadir / 'doc/kith/examples')
