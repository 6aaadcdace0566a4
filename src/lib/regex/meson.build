# Layer 2: regular expressions from users, at a bounded cost. Sees PCRE2.
kith_regex = static_library(
    'kith_regex',
    files('regex.c'),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    dependencies: [kith_base_dep, pcre2],
)
kith_regex_dep = declare_dependency(link_with: kith_regex, include_directories: kith_inc, dependencies: [kith_base_dep, pcre2])
