#ifndef KITH_CONTROL_EXPORTING_H
#define KITH_CONTROL_EXPORTING_H
/*
 * This host's part in exporting telemetry. It tells the daemon the cluster's settings, with the secrets opened
 * (EFFECT_TELEMETRY), decides when metrics are pushed, and publishes the state of the exports (EVENT_TELEMETRY) in a
 * row that any host can show.
 *
 * The row is replicated to every host, so it is written when an export starts or stops failing, and only rarely for its
 * counts. Without settings there is no effect and no row.
 */
#include "core/control/common/context.h"

#define EXPORTING_STATE_US  (5 * KITH_SEC) /* the least time between two rows */
#define EXPORTING_COUNTS_US (5 * KITH_MIN) /* the same if only counts or error texts have changed */

struct exporting { /* a zeroed one is valid */
    bool stale;    /* the settings or their secrets may have changed */
    bool on;
    uint64_t told_hash; /* of the last effect */
    struct bytes version;
    kith_time interval_us, push_us; /* of metrics; 0: they are not pushed */
    struct telemetry_status status; /* the daemon's last report, in mem */
    struct arena mem;
    kith_time written_us; /* 0: this daemon has written no row */
    bool published;       /* this host may have a row */
};

void exporting_start(struct exporting *e, struct context *c, struct turn *t, struct bytes version);
void exporting_deinit(struct exporting *e);

/* Any row that has changed. */
void exporting_row(struct exporting *e, const struct row *row);
/* EVENT_TELEMETRY. */
void exporting_take(struct exporting *e, const struct telemetry_status *status);
/* About once a second. True: metrics are to be pushed now. */
bool exporting_look(struct exporting *e, struct context *c, struct turn *t);

/* Whether this host pushes the metrics of the whole cluster. It does unless a live host with a lower id reports that
 * its export of metrics works, so a host that runs an older version or cannot reach the receiver is passed over. */
bool exporting_reports_cluster(const struct context *c, const struct turn *t);

/* The last row of a host, in mem; zeroed if there is none. */
struct telemetry_status exporting_stored(const struct state *state, const struct ulid *node,
                                         struct arena *mem);

#endif
