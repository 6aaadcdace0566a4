# Layer 4: what kith-earn reads out of the nodes' answers, keeps and decides. Pure, and no part of the daemon.
kith_earn_deps = [kith_bus_rules_dep, kith_calendar_dep, kith_base_dep]
kith_earn = static_library(
    'kith_earn',
    files(
        'adapter.c', 'adapter_golem.c', 'adapter_grass.c', 'adapter_storj.c', 'adapter_streamr.c', 'allocation.c', 'cashbook.c',
        'desk.c', 'gauge.c', 'money.c', 'month_forecast.c', 'notices.c', 'proposal.c', 'raw_json.c', 'reallocation.c', 'stored.c',
    ),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: pure_args,
    dependencies: kith_earn_deps,
)
kith_earn_dep = declare_dependency(link_with: kith_earn, include_directories: kith_inc, dependencies: kith_earn_deps)
