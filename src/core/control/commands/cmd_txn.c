#include "core/control/commands/cmd_txn.h"

#include "core/control/catalog/realm_rows.h"
#include "core/control/commands/stale_rows.h"
#include "core/control/common/warnings.h"
#include "core/control/control_internal.h"
#include "core/state/cordon_rows.h"
#include "core/state/hash.h"
#include "core/state/journal.h"
#include "core/state/merge.h"
#include "core/wire/text.h"
#include "core/wire/unknown_fields.h"
#include "lib/base/plant.h"

#include <string.h>

#define WRITE_BARRIER_KEY "host/known"
#define NAME_GRACE        (60 * KITH_SEC) /* How long a service row may lag behind its name row. */

struct ulid cmd_txn_derive_id(const struct ulid *command, enum derived_id_kind what, uint32_t index)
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

void cmd_txn_begin(struct cmd_txn *cmd, struct control *c, struct turn *t,
                   const struct incoming *in, const struct ulid *id, enum command_kind kind,
                   const struct ack *ack, uint32_t max)
{
    *cmd =
        (struct cmd_txn){.control = c, .turn = t, .in = in, .id = *id, .kind = kind, .ack = *ack};
    if (ulid_is_zero(id))
        cmd->id = turn_present_ulid(t);
    if (in->envelope) /* Internal commands have no envelope. */
        cmd->trace = in->envelope->trace;
    cmd->services = arena_array(&cmd->mem, max, sizeof(*cmd->services));
}

void cmd_txn_deinit(struct cmd_txn *cmd)
{
    undo_log_deinit(&cmd->undo_log);
    arena_deinit(&cmd->mem);
    buf_deinit(&cmd->text);
}

void cmd_txn_add_arg(struct cmd_txn *cmd, const char *name, struct bytes value)
{
    if (cmd->args_n == COMMAND_ROW_ARGS_MAX_ITEMS)
        return; /* Arguments are only displayed, so 64 are enough. */
    cmd->args[cmd->args_n++] = (struct pair){.key = bytes_str(name), .value = value};
}

void cmd_txn_add_service(struct cmd_txn *cmd, const struct ulid *id)
{
    cmd->services[cmd->services_n++] = *id;
}

void cmd_txn_report(struct cmd_txn *cmd, const char *what, struct bytes name)
{
    buf_printf(&cmd->text, "%s%s " BYTES_FMT, cmd->text.len ? ", " : "", what, BYTES_ARG(name));
}

/* Preserves fields of the existing row that only later versions of Kith know. Frees `value`. */
static void put_row(struct cmd_txn *cmd, enum table_id table, struct bytes key, struct buf *value)
{
    const struct row *existing = state_get(cmd->turn->state, table, key);

    if (existing)
        wire_keep_unknown_fields(value, table_value(table), existing->value);
    (void)context_put(&cmd->control->context, cmd->turn, table, key, buf_bytes(value),
                      /* major= */ 0);
    buf_deinit(value);
}

void cmd_txn_put_service(struct cmd_txn *cmd, const struct ulid *id, const struct service_row *row)
{
    struct service_row copy = *row;
    struct buf value = {0};

    copy.command = cmd->id;
    copy.skipped = row->skipped && row->desired == DESIRED_STOPPED;
    undo_log_record_service(&cmd->undo_log, &cmd->control->context.catalog, id, row);
    service_row_encode(&value, &copy);
    put_row(cmd, TABLE_ID_SERVICE, ulid_bytes(id), &value);
}

void cmd_txn_put_count(struct cmd_txn *cmd, const struct ulid *id, uint32_t count, bool every_host)
{
    struct count_row row = {.count = count, .every_host = every_host, .command = cmd->id};
    struct buf value = {0};

    undo_log_record_count(&cmd->undo_log, catalog_get(&cmd->control->context.catalog, id), count,
                          every_host);
    count_row_encode(&value, &row);
    put_row(cmd, TABLE_ID_COUNT, ulid_bytes(id), &value);
}

void cmd_txn_put_spec(struct cmd_txn *cmd, const struct ulid *id, const struct ulid *spec_id,
                      const struct service_spec *spec)
{
    struct spec_row row = {.spec = *spec,
                           .command = cmd->id,
                           .snapshot = cmd->snapshot,
                           .awaited_release = cmd->awaited_release,
                           .upgrade = cmd->upgrade};
    struct buf key = {0}, value = {0};

    buf_append(&key, id->b, sizeof(id->b));
    buf_append(&key, spec_id->b, sizeof(spec_id->b));
    spec_row_encode(&value, &row);
    put_row(cmd, TABLE_ID_SPEC, buf_bytes(&key), &value);
    buf_deinit(&key);
}

