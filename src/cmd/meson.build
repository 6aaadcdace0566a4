# Layer 11: the programs. What is listed here is made at the top of the build folder.

# Data that is no part of the repository lies beside the source tree.
source_root_dep = declare_dependency(compile_args: '-DKITH_SOURCE_ROOT="@0@"'.format(meson.project_source_root()))

# It is started for every instance and every health check, and loading shared libraries would take longer than its work.
run_link = get_option('b_sanitize') == 'none' ? ['-static-pie', '-Wl,-z,noseparate-code'] : []
programs += {'kith-run': {
    'sources': files('kith-run/main.c'),
    'deps': [kith_runner_dep, declare_dependency(link_args: run_link), version_dep],
    'install': get_option('libexecdir') / 'kith', # kithd finds it there, or beside itself
}}

# These are installed next to kith-run, which calls them.
programs += {'kith-image': {
    'sources': files('kith-image/main.c'),
    'deps': [kith_image_dep, version_dep],
    'install': get_option('libexecdir') / 'kith',
}}
programs += {'kith-backup': {
    'sources': files('kith-backup/main.c'),
    'deps': [kith_storage_dep, version_dep],
    'install': get_option('libexecdir') / 'kith',
}}
programs += {'kith-init': {
    'sources': files('kith-init/main.c'),
    'deps': [kith_init_dep, declare_dependency(link_args: '-static-pie')],
    'options': kith_init_options,
    'install': get_option('libexecdir') / 'kith',
}}

# `kith doctor --deep` makes an image of it.
programs += {'kith-selftest': {
    'sources': files('kith-selftest/main.c'),
    'deps': [kith_selftest_dep, declare_dependency(link_args: '-static-pie')],
    'options': kith_init_options,
    'install': get_option('libexecdir') / 'kith',
}}

# kithd runs it for DNS, and finds it beside kith-run. It shares its only libraries, libc and PCRE2, with kithd.
programs += {'kith-dns': {
    'sources': files('kith-dns/main.c'),
    'deps': [kith_api_dns_dep, version_dep],
    'install': get_option('libexecdir') / 'kith',
}}

# kithd runs it for `kith debug profile`, and finds it beside kith-run.
programs += {'kith-profile': {
    'sources': files('kith-profile/main.c'),
    'deps': [kith_profiler_dep, version_dep],
    'install': get_option('libexecdir') / 'kith',
}}

kith_files = files(
    'kith/access/access.c',
    'kith/access/audit.c',
    'kith/access/issuers.c',
    'kith/access/keys.c',
    'kith/access/login.c',
    'kith/access/secrets.c',
    'kith/aliases.c',
    'kith/args.c',
    'kith/cli_request.c',
    'kith/data/backup.c',
    'kith/data/copy.c',
    'kith/data/volume_snapshots.c',
    'kith/data/volumes.c',
    'kith/deploy/apply.c',
    'kith/deploy/archive.c',
    'kith/deploy/batch.c',
    'kith/deploy/change.c',
    'kith/deploy/deploy.c',
    'kith/deploy/diff.c',
    'kith/deploy/env.c',
    'kith/deploy/flags.c',
    'kith/deploy/flags_report.c',
    'kith/deploy/import.c',
    'kith/deploy/push.c',
    'kith/deploy/rehearse.c',
    'kith/deploy/releases.c',
    'kith/deploy/stacks.c',
    'kith/groups.c',
    'kith/help.c',
    'kith/hosts/bridges.c',
    'kith/hosts/member.c',
    'kith/hosts/realms.c',
    'kith/hosts/residency.c',
    'kith/hosts/setup.c',
    'kith/jobs.c',
    'kith/kith.c',
    'kith/lookup.c',
    'kith/messages.c',
    'kith/object.c',
    'kith/observe/advise.c',
    'kith/observe/alerts.c',
    'kith/observe/backtest.c',
    'kith/observe/graph.c',
    'kith/observe/eviction.c',
    'kith/observe/heal.c',
    'kith/observe/logs.c',
    'kith/observe/metrics.c',
    'kith/observe/probe.c',
    'kith/observe/profile.c',
    'kith/observe/report.c',
    'kith/observe/status.c',
    'kith/pages.c',
    'kith/register.c',
    'kith/short_names.c',
    'kith/show.c',
    'kith/terminal.c',
    'kith/topic.c',
    'kith/verbs.c',
    'kith/verbs_backups.c',
    'kith/verbs_bus.c',
    'kith/verbs_certs.c',
    'kith/verbs_context.c',
    'kith/verbs_firewall.c',
    'kith/verbs_images.c',
    'kith/verbs_ingress.c',
    'kith/verbs_reboot.c',
    'kith/observe/receivers.c',
    'kith/verbs_keys.c',
    'kith/verbs_stack.c',
    'kith/verbs_telemetry.c',
    'kith/verbs_trust.c',
    'kith/verbs_volume.c',
)
kith_deps = [kith_admin_dep, kith_bus_dep, kith_client_dep, kith_compose_dep, kith_connection_dep, kith_control_dep, kith_deploy_dep, kith_docker_dep, kith_image_dep, kith_metrics_forecast_dep, kith_api_oidc_dep, kith_profiler_show_dep, kith_remote_dep, kith_runtime_dep, kith_spec_dep, kith_view_dep, kith_store_dep, version_dep, curl_header, jansson, sodium, zstd]
kith_parts = static_library('kith_parts', kith_files, include_directories: kith_inc, implicit_include_directories: false,
                            c_args: system_args, dependencies: kith_deps)
