# Layer 7: the world outside the machine. Sees czmq and libzmq; libcurl's header only, it is loaded on first use.
# The header of libcurl, without linking it.
curl_header = curl.partial_dependency(compile_args: true, includes: true)
kith_shell_deps = [kith_wire_dep, kith_base_dep, czmq, zmq, threads]
foreach below : ['kith_mesh_dep', 'kith_view_dep', 'kith_foresight_dep', 'kith_history_dep', 'kith_store_dep', 'kith_peer_dep']
    if is_variable(below)
        kith_shell_deps += get_variable(below)
    endif
endforeach
kith_shell = static_library(
    'kith_shell',
    files(
        'accepted.c', 'archivist.c', 'text_pages.c', 'shell_adopt.c', 'cgroup.c', 'checkplan.c', 'checks.c', 'clock.c', 'confine.c', 'container.c', 'container_user.c', 'counts.c', 'dial.c', 'execs.c', 'exec_plan.c', 'server_sockets.c', 'handshake.c', 'shell_host.c', 'hourly.c', 'images.c',
        'alerts/alert_sender.c', 'alerts/mender.c', 'history/bus_sample.c', 'history/demand_watch.c', 'history/disk_trend.c', 'history/gossip_figures.c', 'history/history_answer.c', 'history/history_file.c', 'history/host_figures.c', 'history/needs.c', 'history/odd_watch.c', 'history/recorder.c', 'history/usage.c',
        'http_get.c', 'lineage.c', 'links.c', 'listen.c', 'log.c', 'logfmt.c', 'shell_lookups.c', 'loop.c',
        'mesh/entry_papers.c', 'mesh/mesh_actor.c', 'mesh/proxy.c', 'mesh/proxy_files.c', 'mesh/proxy_socket.c', 'mesh/request_socket.c',
        'mail.c', 'notify.c', 'numa.c', 'outlog.c', 'pid1.c', 'pollset.c', 'portmap.c', 'printed.c', 'procenv.c', 'procfs.c', 'procs.c', 'procs_find.c', 'procs_folder.c', 'procs_questions.c', 'queue.c', 'routes.c', 'rundir.c', 'runfiles.c', 'runsecrets.c',
        'sizes.c', 'sockets.c', 'spawn.c', 'streams/bypass.c', 'streams/flow.c', 'streams/folder.c', 'streams/lend.c',
        'streams/move.c', 'streams/rsh_call.c', 'streams/program.c', 'streams/stream.c', 'streams/stream_actor.c', 'streams/stream_set.c', 'system_down.c', 'tcp.c', 'times.c', 'traffic.c', 'transport.c', 'unsent.c', 'user_ids.c', 'writer.c', 'zap.c', 'zoneinfo.c',
    ),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    dependencies: kith_shell_deps + [curl_header],
)
kith_shell_dep = declare_dependency(link_with: kith_shell, dependencies: kith_shell_deps)