/* Whether the name row outlived its service. Unless deleted, it would keep winning merges by its lower ULID. */
static bool is_orphaned_name(struct cmd_txn *cmd, struct bytes name)
{
    const struct state *state = cmd->turn->state;
    const struct row *existing = state_get(state, TABLE_ID_NAME, name);
    struct name_row row;
    struct wire_error err;

    if (!existing || name_row_decode(&row, existing->value, &cmd->mem, &err))
        return false;
    struct bytes service = ulid_bytes(&row.service);

    return state_is_deleted(state, TABLE_ID_SERVICE, service) ||
           (!state_get(state, TABLE_ID_SERVICE, service) &&
            hlc_wall_us(existing->version.minor) + NAME_GRACE < cmd->turn->wall_us);
}

void cmd_txn_put_name(struct cmd_txn *cmd, struct bytes name, const struct ulid *id, bool renamed)
{
    const struct service *owner = catalog_find(&cmd->control->context.catalog, name);
    bool is_previous = owner && !ulid_equal(&owner->id, id) && !bytes_equal(owner->row.name, name);
    struct name_row row = {.service = *id, .renamed = renamed};
    struct buf value = {0};

    if (is_previous || is_orphaned_name(cmd, name))
        (void)context_delete(&cmd->control->context, cmd->turn, TABLE_ID_NAME, name,
                             /* major= */ 0);

    name_row_encode(&value, &row);
    put_row(cmd, TABLE_ID_NAME, name, &value);
}

void cmd_txn_write_event(struct context *c, struct turn *t, const struct ulid *command,
                         uint32_t number, enum command_state state, struct bytes why)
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

/* Writes the command's row and its first history event. */
static void write_command(struct cmd_txn *cmd)
{
    struct command_row row = {
        .kind = cmd->kind,
        .args = cmd->args,
        .args_n = cmd->args_n,
        .author_kind = cmd->in->who.kind,
        .author = wire_text_clip(cmd->in->who.name, COMMAND_ROW_AUTHOR_MAX),
        .services = cmd->services,
        .services_n = cmd->services_n,
        .at_ms = cmd->turn->wall_us / KITH_MS,
        .cause = cmd->meta.cause,
        .depends = cmd->meta.depends,
        .depends_n = cmd->meta.depends_n,
        .changes = cmd->undo_log.items,
        .changes_n = cmd->undo_log.count,
        .no_undo_reason =
            bytes_str(cmd->undo_log.why_irreversible ? cmd->undo_log.why_irreversible : ""),
        .steps = cmd->steps,
        .trace = cmd->trace,
    };
    struct buf value = {0};

    command_row_encode(&value, &row);
    (void)state_put(cmd->turn->state, TABLE_ID_COMMAND, ulid_bytes(&cmd->id), buf_bytes(&value),
                    /* major= */ 0, row.at_ms + COMMAND_KEEP_MS);
    buf_deinit(&value);
    cmd_txn_write_event(&cmd->control->context, cmd->turn, &cmd->id, 0, COMMAND_STATE_PROPOSED,
                        (struct bytes){0});
}

static struct bytes fit_text(struct cmd_txn *cmd)
{
    return warnings_fit(buf_bytes(&cmd->text), CHANGED_TEXT_MAX, &cmd->mem);
}

/* Collects the rows that other hosts must confirm: all that the command wrote. A repeated or no-op command writes
 * little, so the existing rows of its services are included too. */
