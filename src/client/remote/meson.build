# Layer 7: other hosts, from the user's machine. ssh, contexts, and `kith setup USER@HOST`.
remote_steps_script = custom_target(
    'remote-steps',
    input: 'steps.sh',
    output: 'steps_script.c',
    command: [find_program('/usr/bin/python3'), files('../../../scripts/embed.py'), 'remote_steps_script', '@INPUT@'],
    capture: true,
)
kith_remote_deps = [kith_os_dep, kith_base_dep, kith_view_dep, jansson]
kith_remote = static_library(
    'kith_remote',
    files(
        'address_plan.c',
        'bind_choice.c',
        'contexts.c',
        'debs.c',
        'host_facts.c',
        'host_settings.c',
        'port_check.c',
        'provision.c',
        'remote_firewall.c',
        'remote_preflight.c',
        'remote_steps.c',
        'ssh.c',
        'ssh_tunnel.c',
    ),
    remote_steps_script,
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    dependencies: kith_remote_deps,
)
kith_remote_dep = declare_dependency(link_with: kith_remote, include_directories: kith_inc, dependencies: kith_remote_deps)
