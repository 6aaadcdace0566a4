# Layer 8: HTTP as such, and what it knows of the cluster. Sees czmq, libzmq, libmicrohttpd, gnutls, wslay and jansson.
kith_http_deps = [kith_shell_dep, kith_client_dep, kith_store_dep, kith_spec_dep, kith_view_dep, kith_trust_dep, kith_wire_dep, kith_base_dep, microhttpd, gnutls, wslay, md, jansson, czmq, zmq, threads]
kith_http = static_library(
    'kith_http',
    files(
        'access_log.c', 'allowed_hosts.c', 'answer.c', 'ask.c', 'cache.c', 'callers.c', 'directory.c', 'directory_read.c', 'event_list.c', 'exchange.c', 'feed.c', 'http.c',
        'json.c', 'jwt.c', 'login.c', 'member_same.c', 'messages.c', 'happenings.c', 'api_token.c', 'fingerprint.c', 'replies.c', 'rights.c', 'route.c', 'route_needs.c', 'server.c', 'server_head.c', 'server_listen.c', 'server_socket.c',
        'server_stream.c', 'session.c', 'key_cache.c', 'show.c', 'http_stream.c', 'target.c', 'tls.c',
    ),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    dependencies: kith_http_deps,
)
kith_http_dep = declare_dependency(link_with: kith_http, dependencies: kith_http_deps)
