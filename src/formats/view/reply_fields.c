#include "formats/view/reply_fields.h"

#include "core/wire/gen/alert.h"
#include "core/wire/gen/client.h"
#include "core/wire/gen/heal.h"
#include "core/wire/gen/key.h"
#include "core/wire/gen/topic.h"
#include "core/wire/shown.h"
#include "formats/view/access_fields.h"
#include "formats/view/alert_fields.h"
#include "formats/view/audit_fields.h"
#include "formats/view/backup_fields.h"
#include "formats/view/bridge_fields.h"
#include "formats/view/command_fields.h"
#include "formats/view/flag_fields.h"
#include "formats/view/graph_fields.h"
#include "formats/view/job_fields.h"
#include "formats/view/network_fields.h"
#include "formats/view/operation_fields.h"
#include "formats/view/service_fields.h"
#include "formats/view/stack_fields.h"
#include "formats/view/storage_fields.h"
#include "formats/view/telemetry_fields.h"
#include "formats/view/term_escape.h"
#include "formats/view/traffic_fields.h"
#include "lib/base/base64.h"
#include "lib/base/duration.h"

/* ---- cells that combine fields ---- */

static json_t *format_permille(uint32_t permille)
{
    return json_sprintf("%u.%u%%", permille / 10, permille % 10);
}

static json_t *member_cpu(const void *item)
{
    const struct load_info *l = ((const struct member_info *)item)->load;

    return l ? format_permille(l->cpu_permille) : json_null();
}

static json_t *member_memory(const void *item)
{
    const struct load_info *l = ((const struct member_info *)item)->load;

    return l ? format_permille(l->memory_permille) : json_null();
}

static json_t *member_load_age(const void *item)
{
    const struct load_info *l = ((const struct member_info *)item)->load;

    return l ? json_integer((json_int_t)l->age_ms) : json_null();
}

/* ---- members ---- */

/* The measured RTT, or else the estimate with a "~" prefix. */
static json_t *member_rtt(const void *item)
{
    const struct member_info *m = item;

    if (m->rtt_us > 0)
        return json_sprintf("%.3f", (double)m->rtt_us / 1000.0);
    return m->rtt_estimate_us > 0 ? json_sprintf("~%.3f", (double)m->rtt_estimate_us / 1000.0)
                                  : json_null();
}

static json_t *member_state(const void *item)
{
    const struct member_info *m = item;

    return json_string(member_state_label(m->state, m->return_by_ms > 0));
}

/* Appends drain, quarantine and clock skew to the state, because the default table has no columns for them. */
static json_t *member_state_cell(const void *item)
{
    const struct member_info *m = item;
    bool behind = m->clock_offset_ms < 0;
    struct buf text = {0};

    buf_str(&text, member_state_label(m->state, m->return_by_ms > 0));
    if (m->missing)
        buf_str(&text, m->rebooting ? " (rebooting)" : " (missing)");
    if (m->reboot_required && m->state == MEMBER_STATE_ALIVE)
        buf_str(&text, " (needs a reboot)");
    if (m->drained)
        buf_str(&text, " (drained)");
    if (m->quarantine_until_ms)
        buf_str(&text, " (quarantined)");
    if (m->clock_offset_ms != 0 && m->state == MEMBER_STATE_ALIVE && m->return_by_ms == 0) {
        buf_str(&text, " (clock ");
        duration_print_ms(&text,
                          behind ? -(uint64_t)m->clock_offset_ms : (uint64_t)m->clock_offset_ms);
        buf_str(&text, behind ? " behind)" : " ahead)");
    }
    json_t *cell = json_string(buf_cstr(&text));

    buf_deinit(&text);
    return cell;
}

