# One line per fuzz_NAME.c: 'NAME': [what it links].
fuzz_targets += {'ulid': [kith_base_dep]}

fuzz_targets += {'wire': [kith_wire_dep, wire_random_dep], 'frame': [kith_wire_dep]}
fuzz_targets += {'spec': [kith_spec_dep, kith_bus_rule_file_dep]}
fuzz_targets += {'receiver': [kith_wire_dep, jansson]}
fuzz_targets += {'cdi': [kith_spec_dep]}
fuzz_targets += {'flags': [kith_spec_dep]}
fuzz_targets += {'state': [kith_state_dep, kith_pki_dep, kith_auth_dep, kith_audit_dep, state_rows_dep]}
fuzz_targets += {'trust': [kith_pki_dep, kith_auth_dep, kith_audit_dep]}
fuzz_targets += {'audit': [kith_pki_dep, kith_auth_dep, kith_audit_dep]}
fuzz_targets += {'routes': [kith_wire_dep, kith_regex_dep]}
fuzz_targets += {'mesh': [kith_mesh_dep]}
fuzz_targets += {'lego': [kith_calendar_dep, kith_wire_dep, declare_dependency(sources: files('../../src/daemon/acme/lego_output.c'))]}
fuzz_targets += {'otlp': [kith_mesh_dep, kith_wire_dep, declare_dependency(sources: files(
    '../../src/daemon/telemetry/otlp.c',
    '../../src/daemon/telemetry/otlp_response.c',
    '../../src/daemon/telemetry/otlp_spans.c',
    '../../src/daemon/telemetry/protobuf.c',
))]}
fuzz_targets += {'topic': [kith_gossip_dep]}
fuzz_targets += {'http': [kith_api_consul_dep, kith_api_v1_dep, kith_api_ui_dep]}
# These two use fixtures of the unit tests.
fuzz_targets += {'exchange': [kith_api_consul_dep, kith_api_v1_dep, kith_api_ui_dep, wire_random_dep, cmocka,
                              declare_dependency(sources: files('../unit/api/http/stand.c'))]}
fuzz_targets += {'peer': [kith_peer_dep, wire_random_dep, cmocka, declare_dependency(sources: files('../unit/core/peer/clusters.c'))]}
fuzz_targets += {'http_formats': [kith_api_http_dep]}
fuzz_targets += {'access': [kith_api_consul_dep, kith_api_v1_dep, kith_api_ui_dep]}
fuzz_targets += {'dns': [kith_api_dns_dep, ldns]}
fuzz_targets += {'container_dns': [kith_api_dns_dep, ldns], 'dns_upstream': [kith_api_dns_dep, ldns]}
fuzz_targets += {'history': [kith_metrics_store_dep]}
fuzz_targets += {'profile': [kith_profiler_show_dep, kith_base_dep]}
fuzz_targets += {'calendar': [kith_calendar_dep]}
fuzz_targets += {'nats': [kith_bus_wire_dep], 'job': [kith_bus_dep]}
fuzz_targets += {'schema': [kith_bus_rpc_dep], 'version_range': [kith_bus_rpc_dep]}
fuzz_targets += {'json_exact': [kith_jsonschema_dep]}
fuzz_targets += {'earn': [kith_earn_dep]}
fuzz_targets += {'remote': [kith_admin_dep]}
fuzz_targets += {'image': [kith_image_dep]}
fuzz_targets += {'dockerfile': [kith_image_dep]}
fuzz_targets += {'rules': [kith_bus_rules_dep], 'rule_run': [kith_bus_rules_dep]}
fuzz_targets += {'compose': [kith_compose_dep], 'traefik_rule': [kith_compose_dep], 'toml': [kith_compose_dep]}
fuzz_targets += {'network': [kith_network_dep, kith_runtime_dep]}
fuzz_targets += {'backup': [kith_storage_dep]}
fuzz_targets += {'wal': [kith_runtime_dep]}
