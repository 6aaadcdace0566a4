#ifndef KITH_CONTROL_TELEMETRY_AGENT_H
#define KITH_CONTROL_TELEMETRY_AGENT_H
/*
 * This host's part in exporting telemetry. It passes the cluster's settings to the daemon with the secrets decrypted
 * (EFFECT_TELEMETRY), decides when metrics are pushed, and publishes the state of the exports (EVENT_TELEMETRY) in a
 * row that any host can show.
 *
 * The row is replicated to every host, so it is written when an export starts or stops failing, and only rarely to
 * update its counters. Without settings there is no effect and no row.
 */
#include "core/control/common/context.h"

#define TELEMETRY_STATE_INTERVAL (5 * KITH_SEC) /* min interval between row writes */
/* Min interval if only counters or error messages changed. */
#define TELEMETRY_COUNTS_INTERVAL (5 * KITH_MIN)

struct telemetry_agent { /* valid when zeroed */
    bool settings_stale; /* the settings or their secrets may have changed */
    bool enabled;
    uint64_t sent_hash; /* hash of the last effect */
    struct bytes kith_version;
    /* metrics push interval (0: disabled), and the next push */
    kith_time interval_us, next_push_us;
    struct telemetry_status status; /* the daemon's last report, in mem */
    struct arena mem;
    kith_time row_written_us; /* time of the last row write; 0 if none since the start */
    bool may_have_row;
};

void telemetry_agent_start(struct telemetry_agent *e, struct context *c, struct turn *t,
                           struct bytes version);
void telemetry_agent_deinit(struct telemetry_agent *e);

/* Call for every changed row. */
void telemetry_agent_on_row(struct telemetry_agent *e, const struct row *row);
/* Stores a copy of the status from EVENT_TELEMETRY. */
void telemetry_agent_on_status(struct telemetry_agent *e, const struct telemetry_status *status);
/* Call about once a second. Returns true if metrics should be pushed now. */
bool telemetry_agent_tick(struct telemetry_agent *e, struct context *c, struct turn *t);

/* Whether this host pushes the metrics of the whole cluster. It does unless a live host with a lower id reports a
 * working metrics export. This skips hosts that run an older version or cannot reach the receiver. */
bool telemetry_agent_is_cluster_reporter(const struct context *c, const struct turn *t);

/* A host's published status, decoded into `mem`; zeroed if there is none. */
struct telemetry_status telemetry_agent_read_status(const struct state *state,
                                                    const struct ulid *node, struct arena *mem);

#endif
