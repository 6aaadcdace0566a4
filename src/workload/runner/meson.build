# Layer 8: kith-run. It is linked statically, so none of these may need a shared library.
kith_runner_deps = [kith_runtime_dep]
postgres_upgrade_script = custom_target(
    'postgres-upgrade',
    input: 'postgres_upgrade.sh',
    output: 'postgres_upgrade_script.c',
    command: [find_program('/usr/bin/python3'), files('../../../scripts/embed.py'), 'postgres_upgrade_script', '@INPUT@'],
    capture: true,
)
kith_runner = static_library(
    'kith_runner',
    files(
        'apparmor.c',
        'arp.c',
        'attach.c',
        'call.c',
        'cdi.c',
        'check.c',
        'child.c',
        'disk_space.c',
        'connect.c',
        'container.c',
        'devices.c',
        'dns_redirect.c',
        'enter.c',
        'stopper.c',
        'fetch.c',
        'files.c',
        'floating.c',
        'guard.c',
        'handover.c',
        'hook.c',
        'inspect.c',
        'isolation.c',
        'lease.c',
        'mounts.c',
        'network.c',
        'once.c',
        'oom_cause.c',
        'output.c',
        'postgres_data.c',
        'postgres_start.c',
        'postgres_switch.c',
        'postgres_upgrade.c',
        'probe.c',
        'reload.c',
        'rsh.c',
        'secrets.c',
        'share.c',
        'supervisor.c',
        'sync_index.c',
        'tool.c',
        'volume.c',
        'volume_sync.c',
    ),
    postgres_upgrade_script,
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    dependencies: kith_runner_deps,
)
kith_runner_dep = declare_dependency(link_with: kith_runner, include_directories: kith_inc, dependencies: kith_runner_deps)

# kith-init runs inside containers, where the libraries of the sanitizers are missing.
kith_init_options = ['b_sanitize=none', 'b_coverage=false']
kith_init = static_library(
    'kith_init',
    files('init/init.c', 'init/init_commands.c', 'init/sealed_words.c'),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    override_options: kith_init_options,
)
kith_init_dep = declare_dependency(link_with: kith_init, include_directories: kith_inc)

# So does kith-selftest.
kith_selftest = static_library(
    'kith_selftest',
    files('selftest/selftest.c'),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    override_options: kith_init_options,
)
kith_selftest_dep = declare_dependency(link_with: kith_selftest, include_directories: kith_inc, link_args: '-lresolv')