static const struct column member_items[] = {
    {.name = "id", .title = "ID", .wide = true, .field = "id"},
    {.name = "name", .title = "NAME", .field = "name"},
    {.name = "addr", .title = "ADDR", .field = "addr"},
    {.name = "state", .as = COLUMN_COMPUTED, .make = member_state},
    {.title = "STATE", .as = COLUMN_COMPUTED, .make = member_state_cell},
    {.name = "incarnation", .title = "INCARNATION", .field = "incarnation"},
    {.name = "instances", .title = "INSTANCES", .field = "instances"},
    {.name = "rtt_ms", .field = "rtt_us", .as = COLUMN_US_AS_MS},
    {.name = "rtt_estimate_ms", .field = "rtt_estimate_us", .as = COLUMN_US_AS_MS},
    {.title = "RTT_MS", .as = COLUMN_COMPUTED, .make = member_rtt},
    {.name = "since", .title = "SINCE", .wide = true, .field = "since_ms", .as = COLUMN_TIME},
    {.name = "back_by", .title = "BACK_BY", .wide = true, .field = "back_ms", .as = COLUMN_TIME},
    {.name = "started", .title = "STARTED", .wide = true, .field = "started_ms", .as = COLUMN_TIME},
    {.name = "version", .title = "VERSION", .wide = true, .field = "version"},
    {.name = "architecture", .title = "ARCH", .wide = true, .field = "architecture"},
    {.name = "votes", .title = "VOTES", .wide = true, .field = "votes"},
    {.name = "capacity", .title = "CAPACITY", .wide = true, .field = "capacity"},
    {.name = "drained", .field = "drained"},
    {.name = "missing", .field = "missing"},
    {.name = "rebooting", .field = "rebooting"},
    {.name = "reboot_required", .field = "reboot_required"},
    {.name = "rests_until",
     .title = "RESTS_UNTIL",
     .wide = true,
     .field = "rests_ms",
     .as = COLUMN_TIME},
    {.name = "clock_off_ms", .field = "clock_off_ms"},
    {.name = "load", .field = "load"},
    {.name = "coord", .field = "coord"},
    {.title = "CPU", .wide = true, .as = COLUMN_COMPUTED, .make = member_cpu},
    {.title = "MEM", .wide = true, .as = COLUMN_COMPUTED, .make = member_memory},
    {.title = "AGE_MS", .wide = true, .as = COLUMN_COMPUTED, .make = member_load_age},
    {.name = "tags", .title = "TAGS", .field = "tags", .as = COLUMN_MAP},
};
static COLUMNS(member, member_info);

/* Converts the error from thousandths to a fraction. */
static json_t *rtt_error(const void *item)
{
    const struct rtt_info *r = item;

    return r->estimate_us == 0 ? json_null() : json_real((double)r->error / 1000.0);
}

static json_t *rtt_from(const void *item)
{
    const struct rtt_info *r = item;

    return column_text_or_id(r->from_name, &r->from);
}

static json_t *rtt_to(const void *item)
{
    const struct rtt_info *r = item;

    return column_text_or_id(r->to_name, &r->to);
}

static const struct column rtt_items[] = {
    {.name = "from", .field = "from"},
    {.name = "from_name", .field = "from_name"},
    {.title = "FROM", .as = COLUMN_COMPUTED, .make = rtt_from},
    {.name = "to", .field = "to"},
    {.name = "to_name", .field = "to_name"},
    {.title = "TO", .as = COLUMN_COMPUTED, .make = rtt_to},
    {.name = "estimate_ms", .title = "ESTIMATE_MS", .field = "estimate_us", .as = COLUMN_US_AS_MS},
    {.name = "error", .title = "ERROR", .as = COLUMN_COMPUTED, .make = rtt_error},
    {.name = "measured_ms", .title = "MEASURED_MS", .field = "measured_us", .as = COLUMN_US_AS_MS},
};
static COLUMNS(rtt, rtt_info);

static const struct column topic_items[] = {
    {.name = "topic", .field = "topic"},
    {.name = "published", .field = "published"},
    {.name = "dropped", .field = "dropped"},
    {.name = "received", .field = "received"},
    {.name = "delivered", .field = "delivered"},
    {.name = "p50_ms", .field = "p50_us", .as = COLUMN_US_AS_MS},
    {.name = "p99_ms", .field = "p99_us", .as = COLUMN_US_AS_MS},
    {.name = "max_ms", .field = "max_us", .as = COLUMN_US_AS_MS},
};
static COLUMNS(topic, topic_info);

