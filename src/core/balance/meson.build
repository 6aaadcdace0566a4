# Layer 2: which endpoint gets a request. Sees src/lib/base only; a part of libkith too, so it needs no more than libc.
kith_balance = static_library(
    'kith_balance',
    files('budget.c', 'balancer.c', 'ledger.c', 'endpoint_stats.c'),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: pure_args,
    dependencies: kith_base_dep,
)
kith_balance_dep = declare_dependency(
    link_with: kith_balance,
    include_directories: kith_inc,
    dependencies: kith_base_dep,
)
