#include "wire/event.h"

#include "wire/frame.h"
#include "wire/print.h"
#include "wire/wire_table.h"

static const struct wire_field found_instance_fields[] = {
    TABLE_FIELD(found_instance, 1, instance, ULID),
    TABLE_FIELD(found_instance, 2, running, BOOL),
    TABLE_FIELD(found_instance, 3, pid, U32),
    TABLE_FIELD(found_instance, 4, exit_status, I64),
    TABLE_FIELD(found_instance, 5, started_ms, I64),
    TABLE_LIST(found_instance, 6, ports, STRUCT, .sub = &bound_port_struct),
    TABLE_FIELD(found_instance, 7, ran_out, BOOL),
    TABLE_FIELD(found_instance, 8, told, BOOL),
    TABLE_FIELD(found_instance, 9, lapsed, BOOL),
};
TABLE(found_instance);

/* Records and local rows are written and printed apart: their lengths are of another type. */
static const struct wire_field event_start_fields[] = {
    TABLE_FIELD(event_start, 1, seed, U64),
    TABLE_FIELD(event_start, 2, cluster, ULID),
    TABLE_FIELD(event_start, 3, node, ULID),
    TABLE_FIELD(event_start, 4, boot, ULID),
    TABLE_FIELD(event_start, 5, name, STR),
    TABLE_FIELD(event_start, 6, host, STR),
    TABLE_LIST(event_start, 7, addrs, STRUCT, .sub = &member_addr_struct),
    TABLE_LIST(event_start, 8, seeds, STR),
    TABLE_LIST(event_start, 9, tags, STRUCT, .sub = &pair_struct),
    TABLE_FIELD(event_start, 10, capacity, STRUCT, .sub = &resources_struct),
    TABLE_FIELD(event_start, 11, port_low, U16),
    TABLE_FIELD(event_start, 12, port_high, U16),
    TABLE_FIELD(event_start, 13, wan, BOOL),
    TABLE_FIELD(event_start, 14, insecure, BOOL),
    TABLE_FIELD(event_start, 15, sign_public, KEY32),
    TABLE_FIELD(event_start, 16, token, BYTES, .secret = true),
    TABLE_FIELD(event_start, 17, version, STR),
    TABLE_LIST(event_start, 18, found, STRUCT, .sub = &found_instance_table),
    TABLE_FIELD(event_start, 19, lookups, BOOL),
    TABLE_FIELD(event_start, 20, keys, BOOL),
    TABLE_FIELD(event_start, 21, bind, STR),
    TABLE_LIST(event_start, 22, interfaces, STR),
    TABLE_FIELD(event_start, 23, history, BOOL),
    TABLE_FIELD(event_start, 24, cluster_name, STR),
    TABLE_LIST(event_start, 58, architectures, STR),
    TABLE_FIELD(event_start, 40, audit_last, BYTES),
    TABLE_FIELD(event_start, 50, claims, STRUCT, .sub = &resources_struct),
    TABLE_FIELD(event_start, 43, hostname, STR),
    TABLE_FIELD(event_start, 41, network_range, STRUCT, .sub = &network_range_struct),
    TABLE_FIELD(event_start, 42, network_port, U16),
};
TABLE(event_start);

static const struct wire_enum_value socket_role_values[] = {
    {SOCKET_PROBE, "probe"}, {SOCKET_BULK, "bulk"},       {SOCKET_SUB, "sub"},
    {SOCKET_LOCAL, "local"}, {SOCKET_GATEWAY, "gateway"},
};
static const struct wire_enum socket_role_enum = {"socket", socket_role_values, 5};

static const struct wire_field event_frame_fields[] = {
    TABLE_FIELD(event_frame, 1, socket, ENUM, .names = &socket_role_enum),
    TABLE_FIELD(event_frame, 2, route, U64),
    TABLE_FIELD(event_frame, 3, key, KEY32),
    TABLE_FIELD(event_frame, 4, from, STR),
    TABLE_FIELD(event_frame, 5, frame, BYTES, .secret = true), /* printed by frame_print() */
    TABLE_FIELD(event_frame, 6, more, BOOL),
};
TABLE(event_frame);