static const struct column info_items[] = {
    {.name = "id", .field = "id"},
    {.name = "name", .field = "name"},
    {.name = "cluster", .field = "cluster"},
    {.name = "version", .field = "version"},
    {.name = "incarnation", .field = "incarnation"},
    {.name = "members_alive", .field = "members_alive"},
    {.name = "members_known", .field = "members_known"},
    {.name = "uptime_ms", .field = "uptime_ms"},
    {.name = "rows", .field = "rows"},
    {.name = "digest", .field = "digest", .as = COLUMN_HEX},
    {.name = "clock_ahead", .field = "clock_ahead"},
    {.name = "clock_off_ms", .field = "clock_off_ms"},
    {.name = "counters", .field = "counters", .as = COLUMN_MAP},
    {.name = "topics", .field = "topics", .as = COLUMN_ROWS, .rows = &topic_columns},
};
static COLUMNS(info, info);

/* ---- reasons, events ---- */

static const struct column why_items[] = {{.name = "lines", .field = "lines"}};
static COLUMNS(why, why);

static const struct column event_items[] = {
    {.name = "position", .title = "POSITION", .wide = true, .width = 8, .field = "position"},
    {.name = "at", .title = "AT", .field = "at_ms", .as = COLUMN_TIME},
    {.name = "what", .title = "WHAT", .width = 20, .field = "what"},
    {.name = "subject", .title = "SUBJECT", .width = 28, .field = "subject"},
    {.name = "text", .title = "TEXT", .field = "text"},
};
static COLUMNS(event, event_info);

/* In the form that `kith change undo` accepts. */
static json_t *conflict_id(const void *item)
{
    const struct conflict_info *c = item;

    return json_sprintf("%016llx", (unsigned long long)c->id);
}

/* A conflict between two concurrent writes: "lost" is the overwritten value, and "held" is the value that won. */
static const struct column conflict_items[] = {
    {.name = "id", .title = "ID", .as = COLUMN_COMPUTED, .make = conflict_id},
    {.name = "table", .title = "TABLE", .field = "table"},
    {.name = "about", .title = "ABOUT", .field = "about"},
    {.name = "lost", .title = "LOST", .field = "lost"},
    {.name = "lost_by", .title = "BY", .field = "lost_by"},
    {.name = "lost_at", .title = "AT", .wide = true, .field = "lost_ms", .as = COLUMN_TIME},
    {.name = "held", .title = "HELD", .field = "held"},
    {.name = "held_by", .title = "BY", .field = "held_by"},
    {.name = "held_at", .title = "AT", .wide = true, .field = "held_ms", .as = COLUMN_TIME},
    {.name = "noticed", .title = "NOTICED", .field = "kept_ms", .as = COLUMN_TIME},
    {.name = "can_undo", .title = "UNDO", .field = "can_undo"},
};
static COLUMNS(conflict, conflict_info);

/* ---- messages ---- */

/* Returns NULL if the payload is not valid UTF-8. */
static json_t *payload_to_json(struct bytes payload)
{
    return payload.len > 0 ? json_stringn((const char *)payload.data, payload.len)
                           : json_string("");
}

/* The payload if it is UTF-8. Otherwise null, and delivery_base64() has the payload. */
static json_t *delivery_text(const void *item)
{
    json_t *text = payload_to_json(((const struct topic_delivery *)item)->payload);

    return text != NULL ? text : json_null();
}

static json_t *delivery_base64(const void *item)
{
    const struct topic_delivery *d = item;
    json_t *value = payload_to_json(d->payload);
    struct buf out = {0};

    if (value != NULL) {
        json_decref(value);
        return NULL;
    }
    base64_print(&out, d->payload, BASE64_STANDARD);
    value = json_stringn((const char *)out.data, out.len);
    buf_deinit(&out);
    return value;
}

/* For tables: escapes control characters and invalid UTF-8. */
static json_t *delivery_cell(const void *item)
{
    const struct topic_delivery *d = item;
    struct buf line = {0};

    term_escape_line(&line, d->payload);
    json_t *value = payload_to_json(buf_bytes(&line));
    buf_deinit(&line);
    return value;
}

