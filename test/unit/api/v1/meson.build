unit_modules = [
    'message',
    'metrics',
    'native',
    'native_request',
    'native_routes',
    'list_filter',
]
unit_sources = files('../http/stand.c')
unit_deps = [kith_api_consul_dep, kith_api_ui_dep, kith_api_http_dep, kith_wire_dep, jansson]