struct event_token { /* as it stands in the union */
    uint64_t token;
};
static const struct wire_field event_token_fields[] = {TABLE_FIELD(event_token, 1, token, U64)};
TABLE(event_token);

struct event_mesh { /* likewise */
    struct bytes mesh;
};
static const struct wire_field event_mesh_fields[] = {TABLE_FIELD(event_mesh, 1, mesh, BYTES)};
TABLE(event_mesh);

static const struct wire_field event_link_fields[] = {
    TABLE_FIELD(event_link, 1, uri, STR),
    TABLE_FIELD(event_link, 2, up, BOOL),
};
TABLE(event_link);

static const struct wire_field event_claimed_fields[] = {
    TABLE_FIELD(event_claimed, 1, instance, ULID),
    TABLE_LIST(event_claimed, 2, ports, STRUCT, .sub = &bound_port_struct),
};
TABLE(event_claimed);

static const struct wire_field event_started_fields[] = {
    TABLE_FIELD(event_started, 1, instance, ULID),  TABLE_FIELD(event_started, 2, pid, U32),
    TABLE_FIELD(event_started, 3, started_ms, I64), TABLE_FIELD(event_started, 4, why, STR),
    TABLE_FIELD(event_started, 5, data, ULID),      TABLE_FIELD(event_started, 6, aside, ULID),
    TABLE_FIELD(event_started, 7, by_host, BOOL),   TABLE_FIELD(event_started, 8, hook_status, I64),
    TABLE_FIELD(event_started, 60, fetches, BOOL),
};
TABLE(event_started);

static const struct wire_field event_sized_fields[] = {
    TABLE_FIELD(event_sized, 1, instance, ULID),
    TABLE_FIELD(event_sized, 2, bytes, U64),
};
TABLE(event_sized);

static const struct wire_field event_exec_said_fields[] = {
    TABLE_FIELD(event_exec_said, 1, request, U64),
    TABLE_FIELD(event_exec_said, 2, answer, BYTES, .secret = true),
    TABLE_FIELD(event_exec_said, 3, why, STR),
};
TABLE(event_exec_said);

static const struct wire_field event_exited_fields[] = {
    TABLE_FIELD(event_exited, 1, instance, ULID),
    TABLE_FIELD(event_exited, 2, exit_status, I64),
    TABLE_FIELD(event_exited, 3, ran_out, BOOL),
    TABLE_FIELD(event_exited, 4, lapsed, BOOL),
};
TABLE(event_exited);

static const struct wire_field event_checked_fields[] = {
    TABLE_FIELD(event_checked, 1, instance, ULID), TABLE_FIELD(event_checked, 2, number, U64),
    TABLE_FIELD(event_checked, 3, ok, BOOL),       TABLE_FIELD(event_checked, 4, took_us, I64),
    TABLE_FIELD(event_checked, 5, text, STR),      TABLE_FIELD(event_checked, 6, refused, BOOL),
    TABLE_FIELD(event_checked, 7, warning, BOOL),
};
TABLE(event_checked);

static const struct wire_field event_log_read_fields[] = {
    TABLE_FIELD(event_log_read, 1, request, U64),
    TABLE_FIELD(event_log_read, 2, offset, U64),
    TABLE_FIELD(event_log_read, 3, next, U64),
    TABLE_FIELD(event_log_read, 4, data, BYTES),
    TABLE_FIELD(event_log_read, 5, why, STR),
    TABLE_FIELD(event_log_read, 6, timestamps, BOOL),
    TABLE_FIELD(event_log_read, 7, bad_query, BOOL),
    TABLE_FIELD(event_log_read, 8, has_page, BOOL),
    TABLE_FIELD(event_log_read, 9, page, STRUCT, .sub = &log_page_struct),
    TABLE_FIELD(event_log_read, 10, source, STRUCT, .sub = &run_source_struct),
    TABLE_LIST(event_log_read, 11, logs, STRUCT, .sub = &log_info_struct),
};
TABLE(event_log_read);