static const struct column delivery_items[] = {
    {.name = "at", .title = "AT", .wide = true, .field = "stamp_ms", .as = COLUMN_TIME},
    {.name = "topic", .title = "TOPIC", .width = 20, .field = "topic"},
    {.name = "origin", .field = "origin"},
    {.name = "origin_name", .title = "FROM", .wide = true, .width = 12, .field = "origin_name"},
    {.name = "seq", .field = "seq"},
    {.name = "priority", .field = "priority"},
    {.name = "latency_ms",
     .title = "LATENCY_MS",
     .wide = true,
     .width = 10,
     .field = "latency_us",
     .as = COLUMN_US_AS_MS},
    {.name = "trace", .field = "trace", .as = COLUMN_TRACE},
    {.name = "payload", .as = COLUMN_COMPUTED, .make = delivery_text},
    {.name = "payload_base64", .as = COLUMN_COMPUTED, .make = delivery_base64},
    {.title = "PAYLOAD", .as = COLUMN_COMPUTED, .make = delivery_cell},
};
static COLUMNS(delivery, topic_delivery);

static const struct column published_items[] = {
    {.name = "accepted", .field = "accepted"},
    {.name = "dropped", .field = "dropped"},
    {.name = "peers", .field = "peers"},
    {.name = "local", .field = "local"},
};
static COLUMNS(published, published);

static const struct column registered_items[] = {
    {.name = "instance", .field = "instance"},
    {.name = "name", .field = "name"},
    {.name = "text", .field = "text"},
};
static COLUMNS(registered, registered);

static const struct column registered_info_items[] = {
    {.name = "instance", .field = "instance"},
    {.name = "name", .title = "NAME", .field = "name"},
    {.name = "text", .title = "TEXT", .field = "text"},
};
static COLUMNS(registered_info, registered_info);

static const struct column backed_up_items[] = {
    {.name = "path", .field = "path"},
    {.name = "bytes", .field = "bytes"},
    {.name = "text", .field = "text"},
};
static COLUMNS(backed_up, backed_up);

static const struct column changed_items[] = {
    {.name = "command", .field = "command"},
    {.name = "text", .field = "text"},
};
static COLUMNS(changed, changed);

static json_t *session_node(const void *item)
{
    const struct session_info *s = item;

    return column_text_or_id(s->node_name, &s->node);
}

static const struct column session_items[] = {
    {.name = "id", .title = "ID", .field = "id"},
    {.name = "name", .title = "NAME", .field = "name"},
    {.name = "node", .field = "node"},
    {.name = "node_name", .field = "node_name"},
    {.title = "NODE", .as = COLUMN_COMPUTED, .make = session_node},
    {.name = "ttl_ms", .title = "TTL_MS", .field = "ttl_ms"},
    {.name = "delay_ms", .title = "DELAY_MS", .wide = true, .field = "delay_ms"},
    {.name = "deletes", .title = "DELETES", .wide = true, .field = "deletes"},
    {.name = "unwatched", .title = "UNWATCHED", .wide = true, .field = "unwatched"},
    {.name = "opened", .title = "OPENED", .field = "opened_ms", .as = COLUMN_TIME},
    {.name = "locks", .title = "LOCKS", .field = "locks"},
    {.name = "keys", .title = "KEYS", .field = "keys"},
};
static COLUMNS(session, session_info);

/* The response that identifies a single session. */
static const struct column session_response_items[] = {
    {.name = "id", .title = "ID", .field = "id"},
    {.name = "node", .title = "NODE", .field = "node"},
};
static COLUMNS(session_response, session_response);

static const struct column done_items[] = {{.name = "text", .field = "text"},
                                           {.name = "warning", .field = "warning"}};
static COLUMNS(done, done);

static const struct column eviction_items[] = {
    {.name = "enabled", .title = "ENABLED", .field = "enabled"}};
static COLUMNS(eviction, eviction_setting);

static const struct column failed_items[] = {
    {.name = "code", .field = "code"},
    {.name = "text", .field = "text"},
    {.name = "service", .field = "service"},
};
static COLUMNS(failed, failed);

static const struct column bus_items[] = {
    {.name = "servers", .title = "SERVERS", .field = "servers"},
    {.name = "mqtt", .title = "MQTT", .field = "mqtt"},
    {.name = "websocket", .title = "WEBSOCKET", .field = "websocket"},
};
static COLUMNS(bus, bus);

