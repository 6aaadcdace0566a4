#include "core/control/commands/draft.h"

#include "core/control/catalog/realm_rows.h"
#include "core/control/control_internal.h"
#include "core/state/cordon_rows.h"
#include "core/state/hash.h"
#include "core/state/journal.h"
#include "core/state/merge.h"
#include "core/wire/text.h"
#include "core/wire/unknown_fields.h"
#include "lib/base/plant.h"

#include <string.h>

#define REPEAT_KEY "host/known"
#define NAME_GRACE (60 * KITH_SEC) /* How long a service row may lag behind its name row. */

struct ulid draft_derive(const struct ulid *command, enum derived what, uint32_t index)
{
    uint8_t seed[6] = {(uint8_t)what,         (uint8_t)(index >> 24), (uint8_t)(index >> 16),
                       (uint8_t)(index >> 8), (uint8_t)index,         0};
    struct ulid ret = *command; /* Keeps the timestamp, for ordering. */
    uint64_t low = hash64_pair(ulid_bytes(command), bytes_of(seed, sizeof(seed)));

    seed[5] = 1;
    uint64_t high = hash64_pair(ulid_bytes(command), bytes_of(seed, sizeof(seed)));

    for (unsigned k = 0; k < 8; k++)
        ret.b[8 + k] = (uint8_t)(low >> (8 * k));
    ret.b[6] = (uint8_t)high;
    ret.b[7] = (uint8_t)(high >> 8);
    return ret;
}

void draft_begin(struct draft *r, struct control *c, struct turn *t, const struct incoming *in,
                 const struct ulid *id, enum command_kind kind, const struct ack *ack, uint32_t max)
{
    *r = (struct draft){.control = c, .turn = t, .in = in, .id = *id, .kind = kind, .ack = *ack};
    if (ulid_is_zero(id))
        r->id = turn_ulid(t);
    if (in->envelope) /* Internal commands have no envelope. */
        r->trace = in->envelope->trace;
    r->services = arena_array(&r->mem, max, sizeof(*r->services));
}

void draft_deinit(struct draft *r)
{
    altered_deinit(&r->altered);
    arena_deinit(&r->mem);
    buf_deinit(&r->text);
}

void draft_arg(struct draft *r, const char *name, struct bytes value)
{
    if (r->args_n == COMMAND_ROW_ARGS_MAX_ITEMS)
        return; /* Arguments are only displayed, so 64 are enough. */
    r->args[r->args_n++] = (struct pair){.key = bytes_str(name), .value = value};
}

void draft_service(struct draft *r, const struct ulid *id)
{
    r->services[r->services_n++] = *id;
}

void draft_report(struct draft *r, const char *what, struct bytes name)
{
    buf_printf(&r->text, "%s%s " BYTES_FMT, r->text.len ? ", " : "", what, BYTES_ARG(name));
}

/* Preserves fields of the existing row that only later versions of Kith know. Frees `value`. */
static void put_row(struct draft *r, enum table_id table, struct bytes key, struct buf *value)
{
    const struct row *existing = state_get(r->turn->state, table, key);

    if (existing)
        wire_keep_unknown_fields(value, table_value(table), existing->value);
    (void)context_put(&r->control->context, r->turn, table, key, buf_bytes(value), /* major= */ 0);
    buf_deinit(value);
}

void draft_put_service(struct draft *r, const struct ulid *id, const struct service_row *row)
{
    struct service_row copy = *row;
    struct buf value = {0};

    copy.command = r->id;
    altered_service(&r->altered, &r->control->context.catalog, id, row);
    service_row_encode(&value, &copy);
    put_row(r, TABLE_ID_SERVICE, ulid_bytes(id), &value);
}

void draft_put_count(struct draft *r, const struct ulid *id, uint32_t count, bool every_host)
{
    struct count_row row = {.count = count, .every_host = every_host, .command = r->id};
    struct buf value = {0};

    altered_count(&r->altered, catalog_get(&r->control->context.catalog, id), count, every_host);
    count_row_encode(&value, &row);
    put_row(r, TABLE_ID_COUNT, ulid_bytes(id), &value);
}

