#include "core/control/endpoints/check_ttl.h"

#include "core/control/common/context.h"
#include "core/control/endpoints/checklist.h"
#include "core/control/endpoints/endpoint_set.h"
#include "core/state/journal.h"
#include "lib/base/mem.h"

#include <string.h>

struct check_ttl_entry {
    TREE_ENTRY(check_ttl_entry) by_id, by_time;
    kith_time at_us; /* KITH_NEVER if the entry is not in `times`. */
    struct ulid registration;
    uint32_t within_ms; /* The TTL or reap time from which at_us was computed. */
    bool critical;
    struct bytes id; /* Stored right after the struct. */
};

static inline int compare_ids(const struct check_ttl_entry *a, const struct check_ttl_entry *b)
{
    return bytes_compare(a->id, b->id);
}

static inline int compare_times(const struct check_ttl_entry *a, const struct check_ttl_entry *b)
{
    if (a->at_us != b->at_us)
        return a->at_us < b->at_us ? -1 : 1;
    return compare_ids(a, b);
}

TREE_FUNCTIONS(check_ttl_ids, check_ttl_entry, by_id, compare_ids)
TREE_FUNCTIONS(check_ttl_times, check_ttl_entry, by_time, compare_times)

/* ---- entries ---- */

static struct check_ttl_entry *find(const struct endpoint_set *ep, struct bytes id)
{
    struct check_ttl_entry key = {.id = id};

    return TREE_FIND(check_ttl_ids, (struct check_ttl_ids *)(uintptr_t)&ep->roll.ids, &key);
}

static void set_time(struct endpoint_set *ep, struct context *c, struct check_ttl_entry *e,
                     kith_time at_us)
{
    if (e->at_us != KITH_NEVER)
        TREE_REMOVE(check_ttl_times, &ep->roll.times, e);
    e->at_us = at_us;
    if (at_us == KITH_NEVER)
        return;
    TREE_INSERT(check_ttl_times, &ep->roll.times, e);
    c->deadline_us = kith_time_min(c->deadline_us, at_us);
}

static void drop(struct endpoint_set *ep, struct context *c, struct check_ttl_entry *e)
{
    set_time(ep, c, e, KITH_NEVER);
    TREE_REMOVE(check_ttl_ids, &ep->roll.ids, e);
    mem_free(e);
}

static struct check_ttl_entry *add(struct endpoint_set *ep, const struct ulid *registration,
                                   struct bytes id)
{
    struct check_ttl_entry *e = mem_alloc(sizeof(*e) + id.len);

    memcpy(e + 1, id.data, id.len);
    e->id = bytes_of(e + 1, id.len);
    e->registration = *registration;
    e->at_us = KITH_NEVER;
    TREE_INSERT(check_ttl_ids, &ep->roll.ids, e);
    return e;
}

void check_ttl_deinit(struct check_ttl *r)
{
    struct check_ttl_entry *e, *next;

    TREE_FOREACH_SAFE(e, check_ttl_ids, &r->ids, next)
    {
        TREE_REMOVE(check_ttl_ids, &r->ids, e);
        mem_free(e);
    }
    *r = (struct check_ttl){0};
}

/* ---- tracking registrations ---- */

/* Whether a client reports the check's result or this host runs the check. */
static bool is_watched(const struct endpoint_check *check)
{
    return check->ttl_ms || check->plan;
}

static bool has(const struct registration_row *row, struct bytes id)
{
    for (uint32_t i = 0; row && i < row->checks_n; i++) {
        if (bytes_equal(row->checks[i].id, id) && is_watched(&row->checks[i]))
            return true;
    }
    return false;
}

static void begin(struct endpoint_set *ep, struct context *c, const struct turn *t,
                  struct check_ttl_entry *e, const struct endpoint_check *check)
{
    e->critical = check->health == ENDPOINT_HEALTH_CRITICAL;
    e->within_ms = e->critical ? check->reap_ms : check->ttl_ms;
    set_time(ep, c, e, e->within_ms ? t->now_us + e->within_ms * KITH_MS : KITH_NEVER);
}

