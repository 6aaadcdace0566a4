# Layer 9: the dashboard. Its pages are plain files, packed into the daemon (scripts/pages.py); a new one is listed here.
web_pages = files(
    'pages/actions.js', 'pages/advice.js', 'pages/alerts-page.js', 'pages/alerts.js', 'pages/api.js', 'pages/app.js',
    'pages/backups.js', 'pages/change-titles.js', 'pages/changes.js', 'pages/charts.js', 'pages/checks.js',
    'pages/compose-edit.js', 'pages/data.js', 'pages/deploy.js', 'pages/dialog.js', 'pages/domains.js',
    'pages/earnings.js', 'pages/editor.js', 'pages/exec.js', 'pages/graph.js', 'pages/health.js', 'pages/hosts.js',
    'pages/icon.svg', 'pages/index.html', 'pages/instance.js', 'pages/jobs.js', 'pages/keys.js', 'pages/log-search.js',
    'pages/logs-page.js', 'pages/logs.js', 'pages/manifest.webmanifest', 'pages/map.js', 'pages/messages.js',
    'pages/overview.js', 'pages/parts.js', 'pages/queues.js', 'pages/releases.js', 'pages/restore.js', 'pages/rows.js',
    'pages/rules.js', 'pages/series.js', 'pages/service.js', 'pages/services.js', 'pages/settings-page.js',
    'pages/settings.js', 'pages/sign.js', 'pages/sso.js', 'pages/stack.js', 'pages/stacks.js', 'pages/state.js',
    'pages/style.css', 'pages/terminal.js', 'pages/theme.js', 'pages/traffic.js', 'pages/variables.js', 'pages/view.js',
    'pages/words.js', 'pages/worker.js',
)
chart = '/usr/share/javascript/chart.js/chart.min.js' # Debian's libjs-chart.js
chart_licence = '/usr/share/doc/libjs-chart.js/copyright'
# In Debian 12, xterm.js of libjs-xterm lacks the modules that it requires. They are in node-xterm, and are bundled here.
xterm_modules = '/usr/share/nodejs/xterm'
xterm_style = '/usr/share/javascript/xterm/xterm.css'
foreach path : [chart, xterm_modules, xterm_style]
    if not fs.exists(path)
        error('no ' + path + ': run scripts/setup')
    endif
endforeach
xterm = custom_target(
    'xterm',
    output: 'xterm.js',
    command: [find_program('/usr/bin/esbuild'), xterm_modules, '--bundle', '--minify', '--format=esm', '--log-level=error'],
    capture: true,
)
web_files = custom_target(
    'web-files',
    input: xterm,
    output: 'files.c',
    command: [
        find_program('/usr/bin/python3'),
        files('../../../scripts/pages.py'),
        '--out', '@OUTPUT@',
        meson.current_source_dir() / 'pages',
        'chart.js=' + chart,
        'chart-licence.txt=' + chart_licence,
        'xterm.js=@INPUT@',
        'xterm.css=' + xterm_style,
        'xterm-licence.txt=/usr/share/doc/libjs-xterm/copyright',
    ],
    depend_files: web_pages,
)
kith_api_ui_deps = [kith_api_http_dep, kith_daemon_dep, kith_wire_dep, kith_base_dep]
kith_api_ui = static_library(
    'kith_api_ui',
    files('manual.c', 'tickets.c', 'web.c'),
    web_files,
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    dependencies: kith_api_ui_deps,
)
kith_api_ui_dep = declare_dependency(link_with: kith_api_ui, dependencies: kith_api_ui_deps)
