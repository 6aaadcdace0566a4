#ifndef KITH_CONTROL_ALERTS_H
#define KITH_CONTROL_ALERTS_H
/*
 * Alert evaluation. Every ALERTS_STEP, each host evaluates the rules (rules.h) against its own metrics and the cluster
 * state that it coordinates (facts.h), and writes new and resolved alerts as rows (alert_rows.h). receivers.h sends the
 * notifications.
 *
 * A host without a majority does not resolve an alert about a service or volume that began before it lost the
 * majority, because the other side of a partition may still have the problem.
 *
 * At most ALERTS_MAX are kept. When many fire together, each host writes its share of the free places, the most severe
 * first, and counts the rest. If the limit is exceeded after a partition heals, the writers withdraw the excess.
 */
#include "core/control/alerts/evaluator.h"
#include "core/control/alerts/facts.h"
#include "core/control/alerts/receivers.h"
#include "core/control/alerts/rules.h"

#define ALERTS_MAX   1000u
#define ALERTS_STEP  (5 * KITH_SEC)
#define ALERTS_FIRST (10 * KITH_SEC)      /* after a start, when members and figures are known */
#define ALERTS_OVER  (24 * KITH_HOUR)     /* one that is over is shown so long, */
#define ALERTS_SHORT (5 * KITH_MIN)       /* or so long when there are many */
#define ALERTS_MANY  (ALERTS_MAX * 3 / 4) /* these are many */

struct alerts { /* a zeroed one is valid and empty */
    struct evaluator judge;
    struct facts facts;
    struct rule_set rules;
    bool rules_known;
    struct receivers receivers;
    uint32_t more; /* told of them last */
    kith_time next_us;
    kith_time steady_us; /* since when this host has evaluated without a pause */
    int64_t minority_ms; /* wall clock: since when it has seen no majority; 0: it sees one */
};

void alerts_deinit(struct alerts *a);

/* A row of the table changed. */
void alerts_row(struct alerts *a, struct turn *t, const struct row *row);
/* To be called about once a second: looks at everything when it is time. Nobody is woken for that. */
void alerts_look(struct alerts *a, struct context *c, struct turn *t);

#endif