static const struct wire_field event_zone_read_fields[] = {
    TABLE_FIELD(event_zone_read, 1, name, STR),
    TABLE_FIELD(event_zone_read, 2, data, BYTES),
};
TABLE(event_zone_read);

static const struct wire_field metric_usage_fields[] = {
    TABLE_FIELD(metric_usage, 1, instance, ULID),
    TABLE_FIELD(metric_usage, 2, cpu_us, U64),
    TABLE_FIELD(metric_usage, 3, memory_bytes, U64),
};
TABLE(metric_usage);

static const struct wire_field event_measure_fields[] = {
    TABLE_LIST(event_measure, 1, figures, STRUCT, .sub = &metric_value_table),
    TABLE_LIST(event_measure, 2, usages, STRUCT, .sub = &metric_usage_table),
};
TABLE(event_measure);

static const struct wire_field event_notified_fields[] = {
    TABLE_FIELD(event_notified, 1, number, U64),
    TABLE_FIELD(event_notified, 2, why, STR),
};
TABLE(event_notified);

static const struct wire_field event_remediated_fields[] = {
    TABLE_FIELD(event_remediated, 1, number, U64),
    TABLE_FIELD(event_remediated, 2, refused, BOOL),
    TABLE_FIELD(event_remediated, 3, text, STR),
};
TABLE(event_remediated);

static const struct wire_field event_history_read_fields[] = {
    TABLE_FIELD(event_history_read, 1, request, U64),
    TABLE_FIELD(event_history_read, 2, answer, BYTES),
    TABLE_FIELD(event_history_read, 3, why, STR),
};
TABLE(event_history_read);

static const struct wire_field event_audited_fields[] = {
    TABLE_FIELD(event_audited, 1, filing, BOOL),   TABLE_FIELD(event_audited, 2, filed, U64),
    TABLE_FIELD(event_audited, 3, kept_from, U64), TABLE_FIELD(event_audited, 4, why, STR),
    TABLE_FIELD(event_audited, 5, request, U64),   TABLE_FIELD(event_audited, 6, answer, BYTES),
    TABLE_FIELD(event_audited, 7, unread, STR),    TABLE_FIELD(event_audited, 8, astray, U64),
};
TABLE(event_audited);

static const struct wire_field event_sample_fields[] = {
    TABLE_FIELD(event_sample, 1, cpu_permille, U16),
    TABLE_FIELD(event_sample, 2, memory_permille, U16),
};
TABLE(event_sample);

static const struct wire_field event_counted_fields[] = {
    TABLE_LIST(event_counted, 1, counters, STRUCT, .sub = &counter_struct),
};
TABLE(event_counted);

static const struct wire_field event_backed_up_fields[] = {
    TABLE_FIELD(event_backed_up, 1, number, U64),
    TABLE_FIELD(event_backed_up, 2, bytes, U64),
    TABLE_FIELD(event_backed_up, 3, why, STR),
};
TABLE(event_backed_up);

static const struct wire_field event_data_moved_fields[] = {
    TABLE_FIELD(event_data_moved, 1, number, U64),
    TABLE_FIELD(event_data_moved, 2, bytes, U64),
    TABLE_FIELD(event_data_moved, 3, why, STR),
    TABLE_FIELD(event_data_moved, 4, aside, ULID),
    TABLE_FIELD(event_data_moved, 5, by_host, BOOL),
    TABLE_FIELD(event_data_moved, 6, result, BYTES, .secret = true),
};
TABLE(event_data_moved);

struct event_stop { /* as it stands in the union */
    bool leave;
    kith_time back_us;
};
static const struct wire_field event_stop_fields[] = {
    TABLE_FIELD(event_stop, 1, leave, BOOL),
    TABLE_FIELD(event_stop, 2, back_us, I64),
};
TABLE(event_stop);

static const struct wire_struct nothing_table = {.name = "nothing"};