const struct reply_fields reply_fields_all[] = {
    {.kind = WIRE_FAILED, .columns = &failed_columns, .text_field = "text"},
    {.kind = WIRE_MEMBER_LIST, .list_field = "members", .columns = &member_columns},
    {.kind = WIRE_RTTS, .list_field = "rtts", .columns = &rtt_columns},
    {.kind = WIRE_INFO, .columns = &info_columns},
    {.kind = WIRE_BACKED_UP, .columns = &backed_up_columns, .text_field = "text"},
    {.kind = WIRE_REGISTERED, .columns = &registered_columns, .text_field = "text"},
    {.kind = WIRE_REGISTERED_ENDPOINTS,
     .list_field = "registered",
     .columns = &registered_info_columns},
    {.kind = WIRE_CHANGED, .columns = &changed_columns, .text_field = "text"},
    {.kind = WIRE_SERVICES, .list_field = "services", .columns = &service_columns},
    {.kind = WIRE_INSTANCES, .list_field = "instances", .columns = &instance_columns},
    {.kind = WIRE_CHECK_RESULTS, .list_field = "results", .columns = &check_result_columns},
    {.kind = WIRE_ENDPOINTS, .list_field = "endpoints", .columns = &endpoint_columns},
    {.kind = WIRE_SERVICE_GRAPH, .columns = &graph_columns},
    {.kind = WIRE_GRAPH_VERSIONS, .list_field = "versions", .columns = &graph_version_columns},
    {.kind = WIRE_GRAPH_DIFF, .columns = &graph_diff_columns},
    {.kind = WIRE_PLACEMENT_ADVICE, .columns = &placement_advice_columns},
    {.kind = WIRE_IMPACT_LIST, .list_field = "services", .columns = &impact_columns},
    {.kind = WIRE_HEALTH_REPORT, .columns = &health_columns},
    {.kind = WIRE_COMMANDS, .list_field = "commands", .columns = &command_columns},
    {.kind = WIRE_BLAME, .list_field = "entries", .columns = &blame_columns},
    {.kind = WIRE_REFS, .list_field = "refs", .columns = &ref_columns},
    {.kind = WIRE_REGISTRY, .list_field = "tables", .columns = &table_columns},
    {.kind = WIRE_STALE_LIST, .list_field = "stale", .columns = &stale_columns},
    {.kind = WIRE_ROLLOUT, .columns = &rollout_columns},
    {.kind = WIRE_WHY, .columns = &why_columns, .text_field = "lines"},
    {.kind = WIRE_EVENTS, .list_field = "events", .columns = &event_columns},
    {.kind = WIRE_CONFLICT_LIST, .list_field = "conflicts", .columns = &conflict_columns},
    {.kind = WIRE_IMAGE_LIST, .list_field = "images", .columns = &image_columns},
    {.kind = WIRE_FIREWALL_INFO, .columns = &firewall_columns},
    {.kind = WIRE_INGRESS_INFO, .columns = &ingress_columns},
    {.kind = WIRE_INGRESS_DNS, .columns = &ingress_dns_columns},
    {.kind = WIRE_CERTIFICATE_LIST, .list_field = "certificates", .columns = &certificate_columns},
    {.kind = WIRE_CERTIFICATE_IMPORTED, .columns = &certificate_imported_columns},
    {.kind = WIRE_HTTPS_INFO, .columns = &https_columns},
    {.kind = WIRE_TELEMETRY_INFO, .columns = &telemetry_columns},
    {.kind = WIRE_AUDIT_SETTINGS, .columns = &audit_settings_columns},
    {.kind = WIRE_AUDIT_VERDICTS, .list_field = "logs", .columns = &audit_verdict_columns},
    {.kind = WIRE_RESIDENCY_REPORT, .list_field = "items", .columns = &residency_item_columns},
    {.kind = WIRE_ROTATION_INFO, .columns = &rotation_columns},
    {.kind = WIRE_STACK_LIST, .list_field = "stacks", .columns = &stack_columns},
    {.kind = WIRE_RELEASE_LIST, .list_field = "releases", .columns = &release_columns},
    {.kind = WIRE_VARIABLE_LIST, .columns = &variable_list_columns},
    {.kind = WIRE_DEPLOY_PLAN, .list_field = "steps", .columns = &plan_step_columns},
    {.kind = WIRE_SECRET_LIST, .list_field = "secrets", .columns = &secret_columns},
    {.kind = WIRE_VOLUME_LIST, .list_field = "volumes", .columns = &volume_columns},
    {.kind = WIRE_RETAINED_LIST, .list_field = "retained", .columns = &retained_columns},
    {.kind = WIRE_VOLUME_SNAPSHOT_LIST,
     .list_field = "snapshots",
     .columns = &volume_snapshot_columns},
    {.kind = WIRE_OPERATION_LIST, .list_field = "operations", .columns = &operation_columns},
    {.kind = WIRE_BACKUP_LIST, .list_field = "backups", .columns = &backup_columns},
    {.kind = WIRE_SNAPSHOT_LIST, .list_field = "snapshots", .columns = &snapshot_columns},
    {.kind = WIRE_BACKUP_FILE_LIST, .list_field = "files", .columns = &backup_file_columns},
    {.kind = WIRE_DATA_LIST, .list_field = "data", .columns = &data_columns},
    {.kind = WIRE_FLAG_LIST, .list_field = "flags", .columns = &flag_columns},
    {.kind = WIRE_PORT_LIST, .list_field = "ports", .columns = &port_columns},
    {.kind = WIRE_JOB_LIST, .list_field = "jobs", .columns = &job_columns},
    {.kind = WIRE_JOB_STARTED, .columns = &job_started_columns},
    {.kind = WIRE_SESSION_LIST, .list_field = "sessions", .columns = &session_columns},
    {.kind = WIRE_SESSION_RESPONSE, .columns = &session_response_columns},
    {.kind = WIRE_BRIDGE_LIST, .list_field = "bridges", .columns = &bridge_columns},
    {.kind = WIRE_BRIDGE_PROBED, .list_field = "ways", .columns = &probe_path_columns},
    {.kind = WIRE_REALM_LIST, .list_field = "realms", .columns = &realm_columns},
    {.kind = WIRE_RESIDENCY, .list_field = "rules", .columns = &residency_columns},
    {.kind = WIRE_ROLE_LIST, .list_field = "roles", .columns = &role_columns},
    {.kind = WIRE_TOKEN_LIST, .list_field = "tokens", .columns = &access_token_columns},
    {.kind = WIRE_USER_KEY_LIST, .list_field = "keys", .columns = &user_key_columns},
    {.kind = WIRE_LOGIN_LIST, .list_field = "logins", .columns = &issuer_columns},
    {.kind = WIRE_PERMISSION_RESPONSE,
     .columns = &permission_response_columns,
     .text_field = "text"},
    {.kind = WIRE_IDENTITY_RESPONSE, .columns = &identity_response_columns},
    {.kind = WIRE_BUS, .columns = &bus_columns},
    {.kind = WIRE_ALERT_LIST, .list_field = "alerts", .columns = &alert_columns},
    {.kind = WIRE_SILENCE_LIST, .list_field = "silences", .columns = &silence_columns},
    {.kind = WIRE_ALERT_RULE_LIST, .list_field = "rules", .columns = &rule_columns},
    {.kind = WIRE_HEAL_LIST, .list_field = "heals", .columns = &heal_columns},
    {.kind = WIRE_HEAL_FLOW_LIST, .list_field = "flows", .columns = &heal_flow_columns},
    {.kind = WIRE_EVICTION_SETTING, .columns = &eviction_columns},
    {.kind = WIRE_DELIVERY, .list_field = "messages", .columns = &delivery_columns},
    {.kind = WIRE_PUBLISHED, .columns = &published_columns},
    {.kind = WIRE_DONE, .columns = &done_columns, .text_field = "text"},
};
const size_t reply_fields_n = sizeof(reply_fields_all) / sizeof(reply_fields_all[0]);

const struct reply_fields *reply_fields_of(enum wire_kind kind)
{
    for (size_t i = 0; i < reply_fields_n; i++) {
        if (reply_fields_all[i].kind == kind)
            return &reply_fields_all[i];
    }
    return NULL;
}
