unit_modules = [
    'manual',
    'tickets',
    'web',
]
unit_sources = files('../http/stand.c')
unit_deps = [kith_api_consul_dep, kith_api_v1_dep, kith_api_http_dep, kith_wire_dep, jansson]
