/* What effects consist of. */
#include "wire/effect_table.h"

#include "wire/wire_table.h"

static const struct wire_field effect_send_fields[] = {
    TABLE_FIELD(effect_send, 1, uri, STR),
    TABLE_FIELD(effect_send, 2, lane, ENUM, .names = &wire_lane_enum),
    TABLE_FIELD(effect_send, 3, frame, BYTES),
    TABLE_FIELD(effect_send, 4, gateway, KEY32),
};
TABLE(effect_send);

static const struct wire_field effect_reply_fields[] = {
    TABLE_FIELD(effect_reply, 1, route, U64),
    TABLE_FIELD(effect_reply, 2, frame, BYTES),
};
TABLE(effect_reply);

struct effect_publish { /* as it stands in the union */
    struct bytes frame;
};
static const struct wire_field effect_publish_fields[] = {
    TABLE_FIELD(effect_publish, 1, frame, BYTES),
};
TABLE(effect_publish);

static const struct wire_field effect_subscribe_fields[] = {
    TABLE_FIELD(effect_subscribe, 1, uri, STR),
    TABLE_FIELD(effect_subscribe, 2, on, BOOL),
};
TABLE(effect_subscribe);

static const struct wire_field effect_ring_fields[] = {
    TABLE_FIELD(effect_ring, 1, ring_public, KEY32),
    TABLE_FIELD(effect_ring, 2, ring_secret, KEY32, .secret = true),
};
TABLE(effect_ring);

static const struct wire_field effect_admit_fields[] = {
    TABLE_FIELD(effect_admit, 1, key, KEY32),
    TABLE_FIELD(effect_admit, 2, on, BOOL),
};
TABLE(effect_admit);

static const struct wire_field store_write_fields[] = {
    TABLE_FIELD(store_write, 1, local, BOOL), TABLE_FIELD(store_write, 2, key, BYTES),
    TABLE_FIELD(store_write, 3, value, BYTES, .secret = true), /* a local row may be a key */
};
TABLE(store_write);

static const struct wire_field effect_store_fields[] = {
    TABLE_FIELD(effect_store, 1, token, U64),
    TABLE_LIST(effect_store, 2, writes, STRUCT, .sub = &store_write_table),
};
TABLE(effect_store);

static const struct wire_field effect_claim_fields[] = {
    TABLE_FIELD(effect_claim, 1, instance, ULID),
    TABLE_FIELD(effect_claim, 2, addr, STR),
    TABLE_LIST(effect_claim, 3, ports, STRUCT, .sub = &bound_port_struct),
};
TABLE(effect_claim);

static const struct wire_field effect_start_fields[] = {
    TABLE_FIELD(effect_start, 1, instance, ULID),
    TABLE_FIELD(effect_start, 2, service, STR),
    TABLE_FIELD(effect_start, 3, slot, STR),
    TABLE_LIST(effect_start, 4, argv, STR),
    TABLE_LIST(effect_start, 5, env, STRUCT, .sub = &pair_struct, .secret = true),
    TABLE_FIELD(effect_start, 6, user, STR),
    TABLE_LIST(effect_start, 7, ports, STRUCT, .sub = &bound_port_struct),
    TABLE_FIELD(effect_start, 8, stop, STRUCT, .sub = &stop_policy_struct),
    TABLE_FIELD(effect_start, 9, data_counts, BOOL),
    TABLE_FIELD(effect_start, 10, state, BOOL),
    TABLE_FIELD(effect_start, 11, data, ULID),
    TABLE_FIELD(effect_start, 12, limits, STRUCT, .sub = &usage_limits_struct),
    TABLE_FIELD(effect_start, 13, before_start, STRUCT, .sub = &hook_spec_struct),
    TABLE_FIELD(effect_start, 14, before_stop, STRUCT, .sub = &hook_spec_struct),
    TABLE_FIELD(effect_start, 15, began, BOOL),
    TABLE_FIELD(effect_start, 30, anew, BOOL),
    TABLE_LIST(effect_start, 16, files, STRUCT, .sub = &file_spec_struct, .secret = true),
    TABLE_FIELD(effect_start, 17, artifact, STRUCT, .sub = &artifact_spec_struct),
    TABLE_LIST(effect_start, 18, secrets, STRUCT, .sub = &run_secret_struct, .secret = true),
    TABLE_FIELD(effect_start, 19, source, STRUCT, .sub = &run_source_struct),
    TABLE_FIELD(effect_start, 40, network, STRUCT, .sub = &network_start_struct),
    TABLE_FIELD(effect_start, 50, lease_us, I64),
    TABLE_FIELD(effect_start, 51, lease_grace_ms, U32),
    TABLE_FIELD(effect_start, 60, container, STRUCT, .sub = &container_spec_struct),
    TABLE_FIELD(effect_start, 63, version, ULID),
};
TABLE(effect_start);