static void take_one(struct endpoint_set *ep, struct context *c, const struct turn *t,
                     const struct ulid *registration, const struct endpoint_check *check)
{
    bool critical = check->health == ENDPOINT_HEALTH_CRITICAL;
    struct check_ttl_entry *e = find(ep, check->id);

    if (!e)
        begin(ep, c, t, add(ep, registration, check->id), check);
    else if (e->critical != critical || e->within_ms != (critical ? check->reap_ms : check->ttl_ms))
        begin(ep, c, t, e, check);
}

void check_ttl_take(struct endpoint_set *ep, struct context *c, const struct turn *t,
                    const struct ulid *registration, const struct registration_row *was,
                    const struct registration_row *is)
{
    for (uint32_t i = 0; was && i < was->checks_n; i++) {
        struct check_ttl_entry *e = has(is, was->checks[i].id) ? NULL : find(ep, was->checks[i].id);

        if (e && ulid_equal(&e->registration, registration))
            drop(ep, c, e);
    }
    for (uint32_t i = 0; is && i < is->checks_n; i++) {
        if (is_watched(&is->checks[i]))
            take_one(ep, c, t, registration, &is->checks[i]);
    }
}

void check_ttl_renew(struct endpoint_set *ep, struct context *c, const struct turn *t,
                     const struct endpoint_check *check)
{
    struct check_ttl_entry *e = find(ep, check->id);

    if (e && check->ttl_ms && check->health != ENDPOINT_HEALTH_CRITICAL)
        begin(ep, c, t, e, check);
}

const struct ulid *check_ttl_find(const struct endpoint_set *ep, struct bytes id)
{
    const struct check_ttl_entry *e = find(ep, id);

    return e ? &e->registration : NULL;
}

/* ---- expiry ---- */

/* The registration that holds a host's checks has no name. */
static struct bytes called(const struct registration_row *row)
{
    return row->name.len ? row->name : bytes_str("the host");
}

static void end(struct endpoint_set *ep, struct context *c, struct turn *t,
                const struct check_ttl_entry *e, const struct registration_row *row)
{
    struct ulid id = e->registration;

    journal_add(t->journal, t->wall_us / KITH_MS, "registration-lapsed", row->service,
                BYTES_FMT " was critical for %u ms by " BYTES_FMT, BYTES_ARG(called(row)),
                e->within_ms, BYTES_ARG(e->id));
    (void)registrations_end(ep, c, t, &id);
}

static void call_critical(struct endpoint_set *ep, struct context *c, struct turn *t,
                          const struct check_ttl_entry *e, const struct registration *r,
                          struct registration_row *row, struct arena *mem)
{
    struct checklist list = checklist_of(row, mem);
    struct endpoint_check *check = checklist_find(&list, e->id);

    if (!check)
        return;
    journal_add(t->journal, t->wall_us / KITH_MS, "registration-lapsed", row->service,
                BYTES_FMT " was not renewed within %u ms by " BYTES_FMT, BYTES_ARG(called(row)),
                e->within_ms, BYTES_ARG(e->id));
    check->health = ENDPOINT_HEALTH_CRITICAL;
    check->output = bytes_str("TTL expired");
    checklist_put(row, &list, mem);
    (void)registrations_rewrite(ep, c, t, r, row);
}

/* Rearms the timer first, so that a failed write (the clock is ahead) is retried after the same timeout. */
static void lapse(struct endpoint_set *ep, struct context *c, struct turn *t,
                  struct check_ttl_entry *e)
{
    const struct registration *r = registrations_find(ep, c, &e->registration);
    struct arena mem = {0};

    set_time(ep, c, e, t->now_us + e->within_ms * KITH_MS);
    if (r) {
        struct registration_row row = *registration_says(r, &mem);

        if (e->critical)
            end(ep, c, t, e, &row);
        else
            call_critical(ep, c, t, e, r, &row, &mem);
    }
    arena_deinit(&mem);
}

kith_time check_ttl_settle(struct endpoint_set *ep, struct context *c, struct turn *t)
{
    struct check_ttl_entry *e;

    while ((e = TREE_FIRST(check_ttl_times, &ep->roll.times)) != NULL && e->at_us <= t->now_us)
        lapse(ep, c, t, e);
    return e ? e->at_us : KITH_NEVER;
}
