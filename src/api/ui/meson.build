# Layer 9: the dashboard. Its pages are plain files, packed into the daemon (scripts/pages.py); a new one is listed here.
web_pages = files(
    'pages/actions.js', 'pages/advice.js', 'pages/alerts-page.js', 'pages/alerts.js', 'pages/api.js', 'pages/app.js', 'pages/changes.js',
    'pages/charts.js', 'pages/checks.js', 'pages/data.js',
    'pages/dialog.js', 'pages/earnings.js', 'pages/editor.js', 'pages/graph.js', 'pages/health.js',
    'pages/hosts.js', 'pages/icon.svg', 'pages/index.html', 'pages/instance.js', 'pages/jobs.js', 'pages/keys.js', 'pages/logs.js',
    'pages/log-search.js', 'pages/logs-page.js',
    'pages/manifest.webmanifest', 'pages/map.js', 'pages/messages.js', 'pages/overview.js', 'pages/parts.js', 'pages/queues.js', 'pages/rows.js',
    'pages/rules.js', 'pages/series.js', 'pages/service.js', 'pages/services.js', 'pages/settings-page.js', 'pages/settings.js',
    'pages/sign.js', 'pages/sso.js', 'pages/stacks.js', 'pages/state.js', 'pages/style.css', 'pages/theme.js', 'pages/traffic.js', 'pages/view.js', 'pages/words.js',
    'pages/worker.js',
)
chart = '/usr/share/javascript/chart.js/chart.min.js' # Debian's libjs-chart.js
chart_licence = '/usr/share/doc/libjs-chart.js/copyright'
if not fs.exists(chart)
    error('no ' + chart + ': run scripts/setup')
endif
web_files = custom_target(
    'web-files',
    output: 'files.c',
    command: [
        find_program('/usr/bin/python3'),
        files('../../../scripts/pages.py'),
        '--out', '@OUTPUT@',
        meson.current_source_dir() / 'pages',
        'chart.js=' + chart,
        'chart-licence.txt=' + chart_licence,
    ],
    depend_files: web_pages,
)
kith_api_ui_deps = [kith_api_http_dep, kith_daemon_dep, kith_wire_dep, kith_base_dep]
kith_api_ui = static_library(
    'kith_api_ui',
    files('web.c'),
    web_files,
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    dependencies: kith_api_ui_deps,
)
kith_api_ui_dep = declare_dependency(link_with: kith_api_ui, dependencies: kith_api_ui_deps)