static void collect_rows_to_confirm(const struct cmd_txn *cmd, struct confirm_rows *rows)
{
    const struct turn *t = cmd->turn;
    uint8_t key[36], spec[32];

    confirm_add_row(rows, t, TABLE_ID_COMMAND, ulid_bytes(&cmd->id));
    memcpy(key, cmd->control->context.self.b, 16);
    memcpy(key + 16, cmd->id.b, 16);
    for (uint8_t number = 0; number < 2; number++) {
        memcpy(key + 32, (uint8_t[4]){0, 0, 0, number}, 4);
        confirm_add_row(rows, t, TABLE_ID_COMMAND_EVENT, bytes_of(key, sizeof(key)));
    }
    confirm_add_row(rows, t, TABLE_ID_BATCH, ulid_bytes(&cmd->id));
    confirm_add_row(rows, t, TABLE_ID_CLUSTER, bytes_str("halt"));
    for (uint32_t k = 0; k < cmd->services_n; k++) {
        const struct service *s = catalog_get(&cmd->control->context.catalog, &cmd->services[k]);
        struct bytes id = ulid_bytes(&cmd->services[k]);

        if (s && s->has_row) {
            memcpy(spec, s->id.b, 16);
            memcpy(spec + 16, service_applied_version(s).b, 16);
            confirm_add_row(rows, t, TABLE_ID_SPEC, bytes_of(spec, sizeof(spec)));
            confirm_add_row(rows, t, TABLE_ID_NAME, s->row.name);
        }
        confirm_add_row(rows, t, TABLE_ID_COUNT, id);
        confirm_add_row(rows, t, TABLE_ID_SERVICE, id);
        if (cmd->kind == COMMAND_KIND_MOVE)
            confirm_add_prefix(rows, t, TABLE_ID_PLACEMENT, id);
    }
    if (cmd->kind == COMMAND_KIND_DRAIN || cmd->kind == COMMAND_KIND_UNDRAIN)
        confirm_add_prefix(rows, t, TABLE_ID_CLUSTER, bytes_str(DRAINED_PREFIX));
    confirm_add_local_writes(rows, t);
}

bool cmd_txn_is_standby_service(struct cmd_txn *cmd, struct bytes service)
{
    struct realm realm;

    if (!realm_is_standby_service(cmd->turn->state, service, &realm, &cmd->mem))
        return false;
    buf_printf(&cmd->text,
               BYTES_FMT " belongs to the realm " BYTES_FMT ", which runs in " BYTES_FMT
                         ": change it there, or see `kith realm takeover`",
               BYTES_ARG(service), BYTES_ARG(realm.name), BYTES_ARG(realm.row.bridge));
    return true;
}

static void respond_changed(struct cmd_txn *cmd, struct bytes text)
{
    struct changed reply = {.command = cmd->id, .text = text};
    struct confirm_rows rows = {0};
    struct buf out = {0};

    changed_encode(&out, &reply);
    /* A deliberate bug that tests can enable (plant.h). */
    if (PLANTED(PLANT_REPLY_BEFORE_STORE)) {
        turn_reply(cmd->turn, cmd->in, WIRE_CHANGED, buf_bytes(&out), 0);
    } else {
        if (cmd->ack.kind != ACK_KIND_LOCAL || cmd->kind == COMMAND_KIND_STOP_ALL)
            collect_rows_to_confirm(cmd, &rows);
        if (cmd->kind == COMMAND_KIND_STOP_ALL)
            confirm_send_unacked(&cmd->control->context, cmd->turn, &rows);
        confirm_respond(&cmd->control->context, cmd->turn, cmd->in, &cmd->ack, &rows, WIRE_CHANGED,
                        buf_bytes(&out));
    }
    confirm_rows_deinit(&rows);
    buf_deinit(&out);
}

static void respond_failed(struct cmd_txn *cmd, struct bytes text, struct bytes service,
                           uint64_t store_token)
{
    struct failed reply = {.code = FAIL_CODE_REJECTED,
                           .text = text,
                           .service = wire_text_clip(service, FAILED_SERVICE_MAX)};
    struct buf out = {0};

    failed_encode(&out, &reply);
    turn_reply(cmd->turn, cmd->in, WIRE_FAILED, buf_bytes(&out), store_token);
    buf_deinit(&out);
}

void cmd_txn_accept(struct cmd_txn *cmd)
{
    struct tracked_command tracked = {.id = cmd->id,
                                      .kind = cmd->kind,
                                      .services = cmd->services,
                                      .services_n = cmd->services_n,
                                      .next_event = 2};

    cmd->control->context.counters.commands_accepted++;
    stale_rows_trim_versions(cmd);
    write_command(cmd);
    cmd_txn_write_event(&cmd->control->context, cmd->turn, &cmd->id, 1, COMMAND_STATE_ACCEPTED,
                        buf_bytes(&cmd->text));
    if (cmd->kind != COMMAND_KIND_BATCH) /* The executor reports when a batch ends. */
        cmd_tracker_add(&cmd->control->cmd_tracker, &tracked);
    cmd->control->context.dirty = true;
    journal_add(cmd->turn->journal, cmd->turn->wall_us / KITH_MS, "command",
                bytes_str(command_kind_name(cmd->kind)), BYTES_FMT ": " BYTES_FMT,
                BYTES_ARG(cmd->in->who.name), BYTES_ARG(fit_text(cmd)));
    respond_changed(cmd, fit_text(cmd));
}