static const struct wire_field effect_files_fields[] = {
    TABLE_FIELD(effect_files, 1, instance, ULID),
    TABLE_LIST(effect_files, 2, files, STRUCT, .sub = &file_spec_struct, .secret = true),
};
TABLE(effect_files);

static const struct wire_field effect_signal_fields[] = {
    TABLE_FIELD(effect_signal, 1, instance, ULID),
    TABLE_FIELD(effect_signal, 2, signal, U32), /* an int, never negative */
};
TABLE(effect_signal);

static const struct wire_field effect_lease_fields[] = {
    TABLE_FIELD(effect_lease, 1, instance, ULID),
    TABLE_FIELD(effect_lease, 2, until_us, I64),
};
TABLE(effect_lease);

static const struct wire_field effect_size_fields[] = {
    TABLE_FIELD(effect_size, 1, id, ULID),
    TABLE_FIELD(effect_size, 2, directory, BYTES),
};
TABLE(effect_size);

static const struct wire_field effect_exec_fields[] = {
    TABLE_FIELD(effect_exec, 1, request, U64),
    TABLE_FIELD(effect_exec, 2, instance, ULID),
    TABLE_FIELD(effect_exec, 3, question, BYTES, .secret = true),
};
TABLE(effect_exec);

struct effect_clean { /* as it stands in the union */
    struct ulid instance;
};
static const struct wire_field effect_clean_fields[] = {
    TABLE_FIELD(effect_clean, 1, instance, ULID),
};
TABLE(effect_clean);

static const struct wire_field open_requests_fields[] = {
    TABLE_LIST(open_requests, 1, ports, STRUCT, .sub = &bound_port_struct),
    TABLE_FIELD(open_requests, 2, pid, U32),
    TABLE_FIELD(open_requests, 3, proxied, BOOL),
    TABLE_FIELD(open_requests, 4, waited_ms, U32),
    TABLE_FIELD(open_requests, 5, listeners, BOOL),
    TABLE_FIELD(open_requests, 6, addr, STR),
};
TABLE(open_requests);

static const struct wire_field effect_check_fields[] = {
    TABLE_FIELD(effect_check, 1, instance, ULID),
    TABLE_FIELD(effect_check, 2, number, U64),
    TABLE_FIELD(effect_check, 3, kind, ENUM, .names = &check_kind_enum),
    TABLE_FIELD(effect_check, 4, addr, STR),
    TABLE_FIELD(effect_check, 5, port, U16),
    TABLE_FIELD(effect_check, 6, path, STR),
    TABLE_LIST(effect_check, 7, argv, STR),
    TABLE_LIST(effect_check, 8, env, STRUCT, .sub = &pair_struct, .secret = true),
    TABLE_FIELD(effect_check, 9, user, STR),
    TABLE_FIELD(effect_check, 10, timeout_ms, U32),
    TABLE_FIELD(effect_check, 11, plan, STRUCT, .optional = true,
                .item_size = sizeof(struct check_plan), .sub = &check_plan_struct),
    TABLE_FIELD(effect_check, 12, elsewhere, BOOL),
    TABLE_FIELD(effect_check, 13, requests, STRUCT, .sub = &open_requests_table),
};
TABLE(effect_check);

