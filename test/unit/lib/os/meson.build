unit_modules = [
    'disk_usage',
    'file',
    'http_client',
    'listen',
    'log',
    'spawn',
    'tcp',
]
unit_sources = files('../../daemon/store/temp_dir.c', '../../daemon/hosting.c', '../../daemon/rig.c')
unit_deps = [kith_daemon_dep, declare_dependency(compile_args: '-DKITH_RUN="@0@"'.format(exe_kith_run.full_path()))]
