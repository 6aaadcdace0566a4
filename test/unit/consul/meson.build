unit_modules = ['body', 'consul', 'consul_event', 'filter', 'kv', 'policy']
unit_sources = files('../http/stand.c')
unit_deps = [kith_web_dep, kith_native_dep, kith_http_dep, kith_wire_dep, jansson]