void draft_put_spec(struct draft *r, const struct ulid *id, const struct ulid *spec_id,
                    const struct service_spec *spec)
{
    struct spec_row row = {.spec = *spec, .command = r->id, .snapshot = r->snapshot};
    struct buf key = {0}, value = {0};

    buf_append(&key, id->b, sizeof(id->b));
    buf_append(&key, spec_id->b, sizeof(spec_id->b));
    spec_row_encode(&value, &row);
    put_row(r, TABLE_ID_SPEC, buf_bytes(&key), &value);
    buf_deinit(&key);
}

/* Whether the name row outlived its service. Unless deleted, it would keep winning merges by its lower ULID. */
static bool is_orphaned_name(struct draft *r, struct bytes name)
{
    const struct state *state = r->turn->state;
    const struct row *existing = state_get(state, TABLE_ID_NAME, name);
    struct name_row row;
    struct wire_error err;

    if (!existing || name_row_decode(&row, existing->value, &r->mem, &err))
        return false;
    struct bytes service = ulid_bytes(&row.service);

    return state_is_deleted(state, TABLE_ID_SERVICE, service) ||
           (!state_get(state, TABLE_ID_SERVICE, service) &&
            hlc_wall_us(existing->version.minor) + NAME_GRACE < r->turn->wall_us);
}

void draft_put_name(struct draft *r, struct bytes name, const struct ulid *id, bool renamed)
{
    const struct service *owner = catalog_find(&r->control->context.catalog, name);
    bool is_previous = owner && !ulid_equal(&owner->id, id) && !bytes_equal(owner->row.name, name);
    struct name_row row = {.service = *id, .renamed = renamed};
    struct buf value = {0};

    if (is_previous || is_orphaned_name(r, name))
        (void)context_delete(&r->control->context, r->turn, TABLE_ID_NAME, name, /* major= */ 0);

    name_row_encode(&value, &row);
    put_row(r, TABLE_ID_NAME, name, &value);
}

void draft_event(struct context *c, struct turn *t, const struct ulid *command, uint32_t number,
                 enum command_state state, struct bytes why)
{
    struct command_event_row row = {.state = state,
                                    .at_ms = t->wall_us / KITH_MS,
                                    .why = wire_text_clip(why, COMMAND_EVENT_ROW_WHY_MAX)};
    uint8_t tail[4] = {(uint8_t)(number >> 24), (uint8_t)(number >> 16), (uint8_t)(number >> 8),
                       (uint8_t)number};
    struct buf key = {0}, value = {0};

    buf_append(&key, c->self.b, sizeof(c->self.b));
    buf_append(&key, command->b, sizeof(command->b));
    buf_append(&key, tail, sizeof(tail));
    command_event_row_encode(&value, &row);
    (void)state_put(t->state, TABLE_ID_COMMAND_EVENT, buf_bytes(&key), buf_bytes(&value),
                    /* major= */ 0, t->wall_us / KITH_MS + COMMAND_KEEP_MS);
    buf_deinit(&key);
    buf_deinit(&value);
}

/* Writes the command's row and its first history event. The row's `lasting` is the reason why the command cannot be
 * undone. */
static void write_command(struct draft *r)
{
    struct command_row row = {
        .kind = r->kind,
        .args = r->args,
        .args_n = r->args_n,
        .author_kind = r->in->who.kind,
        .author = wire_text_clip(r->in->who.name, COMMAND_ROW_AUTHOR_MAX),
        .services = r->services,
        .services_n = r->services_n,
        .at_ms = r->turn->wall_us / KITH_MS,
        .cause = r->meta.cause,
        .depends = r->meta.depends,
        .depends_n = r->meta.depends_n,
        .altered = r->altered.items,
        .altered_n = r->altered.count,
        .lasting = bytes_str(r->altered.irreversible ? r->altered.irreversible : ""),
        .steps = r->steps,
        .trace = r->trace,
    };
    struct buf value = {0};

    command_row_encode(&value, &row);
    (void)state_put(r->turn->state, TABLE_ID_COMMAND, ulid_bytes(&r->id), buf_bytes(&value),
                    /* major= */ 0, row.at_ms + COMMAND_KEEP_MS);
    buf_deinit(&value);
    draft_event(&r->control->context, r->turn, &r->id, 0, COMMAND_STATE_PROPOSED,
                (struct bytes){0});
}

static struct bytes clip_text(const struct buf *text)
{
    return wire_text_clip(buf_bytes(text), CHANGED_TEXT_MAX);
}

