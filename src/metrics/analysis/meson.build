# Layer 6: what `kith` computes from the history of metrics.
kith_metrics_analysis_deps = [kith_control_dep, kith_metrics_forecast_dep, kith_spec_dep, kith_view_dep, jansson]
kith_metrics_analysis = static_library(
    'kith_metrics_analysis',
    files(
        'backtest.c',
        'history_series.c',
        'right_sizing.c',
        'slo.c',
        'top.c',
    ),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    dependencies: kith_metrics_analysis_deps,
)
kith_metrics_analysis_dep = declare_dependency(link_with: kith_metrics_analysis, include_directories: kith_inc, dependencies: kith_metrics_analysis_deps)
