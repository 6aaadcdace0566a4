#include "core/control/requests/blame.h"

#include "core/control/catalog/service_status.h"
#include "core/control/catalog/versions.h"
#include "core/control/commands/command_history.h"
#include "core/control/commands/undo_log.h"
#include "core/control/common/reply.h"
#include "core/control/placement/slot_moves.h"
#include "core/wire/gen/batch.h"
#include "core/wire/text.h"
#include "lib/base/mem.h"

#include <stdlib.h>
#include <string.h>

#define DEFAULT_LIMIT 100u

struct stamped_entry {
    struct blame_entry entry;
    uint64_t stamp; /* the row's HLC timestamp; orders entries within one millisecond */
};

struct blame_query {
    const struct context *context;
    const struct state *state;
    struct ulid service;
    struct stamped_entry *entries;
    size_t count;
    struct arena *mem;
};

static void add_entry(struct blame_query *q, const struct blame_entry *entry, uint64_t stamp)
{
    if (!(q->count & (q->count - 1))) /* double the capacity at each power of two */
        q->entries = mem_grow(q->entries, q->count ? 2 * q->count : 1, sizeof(*q->entries));
    q->entries[q->count++] = (struct stamped_entry){*entry, stamp};
}

static struct bytes move_to_arena(struct blame_query *q, struct buf *text)
{
    struct bytes ret = wire_text_sanitize(q->mem, buf_bytes(text), BLAME_ENTRY_DESCRIPTION_MAX);

    buf_deinit(text);
    return ret;
}

/* ---- commands ---- */

static bool names_service(const struct command_row *command, const struct ulid *id)
{
    uint32_t k = 0;

    while (k < command->services_n && !ulid_equal(&command->services[k], id))
        k++;
    return k < command->services_n;
}

static void print_alteration(struct buf *out, const struct property_change *a)
{
    buf_str(out, out->len ? ", " : "");
    if (a->property == PROPERTY_KIND_CREATED)
        buf_str(out, "created");
    else if (a->property == PROPERTY_KIND_VERSION)
        buf_str(out, "a new version");
    else if (a->property == PROPERTY_KIND_COUNT && a->to.number == UNDO_LOG_EVERY_HOST)
        buf_str(out, "one on every host");
    else if (a->property == PROPERTY_KIND_COUNT)
        buf_printf(out, "count %u", a->to.number);
    else
        buf_printf(out, "another %s", property_kind_name(a->property));
}

/* Describes what the command did to this service. Empty if it did nothing. */
static struct bytes describe_change(struct blame_query *q, const struct command_row *command,
                                    const struct command_info *info)
{
    struct buf text = {0};

    /* An apply of several services has only one generic summary, so list this service's alterations instead. */
    bool itemize =
        command->kind == COMMAND_KIND_APPLY && command->changes_n && command->services_n > 1;

    for (uint32_t k = 0; itemize && k < command->changes_n; k++) {
        if (ulid_equal(&command->changes[k].subject, &q->service))
            print_alteration(&text, &command->changes[k]);
    }
    for (uint32_t k = 0; !itemize && k < info->history_n && !text.len; k++) {
        struct bytes why = info->history[k].why;

        if (info->history[k].state == COMMAND_STATE_ACCEPTED &&
            (command->changes_n || !bytes_starts(why, bytes_str("unchanged"))))
            buf_append(&text, why.data, why.len);
    }
    if (!info->history_n) /* the history was deleted when its host was forgotten */
        buf_str(&text, command_kind_name(command->kind));
    return move_to_arena(q, &text);
}

static void add_command(struct blame_query *q, const struct row *row, struct arena *scratch)
{
    struct command_row command;
    struct command_info info;
    struct ulid id;

    memcpy(id.b, row->key.data, sizeof(id.b));
    if (!command_read(q->state, &id, &command, scratch) || !names_service(&command, &q->service) ||
        !command_read_info(q->context, q->state, &id, &info, scratch))
        return;
    struct blame_entry entry = {.at_ms = command.at_ms,
                                .by = arena_bytes(q->mem, command.author),
                                .kind = bytes_str(command_kind_name(command.kind)),
                                .description = describe_change(q, &command, &info),
                                .command = id,
                                .cause = command.cause};

    if (entry.description.len)
        add_entry(q, &entry, /* stamp= */ row->version.minor);
}

static void add_commands(struct blame_query *q)
{
    struct arena scratch = {0};
    struct row row = {0};

    while (state_walk(q->state, TABLE_ID_COMMAND, &row)) {
        add_command(q, &row, &scratch);
        arena_reset(&scratch);
    }
    arena_deinit(&scratch);
}

/* ---- rollbacks and placements ---- */

static void add_rollbacks(struct blame_query *q)
{
    struct bytes prefix = ulid_bytes(&q->service);

    for (const struct row *row = state_first(q->state, TABLE_ID_VERSION, prefix); row;
         row = state_next(q->state, row, prefix)) {
        struct version_row verdict;
        struct buf text = {0};
        struct ulid spec;

        memcpy(spec.b, row->key.data + sizeof(spec.b), sizeof(spec.b));
        if (!version_read_verdict(q->state, &q->service, &spec, &verdict, q->mem) || !verdict.bad)
            continue;
        buf_printf(&text, "rolled back to the previous version: " BYTES_FMT,
                   BYTES_ARG(verdict.why));
        add_entry(q,
                  &(struct blame_entry){.at_ms = verdict.at_ms,
                                        .by = bytes_str("rollback"),
                                        .kind = bytes_str("rollback"),
                                        .description = move_to_arena(q, &text),
                                        .cause = version_command(q->state, &q->service, &spec)},
                  row->version.minor);
    }
}

