unit_modules = ['audit_logs', 'audit_summary', 'history_query', 'host_config', 'host_setup', 'key_rotation', 'log_printer', 'operation_client', 'recovery', 'restore_homes', 'shutdown', 'volume_changes']
unit_sources = files('fake_daemon.c', '../../daemon/store/temp_dir.c')
unit_deps = [declare_dependency(link_args: ['-Wl,--wrap=kith_client_request', '-Wl,--wrap=nanosleep'])] # for fake_daemon.c
