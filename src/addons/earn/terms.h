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

/* In the order of their names, which decides ties. */
enum protocol { PROTOCOL_GOLEM, PROTOCOL_GRASS, PROTOCOL_STORJ, PROTOCOL_STREAMR, PROTOCOLS };

#define ACCOUNTS_MAX 64
#define UNITS_MOST   1000
#define POINTS_MOST  10000
#define NAME_SIZE    65
#define URL_SIZE     256
#define REMARK_SIZE  240

#define HOUR_S      INT64_C(3600)
#define DAY_S       (24 * HOUR_S)
#define MOMENT_MOST INT64_C(10000000000)

struct account {
    char name[NAME_SIZE];
    int64_t id; /* when it was added, in ms: another one for each */
    enum protocol protocol;
    char url[URL_SIZE];
    char rpc[URL_SIZE], contract[NAME_SIZE]; /* of Streamr */
    char host[NAME_SIZE];                    /* that polls it; empty: any */
    int64_t slot;                            /* of its pool's service; -1: it stands for all */
    int64_t every_s, deadline_s;
};

struct pool_terms {
    char service[NAME_SIZE]; /* empty: its nodes are only watched */
    int64_t step_millis;     /* a unit is so much of the processor limit; 0: it is an instance */
    int64_t least, most, size;
    int64_t vetting_s, restart_s; /* for which a new node, and one that restarts, earns nothing */
    worth low;                    /* less than this an hour is an alert */
};

struct terms {
    char currency[NAME_SIZE], rates[URL_SIZE];
    int64_t capacity; /* points; 0: as many as the pools have now */
    worth threshold;  /* an hour */
    int64_t gain_ppm, confidence_ppm;
    bool automatic;
    int64_t hold_s, measure_s, horizon_s, patience_s;
    struct pool_terms pools[PROTOCOLS];
    struct account accounts[ACCOUNTS_MAX]; /* by name */
    size_t accounts_n;
};

/* How a pool's service is found. */
struct pool_sight {
    bool there; /* it has a service, and that has units */
    bool whole; /* all of its instances are healthy */
    int64_t units;
    int64_t limit_millis; /* of processors, for each instance */
};

/* Its node is not meant to run now. */
static inline bool account_rests(const struct account *a, const struct pool_terms *t,
                                 const struct pool_sight *s)
{
    return s->there && (s->units == 0 || (!t->step_millis && a->slot >= s->units));
}

#endif
