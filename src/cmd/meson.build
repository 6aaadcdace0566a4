# Layer 10: the programs. What is listed here is made at the top of the build folder.
version_dep = declare_dependency(compile_args: '-DKITH_VERSION="@0@"'.format(meson.project_version()))

# Data that is no part of the repository lies beside the source tree.
source_root_dep = declare_dependency(compile_args: '-DKITH_SOURCE_ROOT="@0@"'.format(meson.project_source_root()))

# It is started for every process of a service and every health check's program: to load libraries, or a file of the size that
# all of Kith's would give, takes longer than what it does. So it is static, of these parts alone.
run_parts = files(
    '../base/arena.c',
    '../base/buf.c',
    '../base/bytes.c',
    '../base/capabilities.c',
    '../base/label.c',
    '../base/mem.c',
    '../base/rng.c',
    '../base/ulid.c',
    '../base/volume_names.c',
    '../network/network_range.c',
    '../os/clock.c',
    '../os/logfmt.c',
    '../os/procfs.c',
    '../wire/codec.c',
    '../wire/print.c',
    '../wire/skim.c',
    '../wire/text.c',
    '../wire/value.c',
) + kith_runtime_sources
foreach output : wire_generated.to_list()
    if fs.name(output.full_path()) in ['member.c', 'network.c', 'run.c', 'service.c', 'trust.c']
        run_parts += output
    endif
endforeach
run_link = ['-l:libmsgpackc.a']
if get_option('b_sanitize') == 'none'
    run_link += ['-static', '-Wl,-z,noseparate-code']
endif
programs += {'kith-run': {
    'sources': files(
        'kith-run/main.c',
        '../runner/attach.c',
        '../runner/call.c',
        '../runner/check.c',
        '../runner/child.c',
        '../runner/clean.c',
        '../runner/connect.c',
        '../runner/container.c',
        '../runner/devices.c',
        '../runner/end.c',
        '../runner/fetch.c',
        '../runner/files.c',
        '../runner/guard.c',
        '../runner/hook.c',
        '../runner/lease.c',
        '../runner/measure.c',
        '../runner/mounts.c',
        '../runner/network.c',
        '../runner/probe.c',
        '../runner/reload.c',
        '../runner/rsh.c',
        '../runner/secrets.c',
        '../runner/tool.c',
        '../runner/user.c',
        '../runner/volume.c',
        '../runner/volume_sync.c',
    ) + run_parts,
    'deps': [declare_dependency(link_args: run_link, sources: wire_headers), version_dep],
    'install': get_option('libexecdir') / 'kith', # kithd finds it there, or beside itself
}}

# Both stand beside kith-run, which calls them for containers. No library of an image can be counted on.
programs += {'kith-image': {
    'sources': files(
        'kith-image/main.c',
        '../image/image_artifact.c',
        '../image/image_blobs.c',
        '../image/image_fetch.c',
        '../image/image_json.c',
        '../image/image_layers.c',
        '../image/image_sweep.c',
        '../image/image_tool.c',
        '../image/image_zstd.c',
    ),
    'deps': [kith_daemon_dep, curl_header, jansson, sodium, zstd, version_dep],
    'install': get_option('libexecdir') / 'kith',
}}
programs += {'kith-init': {
    'sources': files('kith-init/kith_init.c', 'kith-init/kith_init_call.c', 'kith-init/sealed_words.c'),
    'deps': [declare_dependency(link_args: '-static')],
    'options': ['b_sanitize=none', 'b_coverage=false'],
    'install': get_option('libexecdir') / 'kith',
}}

# kithd runs it for `kith profile`, and finds it beside kith-run.
programs += {'kith-profile': {
    'sources': files('kith-profile/main.c'),
    'deps': [kith_profiler_dep, version_dep],
    'install': get_option('libexecdir') / 'kith',
}}

# libpgm is behind libzmq, out of the linker's sight: what it is to find in the program has to be exported by name.
protocols_dep = declare_dependency(
    sources: files('kithd/protocols.c'),
    link_args: '-Wl,--export-dynamic-symbol=getprotobyname_r',
)