/* Collects the rows that other hosts must confirm: all that the command wrote. A repeated or no-op command writes
 * little, so the existing rows of its services are included too. */
static void gather_rows(const struct draft *r, struct confirm_rows *rows)
{
    const struct turn *t = r->turn;
    uint8_t key[36], spec[32];

    confirm_row(rows, t, TABLE_ID_COMMAND, ulid_bytes(&r->id));
    memcpy(key, r->control->context.self.b, 16);
    memcpy(key + 16, r->id.b, 16);
    for (uint8_t number = 0; number < 2; number++) {
        memcpy(key + 32, (uint8_t[4]){0, 0, 0, number}, 4);
        confirm_row(rows, t, TABLE_ID_COMMAND_EVENT, bytes_of(key, sizeof(key)));
    }
    confirm_row(rows, t, TABLE_ID_BATCH, ulid_bytes(&r->id));
    confirm_row(rows, t, TABLE_ID_CLUSTER, bytes_str("halt"));
    for (uint32_t k = 0; k < r->services_n; k++) {
        const struct service *s = catalog_get(&r->control->context.catalog, &r->services[k]);
        struct bytes id = ulid_bytes(&r->services[k]);

        if (s && s->known) {
            memcpy(spec, s->id.b, 16);
            memcpy(spec + 16, service_applied(s).b, 16);
            confirm_row(rows, t, TABLE_ID_SPEC, bytes_of(spec, sizeof(spec)));
            confirm_row(rows, t, TABLE_ID_NAME, s->row.name);
        }
        confirm_row(rows, t, TABLE_ID_COUNT, id);
        confirm_row(rows, t, TABLE_ID_SERVICE, id);
        if (r->kind == COMMAND_KIND_MOVE)
            confirm_prefix(rows, t, TABLE_ID_PLACEMENT, id);
    }
    if (r->kind == COMMAND_KIND_DRAIN || r->kind == COMMAND_KIND_UNDRAIN)
        confirm_prefix(rows, t, TABLE_ID_CLUSTER, bytes_str(DRAINED_PREFIX));
    confirm_unpushed(rows, t);
}

bool draft_is_remote(struct draft *r, struct bytes service)
{
    struct realm realm;

    if (!realm_rows_standby_service(r->turn->state, service, &realm, &r->mem))
        return false;
    buf_printf(&r->text,
               BYTES_FMT " belongs to the realm " BYTES_FMT ", which runs in " BYTES_FMT
                         ": change it there, or see `kith takeover`",
               BYTES_ARG(service), BYTES_ARG(realm.name), BYTES_ARG(realm.row.bridge));
    return true;
}

static void respond_changed(struct draft *r, struct bytes text)
{
    struct changed reply = {.command = r->id, .text = text};
    struct confirm_rows rows = {0};
    struct buf out = {0};

    changed_encode(&out, &reply);
    if (PLANTED(PLANT_REPLY_BEFORE_STORE)) {
        turn_reply(r->turn, r->in, WIRE_CHANGED, buf_bytes(&out), 0);
    } else {
        if (r->ack.kind != ACK_KIND_HERE || r->kind == COMMAND_KIND_STOP_ALL)
            gather_rows(r, &rows);
        if (r->kind == COMMAND_KIND_STOP_ALL)
            confirm_send_unacked(&r->control->context, r->turn, &rows);
        confirm_respond(&r->control->context, r->turn, r->in, &r->ack, &rows, WIRE_CHANGED,
                        buf_bytes(&out));
    }
    confirm_rows_deinit(&rows);
    buf_deinit(&out);
}

static void respond_failed(struct draft *r, struct bytes text, struct bytes service, uint64_t wait)
{
    struct failed reply = {.code = FAIL_CODE_REJECTED,
                           .text = text,
                           .service = wire_text_clip(service, FAILED_SERVICE_MAX)};
    struct buf out = {0};

    failed_encode(&out, &reply);
    turn_reply(r->turn, r->in, WIRE_FAILED, buf_bytes(&out), wait);
    buf_deinit(&out);
}

