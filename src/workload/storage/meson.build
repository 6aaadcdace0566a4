# Layer 8: backups, restores and standby copies, for kith-backup.
kith_storage_deps = [kith_daemon_dep, kith_view_dep, jansson, sodium]
kith_storage = static_library(
    'kith_storage',
    files(
        'backup_job.c',
        'backup_task.c',
        'local_copy.c',
        'pausing.c',
        'pool.c',
        'pool_clone.c',
        'pool_convert.c',
        'pool_mirror.c',
        'pool_plain.c',
        'pool_rsync.c',
        'pool_set.c',
        'pool_snapshots.c',
        'pool_tasks.c',
        'pool_transfer.c',
        'restic.c',
        'restoring.c',
        'saving.c',
        'secrets_file.c',
        'subprocess.c',
        'tree_scan.c',
        'write_limit.c',
    ),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    dependencies: kith_storage_deps,
)
kith_storage_dep = declare_dependency(link_with: kith_storage, include_directories: kith_inc, dependencies: kith_storage_deps)
