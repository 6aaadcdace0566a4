#ifndef KITH_EARN_TERMS_H
#define KITH_EARN_TERMS_H
/*
 * The user's settings for earning; docs/add-ons/earn.md lists each with its default. Durations are whole seconds, and
 * points in time are seconds since 1970.
 *
 * An account is a node that is polled for its earnings. A service of the cluster may run the nodes of one protocol:
 * that is the protocol's pool. A pool has units, which are its instances or steps of its CPU limit. Each unit uses some
 * points of the capacity that all pools share.
 */
#include "addons/earn/money.h"

/* In alphabetical order, which breaks ties. */
enum protocol { PROTOCOL_GOLEM, PROTOCOL_GRASS, PROTOCOL_STORJ, PROTOCOL_STREAMR, PROTOCOLS };

#define ACCOUNTS_MAX        64
#define UNITS_MAX           1000
#define CAPACITY_POINTS_MAX 10000
#define NAME_SIZE           65
#define URL_SIZE            256
#define REMARK_SIZE         240

#define HOUR_S          INT64_C(3600)
#define DAY_S           (24 * HOUR_S)
#define TIMESTAMP_MAX_S INT64_C(10000000000)

struct account {
    char name[NAME_SIZE];
    int64_t id; /* Creation time in ms; unique. */
    enum protocol protocol;
    char url[URL_SIZE];
    char rpc[URL_SIZE], contract[NAME_SIZE]; /* Streamr only. */
    char host[NAME_SIZE];                    /* The host that polls it; empty for any. */
    int64_t slot; /* Its slot in the pool's service; -1 if it covers all slots. */
    int64_t every_s, deadline_s;
};

struct pool_terms {
    char service[NAME_SIZE]; /* If empty, the nodes are only monitored. */
    int64_t step_millis;     /* Millicores of CPU limit per unit; 0 if a unit is an instance. */
    /* The minimum and maximum number of units, and the points that one unit uses. */
    int64_t least, most, size;
    int64_t vetting_s, restart_s; /* How long a new or restarted node earns nothing. */
    worth low;                    /* Hourly earnings below this raise an alert. */
};

struct terms {
    char currency[NAME_SIZE], rates[URL_SIZE];
    int64_t capacity; /* In points; 0 for the pools' current total. */
    worth threshold;  /* A move must gain more than this per hour. */
    /* The minimum gain relative to current earnings, and the minimum confidence for an automatic move. */
    int64_t gain_ppm, confidence_ppm;
    bool automatic;
    /* How long a changed pool is left alone, the length of a measurement, the time over which one-time costs are
     * spread, and the timeout of one step of a move. */
    int64_t hold_s, measure_s, horizon_s, step_timeout_s;
    struct pool_terms pools[PROTOCOLS];
    struct account accounts[ACCOUNTS_MAX]; /* Sorted by name. */
    size_t accounts_n;
};

/* The observed state of a pool's service. */
struct earn_pool_status {
    bool exists;  /* The service exists, and has a count or limit to change. */
    bool healthy; /* all of its instances are healthy */
    int64_t units;
    int64_t limit_millis; /* CPU limit of each instance. */
};

/* Whether the account's node should not be running now. */
static inline bool account_is_idle(const struct account *a, const struct pool_terms *t,
                                   const struct earn_pool_status *s)
{
    return s->exists && (s->units == 0 || (!t->step_millis && a->slot >= s->units));
}

#endif
