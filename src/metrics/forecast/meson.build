# Forecasts and anomaly detection.
kith_metrics_forecast_sources = files(
    'capacity.c',
    'hours.c',
    'minutes.c',
    'novelty.c',
    'anomaly.c',
    'profile.c',
    'series_forecast.c',
    'ridge.c',
)
kith_metrics_forecast_deps = [
    kith_base_dep, kith_metrics_store_dep, cc.find_library('m'),
]
kith_metrics_forecast = static_library(
    'kith_metrics_forecast',
    kith_metrics_forecast_sources,
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    dependencies: kith_metrics_forecast_deps,
)
kith_metrics_forecast_dep = declare_dependency(link_with: kith_metrics_forecast, include_directories: kith_inc, dependencies: kith_metrics_forecast_deps)
