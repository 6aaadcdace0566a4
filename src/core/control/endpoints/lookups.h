#ifndef KITH_CONTROL_LOOKUPS_H
#define KITH_CONTROL_LOOKUPS_H
/*
 * Publishes what the applications of this host read: for each name whose service changed, its healthy endpoints in one
 * EFFECT_LOOKUP, the nearest first. The writer decides whether a row really differs from the published one.
 *
 * An endpoint is one port of a healthy instance on a live host, as `kith endpoints` lists them. An instance without
 * ports is listed once, by its address. Unhealthy instances on live hosts are reported separately. The hosts are
 * reported too.
 *
 * A step handles at most LOOKUPS_BATCH services and as many hosts, so that a large registry does not stall the daemon;
 * the rest is due immediately. The first change after a pause is published immediately. Further changes are delayed by
 * at most LOOKUPS_GATHER, and a service is published once in that time. When more than a batch changes together, as
 * when a host joins and rows arrive in any order, LOOKUPS_FLOOD applies instead. Publishing does not wait for the
 * store: a lookup reads this host's own memory.
 */
#include "core/control/catalog/lookup_changes.h"
#include "core/state/turn.h"
#include "lib/base/time.h"

#define LOOKUPS_BATCH  512u
#define LOOKUPS_GATHER (20 * KITH_MS) /* whoever waits for a change is to hear of it within 50 */
#define LOOKUPS_FLOOD  KITH_SEC       /* instead, after more than a batch at once */
#define LOOKUPS_RETRY  (1 * KITH_SEC) /* after the host could not write: all is told again */
#define LOOKUPS_SPACE  "default"      /* the one namespace until there are more */

struct context;
struct endpoint_set;

struct lookups {                   /* a zeroed one is valid and off */
    struct lookup_changes changes; /* what is to be told */
    bool promised;                 /* somebody waits for what has changed */
    uint64_t number;   /* of the last effect with which all was told that had been promised */
    bool anew;         /* the next effect is the first of all */
    bool whole;        /* all has been told once */
    bool ingress;      /* this host listens for requests from outside */
    bool mesh_used;    /* see host/mesh_use.h */
    kith_time mesh_us; /* when it was last */
    bool mesh_open;    /* everybody may still call some service: see lookups_mesh.c */
    bool flood;        /* and then there was more to tell than a batch */
    kith_time after_us;
};

void lookups_deinit(struct lookups *l);

/* With which number of effect_lookup the readers of this host have what this request changes. It is told at the end of
 * this step then, whenever the last change was. 0: the request's sender does not read here. */
uint64_t lookups_promise(struct lookups *l, const struct incoming *in);

/* Everything is to be told, beginning now (at start), or some time after it could not be written. */
void lookups_begin(struct endpoint_set *ep, struct context *c, const struct turn *t,
                   kith_time at_us);
/* What is told of this cluster's service of a name; false: there is none. Lists in mem. */
bool lookups_find(const struct endpoint_set *ep, const struct context *c, struct bytes name,
                  struct lookup_service *ret, struct arena *mem);
/* Tells a batch. */
void lookups_tell(struct endpoint_set *ep, struct context *c, struct turn *t);
kith_time lookups_deadline(const struct lookups *l); /* 0: there is more to tell */

#endif
