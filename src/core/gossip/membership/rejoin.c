#include "core/gossip/membership/rejoin.h"

#include "core/state/journal.h"
#include "core/state/merge.h"
#include "core/wire/print.h"
#include "lib/base/ascii.h"

#include <string.h>

/* True if the member row left by the previous run does not acknowledge the reset yet. */
static bool is_first_run_after_reset(const struct gossip_ctx *core, const struct turn *t)
{
    const struct row *row = state_get(t->state, TABLE_ID_MEMBER, ulid_bytes(&core->self));
    struct arena mem = {0};
    struct member_row own;
    struct wire_error err;
    bool first = !row || member_row_decode(&own, row->value, &mem, &err) != 0 ||
                 own.reset_stamp < core->forgotten_stamp;

    arena_deinit(&mem);
    return first;
}

void rejoin_start(struct gossip_ctx *core, struct turn *t, const struct event_start *start)
{
    for (size_t i = 0; i < start->local_rows_n; i++) {
        if (bytes_equal_str(start->local_rows[i].name, REJOIN_LOCAL) &&
            start->local_rows[i].value.len == sizeof(core->forgotten_stamp))
            memcpy(&core->forgotten_stamp, start->local_rows[i].value.data,
                   sizeof(core->forgotten_stamp));
    }
    if (core->forgotten_stamp != 0 && is_first_run_after_reset(core, t))
        journal_add(
            t->journal, t->wall_us / KITH_MS, "began-anew", start->name,
            "forgotten while it was away: the rows that it wrote are saved in its data directory");
}

/* Prints the table, key and value. */
static void print_row(struct buf *out, const struct row *row)
{
    const struct wire_struct *type = table_value(row->table);
    struct arena mem = {0};
    struct wire_error err;

    buf_printf(out, "%s ", table_id_name(row->table));
    ascii_print_hex(out, row->key);
    buf_byte(out, ' ');
    void *value = type ? arena_alloc(&mem, type->size) : NULL;
    if (value && wire_decode(value, type, row->value, &mem, &err) == 0)
        wire_print(out, type, value);
    buf_byte(out, '\n');
    arena_deinit(&mem);
}

/* Prints one line for each row that this peer wrote. RULE_OWN tables are skipped: they only describe its own past
 * state. */
static size_t print_own_rows(const struct gossip_ctx *core, const struct turn *t, struct buf *out)
{
    size_t n = 0;

    for (size_t i = 0; i < table_id_enum.values_n; i++) {
        enum table_id table = (enum table_id)table_id_enum.values[i].id;

        if (table_rule(table) == RULE_OWN)
            continue;
        const struct row *row = state_first(t->state, table, (struct bytes){0});
        for (; row; row = state_next(t->state, row, (struct bytes){0})) {
            if (ulid_equal(&row->origin, &core->self)) {
                print_row(out, row);
                n++;
            }
        }
    }
    return n;
}

static void export_own_rows(const struct gossip_ctx *core, struct turn *t,
                            const struct verdict_row *verdict)
{
    struct effect effect = {.kind = EFFECT_EXPORT};
    struct buf text = {0};
    size_t n = print_own_rows(core, t, &text);

    effect_log(t->out, LOG_WARN_,
               "this host was forgotten while it was away (" BYTES_FMT
               "): it exports the %zu rows that it wrote, and starts again empty",
               BYTES_ARG(verdict->reason), n);
    effect.export_text = buf_bytes(&text);
    if (n > 0)
        effects_add(t->out, &effect);
    buf_deinit(&text);
}

bool rejoin_check_verdict(struct gossip_ctx *core, struct turn *t, const struct row *row)
{
    struct verdict_row verdict;
    struct arena mem = {0};
    struct wire_error err;
    bool must_reset = row->table == TABLE_ID_VERDICT && row->value.len > 0 &&
                      bytes_equal(row->key, ulid_bytes(&core->self)) &&
                      row->version.minor > core->forgotten_stamp &&
                      verdict_row_decode(&verdict, row->value, &mem, &err) == 0 &&
                      verdict.forgotten && !verdict.withdrawn;

    if (must_reset) {
        core->forgotten_stamp = row->version.minor;
        export_own_rows(core, t, &verdict);
    }
    arena_deinit(&mem);
    return must_reset;
}

void rejoin_send_verdict(struct turn *t, const struct member *m, uint64_t route)
{
    const struct row *verdict = state_get(t->state, TABLE_ID_VERDICT, ulid_bytes(&m->id));
    struct bytes uri = m->row ? member_uri(m, ADDR_ROLE_BULK) : (struct bytes){0};
    struct buf payload = {0};

    if (!verdict || (uri.len == 0 && route == 0))
        return;
    rows_encode(&payload, &(struct rows){.records = &verdict->record, .records_n = 1});
    uint64_t previous_wait = effects_wait(t->out, state_row_token(t->state, verdict));
    if (uri.len > 0)
        post_send(t->post, t->out, uri, WIRE_ROWS, buf_bytes(&payload), /* correlation= */ 0);
    else /* `member_gossip` has the same fields as `rows` */
        post_reply(t->post, t->out, route, WIRE_MEMBER_GOSSIP, buf_bytes(&payload),
                   /* correlation= */ 0);
    effects_wait(t->out, previous_wait);
    buf_deinit(&payload);
}
