# Layer 9: the client's side of a deploy: local files, images, uploads, and its progress.
kith_ssh_script = custom_target(
    'kith-ssh-script',
    input: '../../../deploy/kith-ssh',
    output: 'kith_ssh_script.c',
    command: [find_program('/usr/bin/python3'), files('../../../scripts/embed.py'), 'kith_ssh_script', '@INPUT@'],
    capture: true,
)
kith_deploy_deps = [kith_compose_dep, kith_connection_dep, kith_diagnose_dep, kith_image_dep, sodium]
kith_deploy = static_library(
    'kith_deploy',
    files(
        'archive_input.c',
        'build_cache.c',
        'build_sandbox.c',
        'builder_image.c',
        'deploy_images.c',
        'deploy_progress.c',
        'deploy_report.c',
        'deploy_wait.c',
        'digests.c',
        'local_program.c',
        'local_project.c',
        'mount_survey.c',
        'one_off.c',
        'preview.c',
        'progress_bar.c',
        'project_client.c',
        'pushing.c',
        'selftest_image.c',
        'selftest_stack.c',
        'sent_project.c',
        'service_files.c',
        'upload.c',
    ),
    kith_ssh_script,
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    dependencies: kith_deploy_deps,
)
kith_deploy_dep = declare_dependency(link_with: kith_deploy, include_directories: kith_inc, dependencies: kith_deploy_deps)
