#include "control/audit/audit.h"
#include "control/control_internal.h"

/* More than there are; checked below. */
#define COUNTERS_MAX 29

static void count(struct info *info, struct counter *counters, const char *name, int64_t value)
{
    counters[info->counters_n++] = (struct counter){.name = bytes_str(name), .value = value};
}

static int64_t instances_here(const struct control *c)
{
    struct local *i;
    int64_t n = 0;

    TREE_FOREACH_FROM(i, local_tree, locals_first(&c->locals))
    n += i->phase != PHASE_IDLE;
    return n;
}

void control_counters(const struct control *c, struct info *ret, struct arena *mem)
{
    struct counter *all = arena_array(mem, ret->counters_n + COUNTERS_MAX, sizeof(*all));

    for (uint32_t k = 0; k < ret->counters_n; k++)
        all[k] = ret->counters[k];
    ret->counters = all;
    count(ret, all, "services", c->context.catalog.known);
    count(ret, all, "instances_here", instances_here(c));
    count(ret, all, "needs_held_out", (int64_t)graph_held_count(c->context.catalog.graph));
    count(ret, all, "logs_under_way", c->reads.count);
    count(ret, all, "registrations_here", c->endpoints.registrations.here);
    count(ret, all, "audit.waiting_bytes", (int64_t)c->context.audit->unfiled.len);
    count(ret, all, "keys.decisions", (int64_t)c->store.keeper.decisions);
    count(ret, all, "keys.refusals", (int64_t)c->store.keeper.refusals);
    count(ret, all, "keys.adoptions", (int64_t)c->store.keeper.adoptions);
    struct quorum votes = quorum_of(&c->context.catalog);

    count(ret, all, "keys.voters", votes.known);
    count(ret, all, "keys.voters_there", votes.waits ? 0 : votes.alive);
    if (c->https.used) {
        count(ret, all, "https.certificates", c->https.totals.valid);
        count(ret, all, "https.failing", c->https.totals.failing);
        count(ret, all, "https.first_expiry_seconds", c->https.totals.first_expiry_ms / 1000);
    }
#define CONTROL_COUNT_SHOWN(field, name) count(ret, all, name, (int64_t)c->context.counts.field);
    CONTROL_COUNTS(CONTROL_COUNT_SHOWN)
#undef CONTROL_COUNT_SHOWN
#define CONTROL_COUNT_ONE(field, name) +1
    _Static_assert(14 + (0 CONTROL_COUNTS(CONTROL_COUNT_ONE)) <= COUNTERS_MAX, "room for all");
#undef CONTROL_COUNT_ONE
}