kith_files = files(
    'kith/access.c',
    'kith/advise.c',
    'kith/alerts.c',
    'kith/apply.c',
    'kith/args.c',
    'kith/ask.c',
    'kith/audit.c',
    'kith/audit_residency.c',
    'kith/audit_verify.c',
    'kith/backtest.c',
    'kith/backup.c',
    'kith/batch.c',
    'kith/bridges.c',
    'kith/change.c',
    'kith/check.c',
    'kith/compat_0_1.c',
    'kith/compose.c',
    'kith/copy.c',
    '../image/image_inspect.c',
    'kith/deploy.c',
    'kith/deploy_wait.c',
    'kith/diff.c',
    'kith/digests.c',
    'kith/docker_volumes.c',
    'kith/one_off.c',
    'kith/short_names.c',
    'kith/stacks.c',
    'kith/exec.c',
    'kith/files.c',
    'kith/flags.c',
    'kith/flags_report.c',
    'kith/folder.c',
    'kith/follow.c',
    'kith/graph.c',
    'kith/groups.c',
    'kith/halt.c',
    'kith/hand_over.c',
    'kith/heal.c',
    'kith/help.c',
    'kith/import.c',
    'kith/issuers.c',
    'kith/jobs.c',
    'kith/keys.c',
    'kith/kith.c',
    'kith/login/login.c',
    'kith/login/oidc.c',
    'kith/login/oidc_fetch.c',
    'kith/log_merge.c',
    'kith/logs.c',
    'kith/lookup.c',
    'kith/member.c',
    'kith/messages.c',
    'kith/object.c',
    'kith/pages.c',
    'kith/plot.c',
    'kith/ports.c',
    'kith/probe.c',
    'kith/probe_compare.c',
    'kith/probe_show.c',
    'kith/profile.c',
    'kith/program.c',
    'kith/reach.c',
    'kith/realms.c',
    'kith/register.c',
    'kith/relative_paths.c',
    'kith/report.c',
    'kith/residency.c',
    'kith/roff.c',
    'kith/rotate.c',
    'kith/say.c',
    'kith/secrets.c',
    'kith/session.c',
    'kith/setup.c',
    'kith/show.c',
    'kith/suggest.c',
    'kith/terminal.c',
    'kith/top.c',
    'kith/topic.c',
    'kith/verbs.c',
    'kith/verbs_bus.c',
    'kith/verbs_stack.c',
    'kith/verbs_trust.c',
    'kith/upload.c',
    'kith/verbs_volume.c',
    'kith/volumes.c',
    'kith/wait.c',
    'kithd/own_addr.c',
    '../bus/server/bus_growing.c',
)
kith_deps = [kith_bus_rpc_dep, kith_client_dep, kith_compose_dep, kith_control_dep, kith_metrics_forecast_dep, kith_profiler_show_dep, kith_spec_dep, kith_view_dep, kith_store_dep, version_dep, curl_header, jansson, sodium]
kith_parts = static_library('kith_parts', kith_files, include_directories: kith_inc, implicit_include_directories: false,
                            c_args: system_args, dependencies: kith_deps)
