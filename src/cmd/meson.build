# Layer 10: the programs. What is listed here is made at the top of the build folder.
version_dep = declare_dependency(compile_args: '-DKITH_VERSION="@0@"'.format(meson.project_version()))

# Data that is no part of the repository lies beside the source tree.
source_root_dep = declare_dependency(compile_args: '-DKITH_SOURCE_ROOT="@0@"'.format(meson.project_source_root()))

# It is started for every process of a service and every health check's program: to load libraries, or a file of the size that
# all of Kith's would give, takes longer than what it does. So it is static, of these parts alone.
run_parts = files(
    '../base/arena.c', '../base/buf.c', '../base/bytes.c', '../base/label.c', '../base/mem.c', '../base/rng.c', '../base/ulid.c',
    '../wire/codec.c', '../wire/print.c', '../wire/skim.c', '../wire/text.c', '../wire/value.c',
    '../shell/cgroup.c', '../shell/clock.c', '../shell/confine.c', '../shell/container.c', '../shell/container_user.c', '../shell/exec_plan.c', '../shell/images.c',
    '../shell/logfmt.c', '../shell/numa.c', '../shell/outlog.c', '../shell/portmap.c', '../shell/procenv.c', '../shell/procfs.c', '../shell/rundir.c', '../shell/runfiles.c', '../shell/runsecrets.c',
)
foreach output : wire_generated.to_list()
    if fs.name(output.full_path()) in ['member.c', 'run.c', 'service.c', 'trust.c']
        run_parts += output
    endif
endforeach
run_link = ['-l:libmsgpackc.a']
if get_option('b_sanitize') == 'none'
    run_link += ['-static', '-Wl,-z,noseparate-code']
endif
programs += {'kith-run': {
    'sources': files('kith_run.c', 'kith_run_box.c', 'kith_run_call.c', 'kith_run_check.c', 'kith_run_child.c', 'kith_run_clean.c', 'kith_run_end.c', 'kith_run_fetch.c', 'kith_run_files.c', 'kith_run_hook.c', 'kith_run_lease.c', 'kith_run_measure.c', 'kith_run_reload.c', 'kith_run_rsh.c', 'kith_run_secrets.c', 'kith_run_user.c', 'kith_run_volume.c') + run_parts,
    'deps': [declare_dependency(link_args: run_link, sources: wire_headers), version_dep],
    'install': get_option('libexecdir') / 'kith', # kithd finds it there, or beside itself
}}

# Both stand beside kith-run, which calls them for containers. No library of an image can be counted on.
programs += {'kith-image': {
    'sources': files('kith_image.c', 'curl_calls.c', 'image_artifact.c', 'image_fetch.c', 'image_json.c', 'image_tool.c'),
    'deps': [kith_shell_dep, curl_header, jansson, sodium, version_dep],
    'install': get_option('libexecdir') / 'kith',
}}
programs += {'kith-init': {
    'sources': files('kith_init.c', 'kith_init_call.c'),
    'deps': [declare_dependency(link_args: '-static')],
    'options': ['b_sanitize=none', 'b_coverage=false'],
    'install': get_option('libexecdir') / 'kith',
}}

# kithd runs it for `kith profile`, and finds it beside kith-run.
programs += {'kith-profile': {
    'sources': files('profile_main.c'),
    'deps': [kith_profiler_dep, version_dep],
    'install': get_option('libexecdir') / 'kith',
}}

# libpgm is behind libzmq, out of the linker's sight: what it is to find in the program has to be exported by name.
protocols_dep = declare_dependency(
    sources: files('protocols.c'),
    link_args: '-Wl,--export-dynamic-symbol=getprotobyname_r',
)

kith_files = files(
    'kith.c', 'kith_access.c', 'kith_login.c', 'kith_issuers.c', 'oidc.c', 'oidc_fetch.c', 'curl_calls.c', 'kith_advise.c', 'kith_alerts.c', 'kith_apply.c', 'kith_audit.c', 'kith_audit_residency.c', 'kith_audit_verify.c', 'kith_batch.c', 'kith_suggest.c', 'kith_diff.c', 'kith_exec.c', 'kith_files.c', 'kith_flags.c', 'kith_flags_report.c', 'kith_args.c', 'kith_ask.c', 'kith_earlier.c', 'kith_backtest.c', 'kith_backup.c', 'kith_beside.c', 'kith_bridges.c', 'kith_realms.c', 'kith_residency.c', 'kith_change.c', 'kith_check.c', 'kith_folder.c', 'kith_follow.c', 'kith_groups.c', 'kith_heal.c', 'kith_jobs.c', 'kith_logs.c', 'kith_messages.c', 'bus_growing.c',
    'kith_graph.c', 'kith_halt.c', 'kith_hand_over.c', 'kith_import.c', 'kith_help.c', 'kith_keys.c', 'kith_lookup.c', 'kith_member.c', 'kith_object.c', 'kith_pages.c', 'kith_plot.c', 'kith_probe.c', 'kith_probe_compare.c',
    'kith_probe_show.c', 'kith_profile.c', 'kith_reach.c', 'kith_register.c', 'kith_report.c', 'kith_rotate.c', 'kith_say.c', 'kith_secrets.c', 'kith_session.c', 'kith_setup.c', 'kith_show.c', 'kith_topic.c', 'kith_verbs.c', 'kith_verbs_bus.c', 'kith_verbs_trust.c', 'kith_wait.c', 'own_addr.c', 'roff.c',
    'kith_terminal.c', 'kith_top.c',
)
kith_deps = [kith_client_dep, kith_control_dep, kith_foresight_dep, kith_profiler_show_dep, kith_spec_dep, kith_view_dep, kith_store_dep, version_dep, curl_header, jansson, sodium]
kith_parts = static_library('kith_parts', kith_files, include_directories: kith_inc, implicit_include_directories: false,
                            c_args: system_args, dependencies: kith_deps)
