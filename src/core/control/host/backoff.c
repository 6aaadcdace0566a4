#include "core/control/host/backoff.h"

#include <assert.h>

/* ---- restarts ---- */

static void drop_old_exits(struct restart_history *r, kith_time before_us)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < r->count; i++) {
        if (r->at_us[i] > before_us)
            r->at_us[kept++] = r->at_us[i];
    }
    r->count = kept;
}

static void record_exit(struct restart_history *r, kith_time now_us)
{
    if (r->count == RESTART_HISTORY_MAX) {
        for (uint32_t i = 1; i < RESTART_HISTORY_MAX; i++)
            r->at_us[i - 1] = r->at_us[i];
        r->count--;
    }
    assert(r->count < RESTART_HISTORY_MAX);
    r->at_us[r->count++] = now_us;
}

bool restart_on_exit(struct restart_history *r, const struct restart_policy *policy,
                     bool started_ok, kith_time now_us, kith_time *ret_wait_us)
{
    uint32_t max = policy->max < RESTART_HISTORY_MAX ? policy->max : RESTART_HISTORY_MAX;

    if (policy->window_ms)
        drop_old_exits(r, now_us - policy->window_ms * KITH_MS);
    if (max && r->count >= max)
        return false;
    if (started_ok || r->streak > r->count)
        r->streak = started_ok ? 0 : r->count;
    uint32_t n = policy->backoff_ms_n;
    uint32_t index = r->streak < n ? r->streak : n - 1;

    r->streak++;
    *ret_wait_us = n ? policy->backoff_ms[index] * KITH_MS : RESTART_DEFAULT_DELAY;
    record_exit(r, now_us);
    return true;
}

void restart_reset_history(struct restart_history *r)
{
    *r = (struct restart_history){0};
}

/* ---- flap damping ---- */

uint32_t flap_damping_checks(const struct flap_state *f)
{
    uint32_t checks = FLAP_DAMPING;

    for (uint32_t falls = FLAP_THRESHOLD; falls < f->falls && checks < FLAP_DAMPING_MAX; falls++)
        checks *= 2;
    return checks;
}

void flap_record_check(struct flap_state *f, bool was_healthy, bool healthy)
{
    if (!healthy) {
        *f = (struct flap_state){.falls = f->falls + was_healthy};
        return;
    }
    if (!was_healthy)
        f->damped = flap_is_flapping(f);
    else if (f->falls)
        f->healthy_checks++;
    if (f->healthy_checks >= flap_damping_checks(f))
        f->damped = false;
    if (f->healthy_checks >= FLAP_RESET_CHECKS)
        *f = (struct flap_state){0};
}