programs += {'kith': {
    'sources': files('kith/bus.c'),
    'deps': kith_deps + [declare_dependency(link_whole: kith_parts), protocols_dep],
    'install': get_option('bindir'),
}}
# The same with a client of the message bus: `kith` calls it for the verbs about that.
programs += {'kith-bus': {
    'sources': files(
        'kith-bus/bus_export.c',
        'kith-bus/bus_holder.c',
        'kith-bus/bus_kinds.c',
        'kith-bus/bus_make.c',
        'kith-bus/bus_open.c',
        'kith-bus/bus_receive.c',
        'kith-bus/bus_rules.c',
        'kith-bus/bus_send.c',
        'kith-bus/bus_show.c',
        'kith-bus/bus_streams.c',
        'kith-bus/bus_tap.c',
        'kith-bus/bus_topics.c',
        'kith-bus/bus_verbs.c',
        '../bus/nats/bus_link.c',
        '../bus/nats/nats.c',
        '../bus/nats/nats_frame.c',
        '../bus/nats/nats_inbox.c',
        '../bus/nats/nats_socket.c',
        '../bus/queues/bus_dead.c',
        '../bus/queues/bus_later.c',
        '../bus/queues/bus_move.c',
        '../bus/queues/bus_sweep.c',
        '../bus/replicator/bus_shovel_copy.c',
        '../bus/replicator/bus_shovel_queue.c',
        '../bus/replicator/bus_shovel_realm.c',
        '../bus/replicator/bus_shovel_send.c',
        '../bus/replicator/bus_shovel_serve.c',
        '../bus/replicator/bus_shovel_shape.c',
        '../bus/replicator/bus_shovel_store.c',
        '../bus/replicator/bus_shovel_tidy.c',
        '../bus/rpc/daemon/bus_call.c',
        '../bus/rpc/daemon/bus_call_many.c',
        '../bus/rpc/daemon/bus_caller.c',
        '../bus/rpc/daemon/bus_function.c',
        '../bus/rpc/daemon/bus_functions.c',
        '../bus/rpc/daemon/bus_program.c',
        '../bus/rules/daemon/bus_rule_calls.c',
        '../bus/rules/daemon/bus_rule_do.c',
        '../bus/rules/daemon/bus_rule_out.c',
        '../bus/rules/daemon/bus_rule_seen.c',
        '../bus/rules/daemon/bus_rule_serve.c',
        '../bus/rules/daemon/bus_rule_source.c',
        '../bus/rules/daemon/bus_rule_state.c',
        '../bus/rules/daemon/bus_rule_test.c',
        '../bus/server/bus_figures.c',
        '../bus/server/bus_grow.c',
        '../bus/server/bus_grow_claim.c',
        '../bus/server/bus_grow_restore.c',
        '../bus/server/bus_meter.c',
        '../bus/server/bus_watch.c',
    ),
    'deps': kith_deps + [declare_dependency(link_whole: kith_parts), protocols_dep, gnutls, jansson, sodium],
    'install': get_option('libexecdir') / 'kith',
}}

# The same again, with a client of HTTP, for `kith earn`. It is in a package of its own.
programs += {'kith-earn': {
    'sources': files(
        'kith-bus/bus_show.c',
        'kith-earn/earn_api.c',
        'kith-earn/earn_decider.c',
        'kith-earn/earn_fetch.c',
        'kith-earn/earn_idle.c',
        'kith-earn/earn_loan.c',
        'kith-earn/earn_poller.c',
        'kith-earn/earn_pools.c',
        'kith-earn/earn_settings.c',
        'kith-earn/earn_show.c',
        'kith-earn/earn_status.c',
        'kith-earn/earn_verbs.c',
        'kith/bus.c',
    ),
    'deps': kith_deps + [declare_dependency(link_whole: kith_parts), protocols_dep, kith_earn_dep, kith_runtime_dep, curl, jansson, sodium, threads],
    'install': get_option('libexecdir') / 'kith',
}}

programs += {'kith-sim': {
    'sources': files(
        'kith-sim/main.c',
        'kith-sim/sim_heap.c',
        'kith-sim/sim_latency.c',
        'kith-sim/sim_report.c',
        'kith-sim/sim_scenario.c',
    ),
    'deps': [kith_sim_dep, kith_spec_dep, source_root_dep],
}}

# What of it has faults to plant: every file that says PLANTED (src/base/plant.h).
planted = files(
    '../control/catalog/voters.c',
    '../control/commands/draft.c',
    '../control/host/host.c',
    '../control/host/host_order.c',
    '../control/host/lease.c',
    '../control/host/lifecycle.c',
    '../control/host/ports.c',
    '../control/host/rolling.c',
    '../control/kv/control_keys.c',
    '../control/kv/renewals.c',
    '../control/placement/rank.c',
    '../control/placement/runs.c',
    '../gossip/membership/first_start.c',
    '../gossip/membership/tombstone_gc.c',
    '../state/state.c',
)

programs += {'kithd': {
    'sources': files(
        'kith/roff.c',
        'kithd/kithd.c',
        'kithd/kithd_dns.c',
        'kithd/kithd_flags.c',
        'kithd/kithd_history.c',
        'kithd/kithd_http.c',
        'kithd/kithd_network.c',
        'kithd/kithd_pages.c',
        'kithd/kithd_shares.c',
        'kithd/kithd_start.c',
        'kithd/kithd_tags.c',
        'kithd/listen_addresses.c',
        'kithd/own_addr.c',
    ),
    'deps': [kith_api_consul_dep, kith_api_v1_dep, kith_api_ui_dep, kith_http_dep, kith_api_dns_dep, kith_daemon_dep, kith_spec_dep, kith_store_dep, kith_pki_dep, kith_auth_dep, kith_audit_dep, protocols_dep, version_dep],
    'install': get_option('sbindir'),
}}