static void add_move(struct blame_query *q, const struct placement *p,
                     const struct placement_move *move)
{
    struct buf text = {0};

    buf_str(&text, "slot ");
    slot_print(&text, &p->slot);
    if (ulid_is_zero(&move->node))
        buf_str(&text, " is withdrawn");
    else
        buf_printf(&text, " moves to " BYTES_FMT,
                   BYTES_ARG(node_display_name(&q->context->catalog, &move->node)));
    buf_printf(&text, ": " BYTES_FMT, BYTES_ARG(move->why));
    /* This stamp sorts the move after the commands of the same millisecond, in insertion order. */
    add_entry(q,
              &(struct blame_entry){.at_ms = move->at_ms,
                                    .by = bytes_str("placement"),
                                    .kind = bytes_str("placement"),
                                    .description = move_to_arena(q, &text),
                                    .cause = move->cause},
              /* stamp= */ UINT64_MAX - (UINT32_MAX - q->count));
}

static void add_placements(struct blame_query *q, const struct service *s)
{
    struct placement *p;
    uint32_t slots = 0;

    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        struct placement_move first = slot_moves_make_first(p);

        if (slots++ == BLAME_SLOTS)
            return;
        if (!p->row.moves_n)
            add_move(q, p, &first);
        for (uint32_t k = 0; k < p->row.moves_n; k++)
            add_move(q, p, &p->row.moves[k]);
    }
}

/* ---- the response ---- */

static void add_cause_chain(struct blame_query *q, struct blame_entry *entry)
{
    struct bytes *chain = arena_array(q->mem, BLAME_ENTRY_CHAIN_MAX_ITEMS, sizeof(*chain));
    struct ulid id = entry->cause;
    struct arena scratch = {0};
    struct command_row cause;

    entry->chain = chain;
    while (!ulid_is_zero(&id) && entry->chain_n < BLAME_ENTRY_CHAIN_MAX_ITEMS) {
        if (!command_read(q->state, &id, &cause, &scratch)) {
            chain[entry->chain_n++] = bytes_str("a command that is no longer in the history");
            break;
        }
        chain[entry->chain_n++] = bytes_str(arena_printf(
            q->mem, "%s by " BYTES_FMT, command_kind_name(cause.kind), BYTES_ARG(cause.author)));
        id = cause.cause;
    }
    arena_deinit(&scratch);
}

static int compare_by_time(const void *a, const void *b)
{
    const struct stamped_entry *x = a, *y = b;

    if (x->entry.at_ms != y->entry.at_ms)
        return x->entry.at_ms < y->entry.at_ms ? -1 : 1;
    return x->stamp != y->stamp ? x->stamp < y->stamp ? -1 : 1
                                : ulid_compare(&x->entry.command, &y->entry.command);
}

static void send_entries(struct blame_query *q, struct turn *t, const struct incoming *in,
                         uint32_t limit)
{
    uint32_t n = q->count < limit ? (uint32_t)q->count : limit;
    struct blame_entry *entries = arena_array(q->mem, n, sizeof(*entries));
    struct buf out = {0};

    if (q->count)
        qsort(q->entries, q->count, sizeof(*q->entries), compare_by_time);
    for (uint32_t k = 0; k < n; k++) {
        entries[k] = q->entries[q->count - n + k].entry;
        add_cause_chain(q, &entries[k]);
    }
    blame_encode(&out, &(struct blame){.entries = entries, .entries_n = n});
    reply_send(t, in, WIRE_BLAME, &out);
    buf_deinit(&out);
}

/* Finds the most recently removed service of this name. */
static bool find_removed(const struct state *state, struct bytes name, struct ulid *ret)
{
    struct arena scratch = {0};
    struct row row = {0};
    bool found = false;

    while (state_walk(state, TABLE_ID_COMMAND, &row)) {
        struct command_row command;
        struct wire_error err;

        arena_reset(&scratch);
        if (command_row_decode(&command, row.value, &scratch, &err))
            continue;
        for (uint32_t k = 0; k < command.changes_n; k++) {
            const struct property_change *a = &command.changes[k];

            if (a->property == PROPERTY_KIND_DESIRED && bytes_equal(a->from.text, name)) {
                *ret = a->subject;
                found = true;
            }
        }
    }
    arena_deinit(&scratch);
    return found;
}

static void run_blame_query(struct blame_query *q, struct turn *t, const struct incoming *in,
                            const struct get_blame *request)
{
    const struct service *s = catalog_resolve(&q->context->catalog, request->service);
    uint32_t limit = request->limit ? request->limit : DEFAULT_LIMIT;

    if (s) {
        q->service = s->id;
    } else if (!request->service.len || !find_removed(q->state, request->service, &q->service)) {
        turn_fail(t, in, FAIL_CODE_NOT_FOUND, "there is no service " BYTES_FMT,
                  BYTES_ARG(request->service));
        return;
    }
    add_commands(q);
    add_rollbacks(q);
    if (s)
        add_placements(q, s);
    send_entries(q, t, in, limit < BLAME_ENTRIES_MAX_ITEMS ? limit : BLAME_ENTRIES_MAX_ITEMS);
}

void handle_get_blame(const struct context *c, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct blame_query q = {.context = c, .state = t->state, .mem = &mem};
    struct get_blame request;
    struct wire_error err;

    if (get_blame_decode(&request, in->payload, &mem, &err))
        reply_malformed(t, in, &err);
    else
        run_blame_query(&q, t, in, &request);
    mem_free(q.entries);
    arena_deinit(&mem);
}
