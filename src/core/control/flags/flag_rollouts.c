#include "core/control/flags/flag_rollouts.h"

#include "core/control/placement/coordinator.h"
#include "core/flags/flag_guard.h"
#include "core/flags/flag_pack.h"
#include "core/state/journal.h"
#include "core/wire/text.h"

#define VALUE_TEXT_MAX 40u /* bytes */
#define ROLLOUT_ID_LEN 26u

static int store_progress(struct turn *t, const struct flag_row *flag,
                          const struct flag_progress *progress)
{
    bool withdrawn = progress->phase == FLAG_PHASE_WITHDRAWN;
    struct arena mem = {0};
    struct buf value = {0};

    flag_progress_encode(&value, progress);
    int result = state_put(t->state, TABLE_ID_FLAG,
                           flag_rows_canary_key(flag->spec.name, &flag->round, &mem),
                           buf_bytes(&value), withdrawn ? FLAG_MAJOR_WITHDRAWN : progress->step,
                           /* expires_ms= */ 0);

    buf_deinit(&value);
    arena_deinit(&mem);
    return result;
}

int flag_rollouts_set_step(struct turn *t, const struct flag_row *flag, uint32_t step)
{
    bool covers_all_users =
        !flag_is_experiment(&flag->spec) && flag_step_ppm(&flag->spec, step) == FLAG_PPM;

    return store_progress(t, flag,
                          &(struct flag_progress){.phase = covers_all_users ? FLAG_PHASE_COMPLETE
                                                                            : FLAG_PHASE_RUNNING,
                                                  .step = step,
                                                  .since_ms = t->wall_us / KITH_MS});
}

/* Withdraws the canary if this arm (variant) performs worse than arm 0, the control. */
static enum flag_verdict withdraw_if_worse(struct turn *t, const struct flag_state *flag,
                                           const struct flag_tally *arms, uint32_t arm)
{
    struct bytes value = wire_text_clip(flag_arm_value(&flag->row.spec, arm)->text, VALUE_TEXT_MAX);
    struct buf why = {0};

    buf_printf(&why, "with " BYTES_FMT ", ", BYTES_ARG(value));
    enum flag_verdict verdict = flag_guard_compare(&arms[arm], &arms[0], &why);

    if (verdict == FLAG_VERDICT_WORSE)
        (void)store_progress(
            t, &flag->row,
            &(struct flag_progress){.phase = FLAG_PHASE_WITHDRAWN,
                                    .step = flag->progress.step,
                                    .since_ms = t->wall_us / KITH_MS,
                                    .why = wire_text_clip(buf_bytes(&why), FLAG_PROGRESS_WHY_MAX)});
    buf_deinit(&why);
    return verdict;
}

static void evaluate_canary(const struct context *c, struct turn *t, const struct flag_state *flag)
{
    const struct flag_rollout *canary = &flag->row.spec.rollout;
    struct flag_tally arms[FLAG_ARMS];
    bool all_arms_ok = true;

    flag_reports_sum(c, t, flag, arms);
    for (uint32_t i = 1; i < flag_arm_count(&flag->row.spec); i++) {
        enum flag_verdict verdict = withdraw_if_worse(t, flag, arms, i);

        if (verdict == FLAG_VERDICT_WORSE)
            return;
        all_arms_ok = all_arms_ok && verdict == FLAG_VERDICT_FINE;
    }
    if (all_arms_ok && flag->progress.step + 1 < canary->steps_n &&
        arms[1].requests >= canary->min_reports &&
        t->wall_us / KITH_MS - canary->min_step_ms >= flag->progress.since_ms)
        (void)flag_rollouts_set_step(t, &flag->row, flag->progress.step + 1);
}

/* Parses the rollout's id from the end of a canary's key. Returns false for other keys. */
static bool parse_rollout_id(struct bytes key, struct ulid *ret)
{
    return bytes_starts(key, bytes_str(FLAG_ROWS_CANARY)) && key.len > ROLLOUT_ID_LEN &&
           ulid_parse(ret, bytes_of(key.data + key.len - ROLLOUT_ID_LEN, ROLLOUT_ID_LEN)) == 0;
}

void flag_rollouts_tick(struct context *c, struct turn *t)
{
    struct bytes prefix = bytes_str(FLAG_ROWS_CANARY);

    for (const struct row *row = state_first(t->state, TABLE_ID_FLAG, prefix); row;
         row = state_next(t->state, row, prefix)) {
        struct arena mem = {0};
        struct flag_state flag;
        struct ulid rollout_id;

        if (row->version.major < FLAG_MAJOR_WITHDRAWN && parse_rollout_id(row->key, &rollout_id) &&
            coordinator_is_self(&c->catalog, &rollout_id) &&
            flag_rows_get(t->state, flag_rows_name(row->key), &flag, &mem) &&
            ulid_equal(&rollout_id, &flag.row.round) && flag.progress.phase == FLAG_PHASE_RUNNING)
            evaluate_canary(c, t, &flag);
        arena_deinit(&mem);
    }
}

static void journal_progress(struct turn *t, const struct flag_state *flag)
{
    const struct flag_progress *p = &flag->progress;
    uint32_t ppm = flag_step_ppm(&flag->row.spec, p->step);

    if (p->phase == FLAG_PHASE_WITHDRAWN)
        journal_add_once(t->journal, t->wall_us / KITH_MS, "flag-withdrawn", flag->row.spec.name,
                         BYTES_FMT, BYTES_ARG(p->why));
    else if (p->step > 0)
        journal_add_once(t->journal, t->wall_us / KITH_MS, "flag-promoted", flag->row.spec.name,
                         "%u.%02u %% of the users now get the new value", (unsigned)(ppm / 10000),
                         (unsigned)(ppm / 100 % 100));
}

void flag_rollouts_on_row(struct flag_reports *r, struct lookup_changes *l, struct context *c,
                          struct turn *t, const struct row *row)
{
    struct bytes name = flag_rows_name(row->key);
    struct arena mem = {0};
    struct flag_state flag;
    struct ulid rollout_id;
    bool exists = flag_rows_get(t->state, name, &flag, &mem);

    flag_rows_mark_changed(l, name);
    flag_reports_on_change(r, c, t, name, exists ? &flag : NULL);
    if (exists && parse_rollout_id(row->key, &rollout_id) &&
        ulid_equal(&rollout_id, &flag.row.round))
        journal_progress(t, &flag);
    arena_deinit(&mem);
}