static const struct wire_field effect_read_log_fields[] = {
    TABLE_FIELD(effect_read_log, 1, request, U64),
    TABLE_FIELD(effect_read_log, 2, instance, ULID),
    TABLE_FIELD(effect_read_log, 3, offset, U64),
    TABLE_FIELD(effect_read_log, 4, tail_bytes, U32),
    TABLE_FIELD(effect_read_log, 5, since_ms, I64),
    TABLE_FIELD(effect_read_log, 6, timestamps, BOOL),
    TABLE_FIELD(effect_read_log, 7, has_query, BOOL),
    TABLE_FIELD(effect_read_log, 8, query, STRUCT, .sub = &log_query_struct),
    TABLE_FIELD(effect_read_log, 9, list, BOOL),
    TABLE_FIELD(effect_read_log, 10, service, STR),
    TABLE_FIELD(effect_read_log, 11, service_id, ULID),
};
TABLE(effect_read_log);

static const struct wire_field effect_log_source_fields[] = {
    TABLE_FIELD(effect_log_source, 1, instance, ULID),
    TABLE_FIELD(effect_log_source, 2, source, STRUCT, .sub = &run_source_struct),
};
TABLE(effect_log_source);

static const struct wire_field metric_process_fields[] = {
    TABLE_FIELD(metric_process, 1, of, STR),
    TABLE_FIELD(metric_process, 2, pid, U32),
    TABLE_FIELD(metric_process, 3, instance, ULID),
    TABLE_FIELD(metric_process, 4, starting, BOOL),
};
TABLE(metric_process);

static const struct wire_field effect_metrics_fields[] = {
    TABLE_LIST(effect_metrics, 1, figures, STRUCT, .sub = &metric_value_table),
    TABLE_LIST(effect_metrics, 2, processes, STRUCT, .sub = &metric_process_table),
    TABLE_LIST(effect_metrics, 3, odd, STR),
    TABLE_LIST(effect_metrics, 4, needs, STR),
};
TABLE(effect_metrics);

static const struct wire_field effect_read_history_fields[] = {
    TABLE_FIELD(effect_read_history, 1, request, U64),
    TABLE_FIELD(effect_read_history, 2, question, BYTES),
};
TABLE(effect_read_history);

static const struct wire_field effect_audit_fields[] = {
    TABLE_FIELD(effect_audit, 1, lines, BYTES),    TABLE_FIELD(effect_audit, 2, head, STR),
    TABLE_FIELD(effect_audit, 3, kept_from, U64),  TABLE_FIELD(effect_audit, 4, size_bytes, U64),
    TABLE_FIELD(effect_audit, 5, age_ms, U64),     TABLE_FIELD(effect_audit, 6, request, U64),
    TABLE_FIELD(effect_audit, 7, question, BYTES),
};
TABLE(effect_audit);

static const struct wire_field effect_notify_fields[] = {
    TABLE_FIELD(effect_notify, 1, number, U64),
    TABLE_FIELD(effect_notify, 2, webhook, STR, .secret = true),
    TABLE_FIELD(effect_notify, 3, mail, STR),
    TABLE_FIELD(effect_notify, 4, alerts, BYTES),
    TABLE_FIELD(effect_notify, 5, alertmanager, STR, .secret = true),
    TABLE_FIELD(effect_notify, 6, cluster, ULID),
};
TABLE(effect_notify);