void cmd_txn_reject(struct cmd_txn *cmd, struct bytes service)
{
    cmd->control->context.counters.commands_rejected++;
    write_command(cmd);
    cmd_txn_write_event(&cmd->control->context, cmd->turn, &cmd->id, 1, COMMAND_STATE_REJECTED,
                        buf_bytes(&cmd->text));
    journal_add(cmd->turn->journal, cmd->turn->wall_us / KITH_MS, "command-rejected",
                bytes_str(command_kind_name(cmd->kind)), BYTES_FMT, BYTES_ARG(fit_text(cmd)));
    respond_failed(cmd, fit_text(cmd), service, state_token(cmd->turn->state));
}

bool cmd_txn_find_verdict(const struct state *state, const struct ulid *id, struct arena *mem,
                          struct command_event_row *ret)
{
    struct bytes all = {0};
    struct wire_error err;

    for (const struct row *row = state_first(state, TABLE_ID_COMMAND_EVENT, all); row;
         row = state_next(state, row, all)) {
        /* The key is a node id (16 bytes), a command id (16) and an event number (4). */
        if (row->key.len != 36 || memcmp(row->key.data + 16, id->b, sizeof(id->b)) != 0)
            continue;
        if (!command_event_row_decode(ret, row->value, mem, &err) &&
            (ret->state == COMMAND_STATE_ACCEPTED || ret->state == COMMAND_STATE_REJECTED))
            return true;
    }
    return false;
}

/* If a command with this id already exists, sends the response and returns true. */
static bool respond_if_repeated(struct cmd_txn *cmd)
{
    struct state *state = cmd->turn->state;
    const struct row *row = state_get(state, TABLE_ID_COMMAND, ulid_bytes(&cmd->id));
    struct command_event_row verdict = {0};
    struct command_row original;
    struct wire_error err;

    if (!row)
        return false;
    /* The original command may not be on disk yet. Force a later write, and let the response wait for that. */
    state_put_local(state, bytes_str(WRITE_BARRIER_KEY), ulid_bytes(&cmd->id));
    uint64_t store_token = state_token(state);

    if (command_row_decode(&original, row->value, &cmd->mem, &err) || original.kind != cmd->kind) {
        buf_str(&cmd->text, "this command id was used for a different command: use a new one");
        respond_failed(cmd, fit_text(cmd), (struct bytes){0}, store_token);
        return true;
    }
    (void)cmd_txn_find_verdict(state, &cmd->id, &cmd->mem, &verdict);
    /* The repetition may name fewer services than the original. */
    cmd->services = arena_array(&cmd->mem, original.services_n, sizeof(*cmd->services));
    cmd->services_n = 0;
    for (uint32_t k = 0; k < original.services_n; k++)
        cmd_txn_add_service(cmd, &original.services[k]);
    if (verdict.state == COMMAND_STATE_REJECTED)
        respond_failed(cmd, verdict.why, (struct bytes){0}, store_token);
    else
        respond_changed(cmd, verdict.why);
    return true;
}

/* A host that cannot write replicated rows fails the request as not ready. The client may retry, here or on another
 * host. */
static bool can_write(struct context *c, struct turn *t, const struct incoming *in)
{
    if (c->halting)
        turn_fail(t, in, FAIL_CODE_NOT_READY, "the cluster is stopping");
    else if (c->leaving)
        turn_fail(t, in, FAIL_CODE_NOT_READY, "this host is leaving the cluster: use another host");
    else if (ulid_is_zero(&t->post->cluster))
        turn_fail(t, in, FAIL_CODE_NOT_READY, "this host has not joined a cluster yet");
    else if (state_is_clock_ahead(t->state))
        turn_fail(
            t, in, FAIL_CODE_NOT_READY,
            "this host's clock is ahead of most other hosts: correct it, or use another host");
    else
        return true;
    return false;
}

bool cmd_txn_admit(struct cmd_txn *cmd)
{
    if (!can_write(&cmd->control->context, cmd->turn, cmd->in) || respond_if_repeated(cmd))
        return false;
    if (cmd->meta.skip_state == COMMAND_STATE_PROPOSED)
        return true;
    cmd->services_n = 0;
    write_command(cmd);
    cmd_txn_write_event(&cmd->control->context, cmd->turn, &cmd->id, 1, cmd->meta.skip_state,
                        cmd->meta.skip_reason);
    return false;
}
