# Layer 3: which value of a feature flag a user gets, and whether a new one does badly. flag_words.c is a part of libkith too.
kith_flags = static_library(
    'kith_flags',
    files('flag_check.c', 'flag_guard.c', 'flag_pack.c', 'flag_tally.c', 'flag_words.c'),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: pure_args,
    dependencies: [kith_wire_dep, kith_base_dep],
)
kith_flags_dep = declare_dependency(
    link_with: kith_flags,
    include_directories: kith_inc,
    dependencies: [kith_wire_dep, kith_base_dep],
)
