# Layer 10: moves of Compose projects from and to a Docker engine.
kith_docker_deps = [kith_admin_dep, kith_control_dep, kith_deploy_dep, kith_storage_dep, jansson]
kith_docker = static_library(
    'kith_docker',
    files(
        'data_copy.c',
        'docker_checks.c',
        'docker_doctor.c',
        'docker_engine.c',
        'docker_export.c',
        'docker_images.c',
        'docker_import.c',
        'docker_mounts.c',
        'docker_project.c',
        'docker_rehearsal.c',
        'docker_return.c',
        'docker_session.c',
        'docker_survey.c',
        'docker_volumes.c',
        'exported_project.c',
        'listeners.c',
    ),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    dependencies: kith_docker_deps,
)
kith_docker_dep = declare_dependency(link_with: kith_docker, include_directories: kith_inc, dependencies: kith_docker_deps)
