#include "core/control/telemetry/telemetry_agent.h"

#include "core/control/catalog/service_status.h"
#include "core/control/catalog/telemetry_rows.h"
#include "core/control/secrets/sealing.h"
#include "core/pki/keys.h"
#include "core/state/hash.h"
#include "core/wire/telemetry_rules.h"
#include "core/wire/text.h"
#include "lib/base/mem.h"

#define ORPHAN_MIN_AGE_US (1 * KITH_HOUR)

/* ---- settings ---- */

static void wipe_secret(struct bytes secret)
{
    if (secret.len)
        keys_wipe((void *)(uintptr_t)secret.data, secret.len);
}

/* Decrypts the secret headers. Returns an error message, or NULL on success. `opened` receives the plaintexts, which
 * the caller must wipe. */
static const char *decrypt_secrets(struct effect_telemetry *e, struct bytes *opened,
                                   const struct context *c, const struct turn *t, struct arena *mem)
{
    uint32_t n = e->settings.secret_headers_n;
    struct bytes *values = arena_array(mem, n, sizeof(*values));

    for (uint32_t i = 0; i < n; i++) {
        struct bytes name = e->settings.secret_headers[i].value;
        const char *why = sealing_open(&opened[i], c, t->state, name, mem);

        if (!why && !telemetry_rules_header_value(opened[i], &values[i]))
            why = "is not a valid value of a header: it must be one line of at most 8 KiB";
        if (why)
            return arena_printf(mem, "the secret " BYTES_FMT " %s", BYTES_ARG(name), why);
    }
    e->secrets = values;
    e->secrets_n = n;
    return NULL;
}

static uint64_t hash_settings(const struct effect_telemetry *e)
{
    struct buf text = {0};

    effect_telemetry_encode(&text, e);
    uint64_t hash = hash64(buf_bytes(&text));

    wipe_secret(buf_bytes(&text));
    buf_deinit(&text);
    return hash;
}

static void send_settings(struct telemetry_agent *e, const struct context *c, struct turn *t)
{
    struct arena mem = {0};
    struct bytes opened[TELEMETRY_SETTINGS_SECRET_HEADERS_MAX_ITEMS] = {{0}};
    struct effect_telemetry config = {
        .settings = telemetry_rows_settings(t->state, &mem),
        .node = c->self,
        .host = node_name(&c->catalog, &c->self),
        .cluster = t->post->cluster,
        .cluster_name = wire_text_clip(c->cluster_name, EFFECT_TELEMETRY_CLUSTER_NAME_MAX),
        .version = wire_text_clip(e->kith_version, EFFECT_TELEMETRY_VERSION_MAX)};
    bool enabled = telemetry_rules_sinks(&config.settings) != 0;
    const char *why = enabled ? decrypt_secrets(&config, opened, c, t, &mem) : NULL;

    if (why)
        config.problem = wire_text_sanitize(&mem, bytes_str(why), EFFECT_TELEMETRY_PROBLEM_MAX);
    uint64_t hash = enabled ? hash_settings(&config) : 0;

    if (hash != e->sent_hash) {
        effects_add(t->out, &(struct effect){.kind = EFFECT_TELEMETRY, .telemetry = config});
        e->interval_us = (kith_time)config.settings.metrics_interval_ms * KITH_MS;
        e->next_push_us = t->now_us;
    }
    e->sent_hash = hash;
    e->enabled = enabled;
    e->settings_stale = false;
    for (uint32_t i = 0; i < config.settings.secret_headers_n; i++)
        wipe_secret(opened[i]);
    arena_deinit(&mem);
}

void telemetry_agent_start(struct telemetry_agent *e, struct context *c, struct turn *t,
                           struct bytes version)
{
    e->kith_version = bytes_of(mem_copy(version.data, version.len), version.len);
    e->may_have_row = telemetry_agent_read_status(t->state, &c->self, &e->mem).exports_n > 0;
    send_settings(e, c, t);
}

void telemetry_agent_deinit(struct telemetry_agent *e)
{
    mem_free((void *)(uintptr_t)e->kith_version.data);
    arena_deinit(&e->mem);
}

void telemetry_agent_on_row(struct telemetry_agent *e, const struct row *row)
{
    if (row->table == TABLE_ID_CLUSTER)
        e->settings_stale = e->settings_stale || bytes_equal_str(row->key, TELEMETRY_KEY);
    else if (row->table == TABLE_ID_SECRET || row->table == TABLE_ID_SEALING_KEY ||
             row->table == TABLE_ID_MEMBER)
        e->settings_stale = e->settings_stale || e->enabled;
}

/* ---- the state of the exports ---- */

void telemetry_agent_on_status(struct telemetry_agent *e, const struct telemetry_status *status)
{
    arena_reset(&e->mem);
    struct export_status *exports = arena_array(&e->mem, status->exports_n, sizeof(*exports));

    for (uint32_t i = 0; i < status->exports_n; i++) {
        exports[i] = status->exports[i];
        exports[i].error = arena_bytes(&e->mem, exports[i].error);
    }
    e->status = (struct telemetry_status){.exports = exports, .exports_n = status->exports_n};
}