static const struct wire_field lookup_endpoint_fields[] = {
    TABLE_FIELD(lookup_endpoint, 1, instance, ULID),
    TABLE_FIELD(lookup_endpoint, 2, node, ULID),
    TABLE_FIELD(lookup_endpoint, 3, node_name, STR),
    TABLE_FIELD(lookup_endpoint, 4, addr, STR),
    TABLE_FIELD(lookup_endpoint, 5, port_name, STR),
    TABLE_FIELD(lookup_endpoint, 6, port, U16),
    TABLE_FIELD(lookup_endpoint, 7, weight, U32),
    TABLE_FIELD(lookup_endpoint, 8, distance_us, U32),
    TABLE_FIELD(lookup_endpoint, 9, own_tags, BOOL),
    TABLE_LIST(lookup_endpoint, 10, tags, STR),
    TABLE_LIST(lookup_endpoint, 11, meta, STRUCT, .sub = &pair_struct),
    TABLE_FIELD(lookup_endpoint, 12, health, ENUM, .names = &endpoint_health_enum),
    TABLE_FIELD(lookup_endpoint, 13, registration, STR),
    TABLE_FIELD(lookup_endpoint, 14, ttl_ms, U32),
    TABLE_FIELD(lookup_endpoint, 15, output, STR),
    TABLE_LIST(lookup_endpoint, 16, checks, STRUCT, .sub = &endpoint_check_struct),
    TABLE_FIELD(lookup_endpoint, 17, by_host, BOOL),
    TABLE_FIELD(lookup_endpoint, 40, tunneled, BOOL),
    TABLE_FIELD(lookup_endpoint, 41, in_transition, BOOL),
    TABLE_FIELD(lookup_endpoint, 18, own, ENUM, .names = &endpoint_health_enum),
    TABLE_FIELD(lookup_endpoint, 19, version, ULID),
};
TABLE(lookup_endpoint);

static const struct wire_field lookup_service_fields[] = {
    TABLE_FIELD(lookup_service, 1, space, STR),
    TABLE_FIELD(lookup_service, 2, name, STR),
    TABLE_FIELD(lookup_service, 3, gone, BOOL),
    TABLE_LIST(lookup_service, 4, tags, STR),
    TABLE_LIST(lookup_service, 5, endpoints, STRUCT, .sub = &lookup_endpoint_table),
    TABLE_LIST(lookup_service, 6, meta, STRUCT, .sub = &pair_struct),
    TABLE_LIST(lookup_service, 7, failing, STRUCT, .sub = &lookup_endpoint_table),
};
TABLE(lookup_service);

static const struct wire_field lookup_member_fields[] = {
    TABLE_FIELD(lookup_member, 1, id, ULID),
    TABLE_FIELD(lookup_member, 2, state, ENUM, .names = &member_state_enum),
    TABLE_FIELD(lookup_member, 3, name, STR),
    TABLE_FIELD(lookup_member, 4, host, STR),
    TABLE_FIELD(lookup_member, 5, incarnation, U64),
    TABLE_LIST(lookup_member, 6, tags, STRUCT, .sub = &pair_struct),
    TABLE_LIST(lookup_member, 7, checks, STRUCT, .sub = &endpoint_check_struct),
    TABLE_FIELD(lookup_member, 8, foreign, BOOL),
    TABLE_FIELD(lookup_member, 9, restarting, BOOL),
    TABLE_FIELD(lookup_member, 10, version, STR),
};
TABLE(lookup_member);

static const struct wire_field lookup_mesh_fields[] = {
    TABLE_FIELD(lookup_mesh, 1, service, STR),
    TABLE_FIELD(lookup_mesh, 2, address, STR),
    TABLE_FIELD(lookup_mesh, 3, spec, STRUCT, .sub = &mesh_spec_struct),
    TABLE_LIST(lookup_mesh, 4, callers, STRUCT, .sub = &pair_struct),
    TABLE_FIELD(lookup_mesh, 5, relay, STR),
    TABLE_LIST(lookup_mesh, 6, gates, STRUCT, .sub = &lookup_endpoint_table),
    TABLE_FIELD(lookup_mesh, 7, withdrawn, U32),
    TABLE_FIELD(lookup_mesh, 8, why, STR),
    TABLE_FIELD(lookup_mesh, 9, held, BOOL),
    TABLE_FIELD(lookup_mesh, 10, version, ULID),
    TABLE_FIELD(lookup_mesh, 20, at_once, U32),
};
TABLE(lookup_mesh);

