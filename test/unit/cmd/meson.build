unit_modules = ['kith_args', 'kithd_flags']
unit_sources = files(
    '../../../src/cmd/kith/args.c',
    '../../../src/cmd/kithd/kithd_dns.c',
    '../../../src/cmd/kithd/kithd_flags.c',
    '../../../src/cmd/kithd/kithd_http.c',
)
unit_deps = [kith_spec_dep, kith_view_dep, kith_daemon_dep, kith_api_dns_dep, kith_api_http_dep]

# `kith` as a program: used wrongly, without a cluster, and against a peer that answers from a script.
test(
    'cmd-kith-usage',
    find_program('/usr/bin/python3'),
    args: [files('test_kith_usage.py'), exe_kith],
    depends: exe_kithd,
    suite: ['unit', 'cmd'],
    env: test_env,
    timeout: 300,
)
test(
    'cmd-kith-schema',
    find_program('/usr/bin/python3'),
    args: [files('test_kith_schema.py'), exe_kith],
    suite: ['unit', 'cmd'],
    env: test_env,
    timeout: 300,
)
test(
    'cmd-compose-config',
    find_program('/usr/bin/python3'),
    args: [files('test_compose_config.py'), exe_kith],
    suite: ['unit', 'cmd'],
    env: test_env,
    timeout: 300,
)
kith_env = test_env
kith_env.set('KITH_PROGRAM', exe_kith.full_path())
test(
    'cmd-kith-verbs',
    executable(
        'test-cmd-kith-verbs',
        files('stage.c', 'test_kith_verbs.c'),
        include_directories: [kith_inc, test_inc],
        implicit_include_directories: false,
        c_args: test_args,
        dependencies: [kith_wire_dep, kith_base_dep, czmq, zmq, cmocka],
        build_by_default: not fuzz,
    ),
    depends: exe_kith,
    suite: ['unit', 'cmd'],
    env: kith_env,
    timeout: 120,
)
