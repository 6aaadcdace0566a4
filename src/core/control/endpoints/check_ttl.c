#include "core/control/endpoints/check_ttl.h"

#include "core/control/common/context.h"
#include "core/control/endpoints/checklist.h"
#include "core/control/endpoints/endpoint_set.h"
#include "core/state/journal.h"
#include "lib/base/mem.h"

#include <string.h>

struct check_ttl_entry {
    TREE_ENTRY(check_ttl_entry) by_id, by_time;
    kith_time at_us; /* KITH_NEVER if the entry is not in `deadlines`. */
    struct ulid registration;
    uint32_t timeout_ms; /* The TTL or reap time from which at_us was computed. */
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

static struct check_ttl_entry *find_entry(const struct endpoint_set *ep, struct bytes id)
{
    struct check_ttl_entry key = {.id = id};

    return TREE_FIND(check_ttl_ids, (struct check_ttl_ids *)(uintptr_t)&ep->check_ttl.ids, &key);
}

static void set_deadline(struct endpoint_set *ep, struct context *c, struct check_ttl_entry *e,
                         kith_time at_us)
{
    if (e->at_us != KITH_NEVER)
        TREE_REMOVE(check_ttl_times, &ep->check_ttl.deadlines, e);
    e->at_us = at_us;
    if (at_us == KITH_NEVER)
        return;
    TREE_INSERT(check_ttl_times, &ep->check_ttl.deadlines, e);
    c->deadline_us = kith_time_min(c->deadline_us, at_us);
}

static void remove_entry(struct endpoint_set *ep, struct context *c, struct check_ttl_entry *e)
{
    set_deadline(ep, c, e, KITH_NEVER);
    TREE_REMOVE(check_ttl_ids, &ep->check_ttl.ids, e);
    mem_free(e);
}

static struct check_ttl_entry *add_entry(struct endpoint_set *ep, const struct ulid *registration,
                                         struct bytes id)
{
    struct check_ttl_entry *e = mem_alloc(sizeof(*e) + id.len);