static const struct wire_field effect_lookup_fields[] = {
    TABLE_FIELD(effect_lookup, 1, anew, BOOL),
    TABLE_LIST(effect_lookup, 2, services, STRUCT, .sub = &lookup_service_table),
    TABLE_FIELD(effect_lookup, 3, whole, BOOL),
    TABLE_LIST(effect_lookup, 4, members, STRUCT, .sub = &lookup_member_table),
    TABLE_FIELD(effect_lookup, 5, number, U64),
    TABLE_FIELD(effect_lookup, 6, mesh_used, BOOL),
    TABLE_LIST(effect_lookup, 7, mesh, STRUCT, .sub = &lookup_mesh_table),
};
TABLE(effect_lookup);

static const struct wire_field told_key_fields[] = {
    TABLE_FIELD(told_key, 1, gone, BOOL),
    TABLE_FIELD(told_key, 2, info, STRUCT, .sub = &key_info_struct),
};
TABLE(told_key);

static const struct wire_field told_session_fields[] = {
    TABLE_FIELD(told_session, 1, gone, BOOL),
    TABLE_FIELD(told_session, 2, id, ULID),
    TABLE_FIELD(told_session, 3, node, ULID),
    TABLE_FIELD(told_session, 4, session, STRUCT, .sub = &session_row_struct),
};
TABLE(told_session);

static const struct wire_field told_access_fields[] = {
    TABLE_FIELD(told_access, 1, table, U32),
    TABLE_FIELD(told_access, 2, key, BYTES),
    TABLE_FIELD(told_access, 3, value, BYTES),
};
TABLE(told_access);

static const struct wire_field effect_keys_fields[] = {
    TABLE_FIELD(effect_keys, 1, number, U64),
    TABLE_FIELD(effect_keys, 2, anew, BOOL),
    TABLE_FIELD(effect_keys, 3, whole, BOOL),
    TABLE_LIST(effect_keys, 4, keys, STRUCT, .sub = &told_key_table),
    TABLE_LIST(effect_keys, 5, sessions, STRUCT, .sub = &told_session_table),
    TABLE_LIST(effect_keys, 6, access, STRUCT, .sub = &told_access_table),
    TABLE_FIELD(effect_keys, 7, cluster, ULID),
};
TABLE(effect_keys);

static const struct wire_field effect_backup_fields[] = {
    TABLE_FIELD(effect_backup, 1, number, U64),
    TABLE_FIELD(effect_backup, 2, path, STR),
};
TABLE(effect_backup);

static const struct wire_field effect_stream_fields[] = {
    TABLE_FIELD(effect_stream, 1, node, ULID),   TABLE_FIELD(effect_stream, 2, on, BOOL),
    TABLE_FIELD(effect_stream, 3, route, U64),   TABLE_FIELD(effect_stream, 4, key, KEY32),
    TABLE_FIELD(effect_stream, 5, frame, BYTES),
};
TABLE(effect_stream);

static const struct wire_enum_value data_pass_values[] = {
    {DATA_PASS_LIVE, "live"},     {DATA_PASS_LAST, "last"},     {DATA_PASS_GIVE_UP, "give-up"},
    {DATA_PASS_REMOVE, "remove"}, {DATA_PASS_CREATE, "create"}, {DATA_PASS_PROBE, "probe"},
    {DATA_PASS_SYNC, "sync"},
};
static const struct wire_enum data_pass_enum = {"data_pass", data_pass_values, 7};