kith_parts_dep = declare_dependency(link_with: kith_parts, dependencies: kith_deps)
programs += {'kith': {
    'sources': files('kith/main.c'),
    'deps': [kith_parts_dep],
    'install': get_option('bindir'),
}}

# The same with a client of the message bus. `kith` executes it for the commands of the bus.
programs += {'kith-bus': {
    'sources': files(
        'kith-bus/bus_calls.c',
        'kith-bus/bus_export.c',
        'kith-bus/bus_messages.c',
        'kith-bus/bus_queues.c',
        'kith-bus/bus_rules.c',
        'kith-bus/main.c',
    ),
    'deps': [kith_parts_dep, kith_bus_dep],
    'install': get_option('libexecdir') / 'kith',
}}

# The same with `kith earn`, in a package of its own.
programs += {'kith-earn': {
    'sources': files('kith-earn/earn_place.c', 'kith-earn/earn_show.c', 'kith-earn/earn_verbs.c'),
    'deps': [kith_parts_dep, kith_earn_daemon_dep],
    'install': get_option('libexecdir') / 'kith',
}}

programs += {'kith-sim': {
    'sources': files('kith-sim/main.c'),
    'deps': [kith_sim_dep, source_root_dep],
}}

# What of it has faults to plant: every file that says PLANTED (src/lib/base/plant.h).
planted = files(
    '../core/control/catalog/voters.c',
    '../core/control/commands/cmd_txn.c',
    '../core/control/host/host.c',
    '../core/control/host/dep_order.c',
    '../core/control/host/lease.c',
    '../core/control/host/lifecycle.c',
    '../core/control/host/ports.c',
    '../core/control/host/rolling_update.c',
    '../core/control/kv/kv_server.c',
    '../core/control/kv/renewals.c',
    '../core/control/placement/scheduler.c',
    '../core/control/placement/ranking.c',
    '../core/control/placement/job_runs.c',
    '../core/control/commands/release_record.c',
    '../core/control/commands/release_revert.c',
    '../core/control/commands/release_watch.c',
    '../core/control/host/volume_mounts.c',
    '../core/control/placement/removal.c',
    '../core/control/catalog/copy_status.c',
    '../core/control/catalog/sync_status.c',
    '../core/control/host/sync_start.c',
    '../core/control/storage/copy_failover.c',
    '../core/control/storage/sync_home.c',
    '../core/control/storage/sync_standby.c',
    '../core/control/stacks/migration_lock.c',
    '../core/control/stacks/serving.c',
    '../core/control/stacks/start_order.c',
    '../core/gossip/membership/first_start.c',
    '../core/gossip/membership/gossip_request.c',
    '../core/gossip/membership/tombstone_gc.c',
    '../core/state/state.c',
)

programs += {'kithd': {
    'sources': files(
        'kithd/kithd.c',
        'kithd/kithd_dns.c',
        'kithd/kithd_flags.c',
        'kithd/kithd_http.c',
        'kithd/kithd_pages.c',
        'kithd/kithd_start.c',
    ),
    'deps': [kith_api_consul_dep, kith_api_v1_dep, kith_api_ui_dep, kith_api_http_dep, kith_api_dns_dep, kith_daemon_dep, kith_spec_dep, kith_store_dep, kith_pki_dep, kith_auth_dep, kith_audit_dep, version_dep],
    'install': get_option('sbindir'),
}}
