#include "core/control/flags/flag_reports.h"

#include "core/control/catalog/service_status.h"
#include "core/flags/flag_pack.h"
#include "lib/base/mem.h"

#include <string.h>

/* The counts of one step of a canary rollout, for each arm (variant). */
struct flag_counts {
    struct flag_counts *next;
    char name[FLAG_SPEC_NAME_MAX + 1];
    struct ulid rollout_id;
    uint32_t step, arms_n;
    struct flag_tally arms[FLAG_ARMS];
    bool dirty;
    kith_time next_write_us, next_decay_us;
};

static void remove_counts(struct flag_counts **at)
{
    struct flag_counts *counts = *at;

    *at = counts->next;
    mem_free(counts);
}

void flag_reports_deinit(struct flag_reports *r)
{
    while (r->first)
        remove_counts(&r->first);
}

/* Returns the link that points to the flag's entry, or the end of the list. */
static struct flag_counts **find_counts(struct flag_reports *r, struct bytes name)
{
    struct flag_counts **at = &r->first;

    while (*at && !bytes_equal_str(name, (*at)->name))
        at = &(*at)->next;
    return at;
}

/* ---- rows ---- */

static struct bytes key_of(const struct ulid *node, struct bytes name, struct arena *mem)
{
    uint8_t *key = arena_alloc(mem, sizeof(node->b) + name.len);

    memcpy(key, node->b, sizeof(node->b));
    memcpy(key + sizeof(node->b), name.data, name.len);
    return bytes_of(key, sizeof(node->b) + name.len);
}

static bool is_current_step(const struct ulid *rollout_id, uint32_t step,
                            const struct flag_state *flag)
{
    return flag && ulid_equal(rollout_id, &flag->row.round) && step == flag->progress.step;
}

static bool read_row(const struct turn *t, struct bytes key, struct flag_tally_row *ret,
                     struct arena *mem)
{
    struct wire_error err;
    struct row row;

    return state_get_into(t->state, TABLE_ID_FLAG_TALLY, key, &row) &&
           flag_tally_row_decode(ret, row.value, mem, &err) == 0;
}

static void add_host_counts(const struct turn *t, const struct ulid *node,
                            const struct flag_state *flag, struct flag_tally arms[FLAG_ARMS])
{
    struct arena mem = {0};
    struct flag_tally_row row;

    if (read_row(t, key_of(node, flag->row.spec.name, &mem), &row, &mem) &&
        is_current_step(&row.round, row.step, flag)) {
        for (uint32_t i = 0; i < row.arms_n; i++)
            flag_tally_add(&arms[i], &row.arms[i]);
    }
    arena_deinit(&mem);
}

void flag_reports_sum(const struct context *c, const struct turn *t, const struct flag_state *flag,
                      struct flag_tally ret[FLAG_ARMS])
{
    const struct members *all = c->catalog.members;

    memset(ret, 0, FLAG_ARMS * sizeof(*ret));
    for (const struct member *m = members_first(all); m; m = members_next(all, m))
        add_host_counts(t, &m->id, flag, ret);
}

static void write_row(struct flag_counts *counts, struct context *c, struct turn *t)
{
    struct flag_arm arms[FLAG_ARMS];
    struct flag_tally_row row = {
        .round = counts->rollout_id, .step = counts->step, .arms = arms, .arms_n = counts->arms_n};
    kith_time interval_us =
        (kith_time)members_alive_count(c->catalog.members) * FLAG_REPORTS_PER_HOST;
    struct arena mem = {0};
    struct buf value = {0};

    for (uint32_t i = 0; i < counts->arms_n; i++)
        arms[i] = flag_tally_to_arm(&counts->arms[i]);
    flag_tally_row_encode(&value, &row);
    counts->dirty =
        state_put(t->state, TABLE_ID_FLAG_TALLY, key_of(&c->self, bytes_str(counts->name), &mem),
                  buf_bytes(&value), /* major= */ 0, /* expires_ms= */ 0) != 0;
    counts->next_write_us = t->now_us + (interval_us > FLAG_REPORTS_INTERVAL ? interval_us : 0);
    buf_deinit(&value);
    arena_deinit(&mem);
}

/* ---- counting ---- */

/* Resumes from this host's row if the daemon was restarted during this step. */
static struct flag_counts *create_counts(const struct context *c, const struct turn *t,
                                         const struct flag_state *flag)
{
    struct flag_counts *counts = mem_alloc(sizeof(*counts));

    memcpy(counts->name, flag->row.spec.name.data, flag->row.spec.name.len);
    counts->rollout_id = flag->row.round;
    counts->step = flag->progress.step;
    counts->arms_n = flag_arm_count(&flag->row.spec);
    counts->next_decay_us = t->now_us + FLAG_REPORTS_HALF_LIFE;
    add_host_counts(t, &c->self, flag, counts->arms);
    return counts;
}

uint32_t flag_reports_record(struct flag_reports *r, const struct context *c, const struct turn *t,
                             const struct flag_state *flag, const struct report_flag *request)
{
    if (flag->progress.phase != FLAG_PHASE_RUNNING)
        return 0;
    struct arena mem = {0};
    struct flag_words packed =
        flag_pack(&flag->row.spec, &flag->progress, node_name(&c->catalog, &c->self), &mem);
    struct flag_counts **at = find_counts(r, flag->row.spec.name);
    uint32_t counted = 0;

    if (!*at)
        *at = create_counts(c, t, flag);
    for (uint32_t i = 0; i < request->reports_n; i++) {
        const struct flag_report *report = &request->reports[i];
        struct flag_context eval_context = {(const char *)report->user.data,
                                            (const char *)report->service.data, report->user.len,
                                            report->service.len, t->wall_us / KITH_MS};
        struct flag_choice choice;

        if (flag_choose(packed, &eval_context, &choice) && choice.reason == FLAG_REASON_SPLIT) {
            flag_tally_count(&(*at)->arms[choice.number], report);
            (*at)->dirty = true;
            counted++;
        }
    }
    arena_deinit(&mem);
    return counted;
}

/* Halves all arms or none, so that they cover the same period. */
static void decay_counts(struct flag_counts *counts, kith_time now_us)
{
    counts->next_decay_us = now_us + FLAG_REPORTS_HALF_LIFE;
    for (uint32_t i = 0; i < counts->arms_n; i++) {
        if (counts->arms[i].requests < FLAG_REPORTS_DECAY_MIN)
            return;
    }
    for (uint32_t i = 0; i < counts->arms_n; i++)
        flag_tally_decay(&counts->arms[i]);
}

void flag_reports_flush(struct flag_reports *r, struct context *c, struct turn *t)
{
    for (struct flag_counts *counts = r->first; counts; counts = counts->next) {
        if (!counts->dirty || t->now_us < counts->next_write_us)
            continue;
        if (t->now_us >= counts->next_decay_us)
            decay_counts(counts, t->now_us);
        write_row(counts, c, t);
    }
}

void flag_reports_on_change(struct flag_reports *r, struct context *c, struct turn *t,
                            struct bytes name, const struct flag_state *flag)
{
    struct flag_counts **at = find_counts(r, name);
    struct arena mem = {0};
    struct bytes key = key_of(&c->self, name, &mem);
    struct flag_tally_row row;

    if (*at && !is_current_step(&(*at)->rollout_id, (*at)->step, flag))
        remove_counts(at);
    if (read_row(t, key, &row, &mem) && !is_current_step(&row.round, row.step, flag))
        (void)state_delete(t->state, TABLE_ID_FLAG_TALLY, key, /* major= */ 0);
    arena_deinit(&mem);
}