static const struct wire_field effect_move_data_fields[] = {
    TABLE_FIELD(effect_move_data, 1, number, U64),
    TABLE_FIELD(effect_move_data, 2, pass, ENUM, .names = &data_pass_enum),
    TABLE_FIELD(effect_move_data, 3, service, STR),
    TABLE_FIELD(effect_move_data, 4, slot, STR),
    TABLE_FIELD(effect_move_data, 5, user, STR),
    TABLE_FIELD(effect_move_data, 6, from, ULID),
    TABLE_FIELD(effect_move_data, 7, uri, STR),
    TABLE_FIELD(effect_move_data, 8, rate, U64),
    TABLE_FIELD(effect_move_data, 9, cluster, ULID),
    TABLE_FIELD(effect_move_data, 10, data, ULID),
    TABLE_FIELD(effect_move_data, 11, numeric_ids, BOOL),
    TABLE_FIELD(effect_move_data, 12, keep_times, BOOL),
    TABLE_FIELD(effect_move_data, 13, seed, STR),
    TABLE_FIELD(effect_move_data, 14, probe, BYTES, .secret = true),
};
TABLE(effect_move_data);

static const struct wire_field effect_blob_fields[] = {
    TABLE_FIELD(effect_blob, 1, number, U64),
    TABLE_FIELD(effect_blob, 2, upload, U64),
    TABLE_FIELD(effect_blob, 3, digest, STR),
    TABLE_FIELD(effect_blob, 4, size, U64),
    TABLE_FIELD(effect_blob, 5, offset, U64),
    TABLE_FIELD(effect_blob, 6, data, BYTES, .secret = true),
};
TABLE(effect_blob);

static const struct wire_enum_value images_task_values[] = {
    {IMAGES_TASK_CATALOG, "catalog"}, {IMAGES_TASK_COPY, "copy"}, {IMAGES_TASK_PRUNE, "prune"},
    {IMAGES_TASK_RESOLVE, "resolve"}, {IMAGES_TASK_PUSH, "push"}, {IMAGES_TASK_LAYER, "layer"},
};
static const struct wire_enum images_task_enum = {
    "images_task", images_task_values, sizeof(images_task_values) / sizeof(*images_task_values)};

static const struct wire_field effect_images_fields[] = {
    TABLE_FIELD(effect_images, 1, number, U64),
    TABLE_FIELD(effect_images, 2, task, ENUM, .names = &images_task_enum),
    TABLE_FIELD(effect_images, 3, cluster, ULID),
    TABLE_FIELD(effect_images, 4, order, BYTES, .secret = true),
};
TABLE(effect_images);

static const struct wire_field effect_data_backup_fields[] = {
    TABLE_FIELD(effect_data_backup, 1, number, U64),
    TABLE_FIELD(effect_data_backup, 2, workspace, BYTES),
    TABLE_FIELD(effect_data_backup, 3, order, BYTES, .secret = true),
    TABLE_FIELD(effect_data_backup, 4, pool, BOOL),
    TABLE_FIELD(effect_data_backup, 5, header, BYTES),
    TABLE_FIELD(effect_data_backup, 6, cluster, ULID),
    TABLE_FIELD(effect_data_backup, 7, from, ULID),
    TABLE_FIELD(effect_data_backup, 8, uri, STR),
};
TABLE(effect_data_backup);

static const struct wire_enum_value log_level_values[] = {
    {LOG_DEBUG_, "debug"},
    {LOG_INFO_, "info"},
    {LOG_WARN_, "warning"},
    {LOG_ERROR_, "error"},
};
static const struct wire_enum log_level_enum = {"log_level", log_level_values, 4};

static const struct wire_field effect_log_fields[] = {
    TABLE_FIELD(effect_log, 1, level, ENUM, .names = &log_level_enum),
    TABLE_FIELD(effect_log, 2, text, STR),
};
TABLE(effect_log);

struct effect_export { /* as it stands in the union, and the name of a zone */
    struct bytes text;
};
static const struct wire_field effect_export_fields[] = {
    TABLE_FIELD(effect_export, 1, text, BYTES),
};
TABLE(effect_export);

struct effect_exit {
    bool again;
};
static const struct wire_field effect_exit_fields[] = {
    TABLE_FIELD(effect_exit, 1, again, BOOL),
};
TABLE(effect_exit);

static const struct wire_struct nothing_table = {.name = "nothing"};

