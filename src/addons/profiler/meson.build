# Layer 7: where a program's time goes. Two libraries: what takes a profile sees libdw, and is in kith-profile alone; what
# shows profiles is in `kith`.
kith_profiler_show = static_library(
    'kith_profiler_show',
    files('bottlenecks.c', 'flame.c', 'profile_page.c', 'profile_sum.c', 'profile_targets.c', 'profile_text.c'),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    dependencies: [kith_view_dep, jansson],
)
kith_profiler_show_dep = declare_dependency(link_with: kith_profiler_show, dependencies: [kith_view_dep, jansson])

kith_profiler = static_library(
    'kith_profiler',
    files('perf_ring.c', 'python_frames.c', 'sampler.c', 'snapshot.c', 'stacks.c', 'task_files.c', 'unwinder.c'),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    dependencies: [kith_os_dep, kith_wire_dep, kith_base_dep, libdw, jansson],
)
kith_profiler_dep = declare_dependency(
    link_with: kith_profiler,
    dependencies: [kith_profiler_show_dep, kith_os_dep, kith_wire_dep, kith_base_dep, libdw],
)
