# Layer 9: Consul's API for discovery and keys. Sees jansson.
kith_consul_deps = [kith_http_dep, kith_shell_dep, kith_store_dep, kith_spec_dep, kith_view_dep, kith_query_dep, kith_wire_dep, kith_base_dep, jansson]
kith_consul = static_library(
    'kith_consul',
    files(
        'abroad.c', 'absent.c', 'acl.c', 'acl_roles.c', 'acl_tokens.c', 'policy.c', 'agent.c', 'body.c', 'catalog.c', 'check.c', 'consul_event.c', 'filter.c', 'filter_match.c', 'foreign.c',
        'consul_json.c', 'consul_keys.c', 'keys_body.c', 'kv.c', 'consul_local.c', 'member.c', 'monitor.c', 'plan_body.c', 'query.c', 'query_body.c', 'traits.c', 'consul_routes.c', 'self.c', 'session.c', 'shape.c', 'state.c',
        'txn.c', 'wanted.c', 'write.c',
    ),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    dependencies: kith_consul_deps,
)
kith_consul_dep = declare_dependency(link_with: kith_consul, dependencies: kith_consul_deps)
