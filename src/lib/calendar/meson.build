# Layer 2: dates, time zones and what is due when. Sees src/lib/base only.
kith_calendar = static_library(
    'kith_calendar',
    files('civil.c', 'cron.c', 'tz.c', 'tz_rule.c'),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: pure_args,
    dependencies: kith_base_dep,
)
kith_calendar_dep = declare_dependency(
    link_with: kith_calendar,
    include_directories: kith_inc,
    dependencies: kith_base_dep,
)
