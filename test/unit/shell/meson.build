unit_modules = [
    'cgroup', 'confine', 'numa', 'container', 'checks',
    'handshake', 'shell_host', 'hourly', 'images', 'lineage', 'listen', 'log', 'notify', 'outlog', 'pollset', 'procenv', 'procs', 'procs_end', 'procs_files', 'procs_hooks', 'queue', 'routes', 'rundir', 'shell_lookups', 'sockets', 'system_down', 'tcp', 'text_pages', 'transport', 'writer',
    'history/bus_sample', 'history/demand_watch', 'history/disk_trend', 'history/history_answer', 'history/history_file', 'history/needs', 'history/odd_watch', 'history/usage',
    'mesh/entry_papers',
    'mesh/proxy_socket',
    'streams/bypass', 'streams/flow', 'streams/program', 'streams/stream_set',
]
unit_sources = files('hosting.c', 'rig.c')
unit_deps = [declare_dependency(compile_args: '-DKITH_RUN="@0@"'.format(exe_kith_run.full_path()))]