    memcpy(e + 1, id.data, id.len);
    e->id = bytes_of(e + 1, id.len);
    e->registration = *registration;
    e->at_us = KITH_NEVER;
    TREE_INSERT(check_ttl_ids, &ep->check_ttl.ids, e);
    return e;
}

void check_ttl_deinit(struct check_ttl *ttl)
{
    struct check_ttl_entry *e, *next;

    TREE_FOREACH_SAFE(e, check_ttl_ids, &ttl->ids, next)
    {
        TREE_REMOVE(check_ttl_ids, &ttl->ids, e);
        mem_free(e);
    }
    *ttl = (struct check_ttl){0};
}

/* ---- tracking registrations ---- */

/* Whether a client reports the check's result or this host runs the check. */
static bool is_tracked(const struct endpoint_check *check)
{
    return check->ttl_ms || check->plan;
}

static bool has_tracked_check(const struct registration_row *row, struct bytes id)
{
    for (uint32_t i = 0; row && i < row->checks_n; i++) {
        if (bytes_equal(row->checks[i].id, id) && is_tracked(&row->checks[i]))
            return true;
    }
    return false;
}

static void start_timer(struct endpoint_set *ep, struct context *c, const struct turn *t,
                        struct check_ttl_entry *e, const struct endpoint_check *check)
{
    e->critical = check->health == ENDPOINT_HEALTH_CRITICAL;
    e->timeout_ms = e->critical ? check->deregister_after_ms : check->ttl_ms;
    set_deadline(ep, c, e, e->timeout_ms ? t->now_us + e->timeout_ms * KITH_MS : KITH_NEVER);
}

static void update_entry(struct endpoint_set *ep, struct context *c, const struct turn *t,
                         const struct ulid *registration, const struct endpoint_check *check)
{
    bool critical = check->health == ENDPOINT_HEALTH_CRITICAL;
    struct check_ttl_entry *e = find_entry(ep, check->id);

    if (!e)
        start_timer(ep, c, t, add_entry(ep, registration, check->id), check);
    else if (e->critical != critical ||
             e->timeout_ms != (critical ? check->deregister_after_ms : check->ttl_ms))
        start_timer(ep, c, t, e, check);
}

void check_ttl_update(struct endpoint_set *ep, struct context *c, const struct turn *t,
                      const struct ulid *registration, const struct registration_row *old_row,
                      const struct registration_row *new_row)
{
    for (uint32_t i = 0; old_row && i < old_row->checks_n; i++) {
        struct check_ttl_entry *e = has_tracked_check(new_row, old_row->checks[i].id)
                                        ? NULL
                                        : find_entry(ep, old_row->checks[i].id);

        if (e && ulid_equal(&e->registration, registration))
            remove_entry(ep, c, e);
    }
    for (uint32_t i = 0; new_row && i < new_row->checks_n; i++) {
        if (is_tracked(&new_row->checks[i]))
            update_entry(ep, c, t, registration, &new_row->checks[i]);
    }
}

void check_ttl_renew(struct endpoint_set *ep, struct context *c, const struct turn *t,
                     const struct endpoint_check *check)
{
    struct check_ttl_entry *e = find_entry(ep, check->id);

    if (e && check->ttl_ms && check->health != ENDPOINT_HEALTH_CRITICAL)
        start_timer(ep, c, t, e, check);
}

const struct ulid *check_ttl_find_owner(const struct endpoint_set *ep, struct bytes id)
{
    const struct check_ttl_entry *e = find_entry(ep, id);

    return e ? &e->registration : NULL;
}

/* ---- expiry ---- */

/* The registration that holds a host's checks has no name. */
static struct bytes display_name(const struct registration_row *row)
{
    return row->name.len ? row->name : bytes_str("the host");
}

static void reap_registration(struct endpoint_set *ep, struct context *c, struct turn *t,
                              const struct check_ttl_entry *e, const struct registration_row *row)
{
    struct ulid id = e->registration;

    journal_add(t->journal, t->wall_us / KITH_MS, "registration-lapsed", row->service,
                BYTES_FMT " was critical for %u ms by " BYTES_FMT, BYTES_ARG(display_name(row)),
                e->timeout_ms, BYTES_ARG(e->id));
    (void)registrations_delete(ep, c, t, &id);
}

static void mark_critical(struct endpoint_set *ep, struct context *c, struct turn *t,
                          const struct check_ttl_entry *e, const struct registration *r,
                          struct registration_row *row, struct arena *mem)
{
    struct checklist list = checklist_of(row, mem);
    struct endpoint_check *check = checklist_find(&list, e->id);

    if (!check)
        return;
    journal_add(t->journal, t->wall_us / KITH_MS, "registration-lapsed", row->service,
                BYTES_FMT " was not renewed within %u ms by " BYTES_FMT,
                BYTES_ARG(display_name(row)), e->timeout_ms, BYTES_ARG(e->id));
    check->health = ENDPOINT_HEALTH_CRITICAL;
    check->output = bytes_str("TTL expired");
    checklist_store(row, &list, mem);
    (void)registrations_rewrite(ep, c, t, r, row);
}

/* Rearms the timer first, so that a failed write (the clock is ahead) is retried after the same timeout. */
static void expire_entry(struct endpoint_set *ep, struct context *c, struct turn *t,
                         struct check_ttl_entry *e)
{
    const struct registration *r = registrations_find(ep, c, &e->registration);
    struct arena mem = {0};

    set_deadline(ep, c, e, t->now_us + e->timeout_ms * KITH_MS);
    if (r) {
        struct registration_row row = *registration_read(r, &mem);

        if (e->critical)
            reap_registration(ep, c, t, e, &row);
        else
            mark_critical(ep, c, t, e, r, &row, &mem);
    }
    arena_deinit(&mem);
}

kith_time check_ttl_reconcile(struct endpoint_set *ep, struct context *c, struct turn *t)
{
    struct check_ttl_entry *e;

    while ((e = TREE_FIRST(check_ttl_times, &ep->check_ttl.deadlines)) != NULL &&
           e->at_us <= t->now_us)
        expire_entry(ep, c, t, e);
    return e ? e->at_us : KITH_NEVER;
}