void draft_accept(struct draft *r)
{
    struct watched watched = {.id = r->id,
                              .kind = r->kind,
                              .services = r->services,
                              .services_n = r->services_n,
                              .next_number = 2};

    r->control->context.counts.commands_accepted++;
    write_command(r);
    draft_event(&r->control->context, r->turn, &r->id, 1, COMMAND_STATE_ACCEPTED,
                buf_bytes(&r->text));
    if (r->kind != COMMAND_KIND_BATCH) /* The executor reports when a batch ends. */
        watch_add(&r->control->watch, &watched);
    r->control->context.dirty = true;
    journal_add(r->turn->journal, r->turn->wall_us / KITH_MS, "command",
                bytes_str(command_kind_name(r->kind)), BYTES_FMT ": " BYTES_FMT,
                BYTES_ARG(r->in->who.name), BYTES_ARG(clip_text(&r->text)));
    respond_changed(r, clip_text(&r->text));
}

void draft_reject(struct draft *r, struct bytes service)
{
    r->control->context.counts.commands_rejected++;
    write_command(r);
    draft_event(&r->control->context, r->turn, &r->id, 1, COMMAND_STATE_REJECTED,
                buf_bytes(&r->text));
    journal_add(r->turn->journal, r->turn->wall_us / KITH_MS, "command-rejected",
                bytes_str(command_kind_name(r->kind)), BYTES_FMT, BYTES_ARG(clip_text(&r->text)));
    respond_failed(r, clip_text(&r->text), service, state_token(r->turn->state));
}

bool draft_verdict(const struct state *state, const struct ulid *id, struct arena *mem,
                   struct command_event_row *ret)
{
    struct bytes all = {0};
    struct wire_error err;

    for (const struct row *row = state_first(state, TABLE_ID_COMMAND_EVENT, all); row;
         row = state_next(state, row, all)) {
        if (row->key.len != 36 || memcmp(row->key.data + 16, id->b, sizeof(id->b)) != 0)
            continue;
        if (!command_event_row_decode(ret, row->value, mem, &err) &&
            (ret->state == COMMAND_STATE_ACCEPTED || ret->state == COMMAND_STATE_REJECTED))
            return true;
    }
    return false;
}

/* If a command with this id already exists, sends the response and returns true. */
static bool respond_if_repeated(struct draft *r)
{
    struct state *state = r->turn->state;
    const struct row *row = state_get(state, TABLE_ID_COMMAND, ulid_bytes(&r->id));
    struct command_event_row verdict = {0};
    struct command_row original;
    struct wire_error err;

    if (!row)
        return false;
    /* The original command may not be on disk yet. Force a later write, and let the response wait for that. */
    state_put_local(state, bytes_str(REPEAT_KEY), ulid_bytes(&r->id));
    uint64_t stored = state_token(state);

    if (command_row_decode(&original, row->value, &r->mem, &err) || original.kind != r->kind) {
        buf_str(&r->text, "this command id was used for a different command: use a new one");
        respond_failed(r, clip_text(&r->text), (struct bytes){0}, stored);
        return true;
    }
    (void)draft_verdict(state, &r->id, &r->mem, &verdict);
    r->services_n = 0;
    for (uint32_t k = 0; k < original.services_n; k++)
        draft_service(r, &original.services[k]);
    if (verdict.state == COMMAND_STATE_REJECTED)
        respond_failed(r, verdict.why, (struct bytes){0}, stored);
    else
        respond_changed(r, verdict.why);
    return true;
}

/* A host that cannot write replicated rows fails the request, so that the client tries another host. */
static bool can_write(struct context *c, struct turn *t, const struct incoming *in)
{
    if (c->halting)
        turn_fail(t, in, FAIL_CODE_NOT_READY, "the cluster is stopping");
    else if (c->leaving)
        turn_fail(t, in, FAIL_CODE_NOT_READY, "this host is leaving the cluster: use another host");
    else if (ulid_is_zero(&t->post->cluster))
        turn_fail(t, in, FAIL_CODE_NOT_READY, "this host has not joined a cluster yet");
    else if (state_clock_ahead(t->state))
        turn_fail(
            t, in, FAIL_CODE_NOT_READY,
            "this host's clock is ahead of most other hosts: correct it, or use another host");
    else
        return true;
    return false;
}

bool draft_admit(struct draft *r)
{
    if (!can_write(&r->control->context, r->turn, r->in) || respond_if_repeated(r))
        return false;
    if (r->meta.skip_state == COMMAND_STATE_PROPOSED)
        return true;
    r->services_n = 0;
    write_command(r);
    draft_event(&r->control->context, r->turn, &r->id, 1, r->meta.skip_state, r->meta.why);
    return false;
}
