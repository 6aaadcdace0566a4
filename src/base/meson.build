# Layer 1: the vocabulary. Sees libc, uthash and libbsd's trees (headers only).
kith_base = static_library(
    'kith_base',
    files('arena.c', 'blocks.c', 'bracket.c', 'buf.c', 'bytes.c', 'duration.c', 'histogram.c', 'hlc.c', 'hostport.c', 'label.c', 'mem.c', 'nearest.c', 'pattern.c', 'relpath.c', 'rng.c', 'sorted_list.c', 'subject.c', 'timers.c', 'token_bucket.c', 'traceparent.c', 'ulid.c', 'ulid_index.c', 'variables.c'),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: pure_args,
)
kith_base_dep = declare_dependency(link_with: kith_base, include_directories: kith_inc)