programs += {'kith': {
    'sources': files('kith_bus.c'),
    'deps': kith_deps + [declare_dependency(link_whole: kith_parts), protocols_dep],
    'install': get_option('bindir'),
}}
# The same with a client of the message bus: `kith` calls it for the verbs about that.
programs += {'kith-bus': {
    'sources': files('bus_dead.c', 'bus_grow.c', 'bus_later.c', 'bus_link.c', 'bus_move.c', 'bus_open.c', 'bus_receive.c', 'bus_rule_calls.c', 'bus_rule_do.c', 'bus_rule_out.c', 'bus_rule_seen.c', 'bus_rule_serve.c', 'bus_rule_source.c', 'bus_rule_state.c', 'bus_rule_test.c', 'bus_rules.c', 'bus_send.c', 'bus_show.c', 'bus_streams.c', 'bus_tap.c', 'bus_topics.c', 'bus_verbs.c', 'bus_watch.c', 'nats.c', 'nats_inbox.c', 'nats_socket.c', 'nats_frame.c') +
               files('bus_figures.c', 'bus_kinds.c', 'bus_meter.c') +
               files('bus_shovel_copy.c', 'bus_shovel_queue.c', 'bus_shovel_realm.c', 'bus_shovel_send.c', 'bus_shovel_serve.c', 'bus_shovel_shape.c', 'bus_shovel_store.c', 'bus_shovel_tidy.c') +
               files('bus_call.c', 'bus_call_many.c', 'bus_caller.c', 'bus_export.c', 'bus_grow_claim.c', 'bus_make.c', 'bus_holder.c', 'bus_function.c', 'bus_functions.c', 'bus_program.c', 'bus_grow_restore.c', 'bus_sweep.c'),
    'deps': kith_deps + [declare_dependency(link_whole: kith_parts), protocols_dep, gnutls, jansson, sodium],
    'install': get_option('libexecdir') / 'kith',
}}

# The same again, with a client of HTTP, for `kith earn`. It is in a package of its own.
programs += {'kith-earn': {
    'sources': files('earn_api.c', 'earn_decider.c', 'earn_fetch.c', 'earn_idle.c', 'earn_loan.c', 'earn_poller.c', 'earn_pools.c', 'earn_settings.c', 'earn_show.c', 'earn_status.c', 'earn_verbs.c') +
               files('bus_show.c', 'kith_bus.c', '../shell/cgroup.c', '../shell/confine.c'),
    'deps': kith_deps + [declare_dependency(link_whole: kith_parts), protocols_dep, kith_earn_dep, curl, jansson, sodium, threads],
    'install': get_option('libexecdir') / 'kith',
}}

programs += {'kith-sim': {
    'sources': files('kith_sim.c', 'sim_heap.c', 'sim_latency.c', 'sim_report.c', 'sim_scenario.c'),
    'deps': [kith_sim_dep, kith_spec_dep, source_root_dep],
}}

# What of it has faults to plant: every file that says PLANTED (src/base/plant.h).
planted = files(
    '../control/commands/draft.c', '../control/host/host.c', '../control/host/lease.c', '../control/host/lifecycle.c', '../control/host/host_order.c', '../control/host/ports.c', '../control/host/rolling.c', '../control/placement/rank.c',
    '../gossip/membership/tombstone_gc.c', '../state/state.c',
)

programs += {'kithd': {
    'sources': files('kithd.c', 'kithd_dns.c', 'kithd_flags.c', 'kithd_history.c', 'kithd_http.c', 'kithd_pages.c', 'kithd_shares.c', 'kithd_start.c', 'kithd_tags.c', 'kithd_ways.c', 'own_addr.c', 'roff.c'),
    'deps': [kith_consul_dep, kith_native_dep, kith_web_dep, kith_http_dep, kith_dns_dep, kith_shell_dep, kith_spec_dep, kith_store_dep, kith_trust_dep, protocols_dep, version_dep],
    'install': get_option('sbindir'),
}}
