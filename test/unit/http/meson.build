unit_modules = ['access_log', 'allowed_hosts', 'cache', 'callers', 'directory', 'exchange', 'happenings', 'json', 'messages', 'api_token', 'replies', 'route', 'session', 'key_cache', 'http_stream', 'target', 'tls']

# What stands on HTTP is asked here, too: exchanges with handlers that do nothing would show little.
unit_sources = files('stand.c')
unit_deps = [kith_consul_dep, kith_native_dep, kith_web_dep, kith_wire_dep, jansson, microhttpd]