const struct effect_kind_table effect_kinds[] = {
    [EFFECT_SEND] = {"send", &effect_send_table},
    [EFFECT_REPLY] = {"reply", &effect_reply_table},
    [EFFECT_PUBLISH] = {"publish", &effect_publish_table},
    [EFFECT_SUBSCRIBE] = {"subscribe", &effect_subscribe_table},
    [EFFECT_RING] = {"ring", &effect_ring_table},
    [EFFECT_ADMIT] = {"admit", &effect_admit_table},
    [EFFECT_STORE] = {"store", &effect_store_table},
    [EFFECT_CLAIM] = {"claim", &effect_claim_table},
    [EFFECT_START] = {"start", &effect_start_table},
    [EFFECT_FILES] = {"files", &effect_files_table},
    [EFFECT_SIZE] = {"size", &effect_size_table},
    [EFFECT_SIGNAL] = {"signal", &effect_signal_table},
    [EFFECT_LEASE] = {"lease", &effect_lease_table},
    [EFFECT_CLEAN] = {"clean", &effect_clean_table},
    [EFFECT_DISCARD] = {"discard", &effect_clean_table},
    [EFFECT_CHECK] = {"check", &effect_check_table},
    [EFFECT_READ_LOG] = {"read-log", &effect_read_log_table},
    [EFFECT_LOG_SOURCE] = {"log-source", &effect_log_source_table},
    [EFFECT_READ_ZONE] = {"read-zone", &effect_export_table},
    [EFFECT_METRICS] = {"figures", &effect_metrics_table},
    [EFFECT_EXEC] = {"exec", &effect_exec_table},
    [EFFECT_READ_HISTORY] = {"read-history", &effect_read_history_table},
    [EFFECT_AUDIT] = {"audit", &effect_audit_table},
    [EFFECT_NOTIFY] = {"notify", &effect_notify_table},
    [EFFECT_REMEDIATE] = {"mend", &effect_mend_struct},
    [EFFECT_LOOKUP] = {"lookup", &effect_lookup_table},
    [EFFECT_MESH_TRUST] = {"mesh-trust", &effect_mesh_trust_struct},
    [EFFECT_MESH_RELAY] = {"mesh-relay", &effect_mesh_relay_struct},
    [EFFECT_INGRESS] = {"ingress", &effect_ingress_struct},
    [EFFECT_CERTIFICATES] = {"certificates", &effect_certificates_struct},
    [EFFECT_ACME] = {"acme", &effect_acme_struct},
    [EFFECT_TELEMETRY] = {"telemetry", &effect_telemetry_struct},
    [EFFECT_PUSH_METRICS] = {"push-metrics", &effect_push_metrics_struct},
    [EFFECT_NETWORK] = {"network", &network_plan_struct},
    [EFFECT_KEYS] = {"keys", &effect_keys_table},
    [EFFECT_EXPORT] = {"export", &effect_export_table},
    [EFFECT_LOG] = {"log", &effect_log_table},
    [EFFECT_COUNT] = {"count", &nothing_table},
    [EFFECT_BACKUP] = {"backup", &effect_backup_table},
    [EFFECT_STREAM] = {"stream", &effect_stream_table},
    [EFFECT_BLOB] = {"blob", &effect_blob_table},
    [EFFECT_IMAGES] = {"images", &effect_images_table},
    [EFFECT_DATA_BACKUP] = {"data-backup", &effect_data_backup_table},
    [EFFECT_MOVE_DATA] = {"move-data", &effect_move_data_table},
    [EFFECT_GATEWAY] = {"gateway", &effect_ring_table},
    [EFFECT_EXIT] = {"exit", &effect_exit_table},
};

struct lookup_service lookup_service_copy(struct arena *mem, const struct lookup_service *s)
{
    struct lookup_service copy;

    wire_copy(mem, &lookup_service_table, &copy, s);
    return copy;
}

struct lookup_member lookup_member_copy(struct arena *mem, const struct lookup_member *m)
{
    struct lookup_member copy;

    wire_copy(mem, &lookup_member_table, &copy, m);
    return copy;
}