static struct bytes status_key(const struct ulid *node, struct arena *mem)
{
    return bytes_str(arena_printf(mem, TELEMETRY_KEY "/%s", ulid_text(node).s));
}

struct telemetry_status telemetry_agent_read_status(const struct state *state,
                                                    const struct ulid *node, struct arena *mem)
{
    struct telemetry_status status;
    struct wire_error err;
    struct row row;

    if (!state_get_into(state, TABLE_ID_CLUSTER, status_key(node, mem), &row) ||
        telemetry_status_decode(&status, arena_bytes(mem, row.value), mem, &err))
        return (struct telemetry_status){0};
    return status;
}

static bool pushes_metrics(const struct telemetry_status *status)
{
    for (uint32_t i = 0; i < status->exports_n; i++) {
        if (status->exports[i].sink == TELEMETRY_SINK_OTLP_METRICS)
            return !status->exports[i].failing_ms;
    }
    return false;
}

bool telemetry_agent_is_cluster_reporter(const struct context *c, const struct turn *t)
{
    const struct members *members = c->catalog.members;
    struct arena mem = {0};
    bool is_reporter = true;

    for (const struct member *m = members_first(members); m && is_reporter;
         m = members_next(members, m)) {
        if (ulid_compare(&m->id, &c->self) >= 0 || !node_is_alive(&c->catalog, &m->id))
            continue;
        struct telemetry_status status = telemetry_agent_read_status(t->state, &m->id, &mem);

        is_reporter = !pushes_metrics(&status);
    }
    arena_deinit(&mem);
    return is_reporter;
}

/* The min interval between the last row write and the next, or KITH_NEVER if nothing has changed. */
static kith_time min_write_interval(const struct telemetry_status *old,
                                    const struct telemetry_status *current)
{
    kith_time delay_us = KITH_NEVER;

    if (old->exports_n != current->exports_n)
        return TELEMETRY_STATE_INTERVAL;
    for (uint32_t i = 0; i < current->exports_n; i++) {
        const struct export_status *a = &old->exports[i], *b = &current->exports[i];

        if (a->sink != b->sink || a->delivered != b->delivered || a->failing_ms != b->failing_ms ||
            !a->dropped != !b->dropped)
            return TELEMETRY_STATE_INTERVAL;
        if (a->sent != b->sent || a->dropped != b->dropped || !bytes_equal(a->error, b->error))
            delay_us = TELEMETRY_COUNTS_INTERVAL;
    }
    return delay_us;
}

static bool may_rejoin(const struct member *m)
{
    return m && !m->forgotten && m->state != MEMBER_STATE_LEFT;
}

/* Deletes at most one status row of a host that is gone, and so cannot delete the row itself. The minimum age
 * protects a host whose member row has not arrived yet. */
static void delete_orphan(struct context *c, struct turn *t, struct arena *mem)
{
    struct bytes prefix = bytes_str(TELEMETRY_KEY "/");
    struct ulid node;

    for (const struct row *row = state_first(t->state, TABLE_ID_CLUSTER, prefix); row;
         row = state_next(t->state, row, prefix)) {
        if (ulid_parse(&node, bytes_of(row->key.data + prefix.len, row->key.len - prefix.len)) ||
            may_rejoin(members_get(c->catalog.members, &node)) ||
            t->wall_us - telemetry_agent_read_status(t->state, &node, mem).at_ms * KITH_MS <
                ORPHAN_MIN_AGE_US)
            continue;
        (void)context_delete(c, t, TABLE_ID_CLUSTER, status_key(&node, mem), /* major= */ 0);
        return;
    }
}

/* A later tick retries a failed write. */
static void publish_status(struct telemetry_agent *e, struct context *c, struct turn *t)
{
    struct arena mem = {0};
    struct buf value = {0};
    struct telemetry_status old = telemetry_agent_read_status(t->state, &c->self, &mem),
                            current = e->status;
    kith_time delay_us = min_write_interval(&old, &current);

    e->may_have_row = old.exports_n || current.exports_n;
    if (delay_us != KITH_NEVER &&
        (!e->row_written_us || t->now_us - e->row_written_us >= delay_us)) {
        current.at_ms = t->wall_us / KITH_MS;
        telemetry_status_encode(&value, &current);
        if (current.exports_n)
            (void)context_put(c, t, TABLE_ID_CLUSTER, status_key(&c->self, &mem), buf_bytes(&value),
                              /* major= */ 0);
        else
            (void)context_delete(c, t, TABLE_ID_CLUSTER, status_key(&c->self, &mem),
                                 /* major= */ 0);
        e->row_written_us = t->now_us;
        delete_orphan(c, t, &mem);
    }
    buf_deinit(&value);
    arena_deinit(&mem);
}

bool telemetry_agent_tick(struct telemetry_agent *e, struct context *c, struct turn *t)
{
    if (e->settings_stale)
        send_settings(e, c, t);
    if (e->status.exports_n || (!e->enabled && e->may_have_row))
        publish_status(e, c, t);
    if (!e->enabled || !e->interval_us || t->now_us < e->next_push_us)
        return false;
    e->next_push_us += e->interval_us;
    if (e->next_push_us < t->now_us) /* skip missed pushes */
        e->next_push_us = t->now_us;
    return true;
}