/* By event_kind. All members of the union start where the union does. */
static const struct {
    const char *name;
    const struct wire_struct *table;
} kinds[] = {
    [EVENT_START] = {"start", &event_start_table},
    [EVENT_FRAME] = {"frame", &event_frame_table},
    [EVENT_BACKED_UP] = {"backed-up", &event_backed_up_table},
    [EVENT_DATA_MOVED] = {"data-moved", &event_data_moved_table},
    [EVENT_MESH] = {"mesh", &event_mesh_table},
    [EVENT_NETWORK] = {"network", &network_status_struct},
    [EVENT_LISTENERS] = {"listeners", &port_listeners_struct},
    [EVENT_ACME] = {"acme", &acme_result_struct},
    [EVENT_TELEMETRY] = {"telemetry", &telemetry_status_struct},
    [EVENT_FLUSH] = {"flush", &nothing_table},
    [EVENT_TIME] = {"time", &nothing_table},
    [EVENT_STORED] = {"stored", &event_token_table},
    [EVENT_STORE_FAILED] = {"store-failed", &event_token_table},
    [EVENT_LINK] = {"link", &event_link_table},
    [EVENT_CLAIMED] = {"claimed", &event_claimed_table},
    [EVENT_STARTED] = {"started", &event_started_table},
    [EVENT_EXITED] = {"exited", &event_exited_table},
    [EVENT_CHECKED] = {"checked", &event_checked_table},
    [EVENT_SIZED] = {"sized", &event_sized_table},
    [EVENT_LOG_READ] = {"log-read", &event_log_read_table},
    [EVENT_ZONE_READ] = {"zone-read", &event_zone_read_table},
    [EVENT_MEASURE] = {"measure", &event_measure_table},
    [EVENT_NOTIFIED] = {"notified", &event_notified_table},
    [EVENT_REMEDIATED] = {"mended", &event_remediated_table},
    [EVENT_EXEC_SAID] = {"exec-said", &event_exec_said_table},
    [EVENT_HISTORY_READ] = {"history-read", &event_history_read_table},
    [EVENT_AUDITED] = {"audited", &event_audited_table},
    [EVENT_LOOKUP_FAILED] = {"lookup-failed", &nothing_table},
    [EVENT_SAMPLE] = {"sample", &event_sample_table},
    [EVENT_COUNTED] = {"counted", &event_counted_table},
    [EVENT_STOP] = {"stop", &event_stop_table},
};

static void append_number(struct buf *out, uint64_t v)
{
    for (int shift = 56; shift >= 0; shift -= 8)
        buf_byte(out, (uint8_t)(v >> shift));
}

static void append_bytes(struct buf *out, struct bytes b)
{
    append_number(out, b.len);
    buf_append(out, b.data, b.len);
}

void event_encode(struct buf *out, const struct event *event)
{
    buf_byte(out, (uint8_t)event->kind);
    append_number(out, (uint64_t)event->now_us);
    append_number(out, (uint64_t)event->wall_us);
    wire_write(out, kinds[event->kind].table, &event->start);
    if (event->kind != EVENT_START)
        return;
    append_number(out, event->start.records_n);
    for (size_t i = 0; i < event->start.records_n; i++)
        append_bytes(out, event->start.records[i]);
    for (size_t i = 0; i < event->start.restored_n; i++)
        append_bytes(out, event->start.restored[i]);
    append_number(out, event->start.locals_n);
    for (size_t i = 0; i < event->start.locals_n; i++) {
        append_bytes(out, event->start.locals[i].name);
        append_bytes(out, event->start.locals[i].value);
    }
}

void event_print(struct buf *out, const struct event *event)
{
    buf_printf(out, "%lld %s ", (long long)event->now_us, kinds[event->kind].name);
    wire_print(out, kinds[event->kind].table, &event->start);
    if (event->kind == EVENT_START)
        buf_printf(out, " %zu records, %zu local rows", event->start.records_n,
                   event->start.locals_n);
    if (event->kind == EVENT_FRAME) {
        buf_byte(out, ' ');
        frame_print(out, event->frame.frame);
    }
}
