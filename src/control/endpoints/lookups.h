#ifndef KITH_CONTROL_LOOKUPS_H
#define KITH_CONTROL_LOOKUPS_H
/*
 * What the applications of this host read: for each name whose service changed, its healthy endpoints in
 * one EFFECT_LOOKUP, the nearest first. Out of what has changed it makes what has to be told; whether a row
 * really differs from the one that is shown, the writer decides.
 *
 * An endpoint is one port of an instance that is healthy on a host that lives, as `kith endpoints` lists
 * them; an instance without ports is listed once, by its address. What runs on such a host and is not healthy
 * is told apart from these. Members are reported as well, for those who show them.
 *
 * At most LOOKUPS_BATCH services and as many members a step, so that a large registry does not stop the peer; the rest
 * is due at once. Where changes follow on one another, each is told LOOKUPS_GATHER later at most, and a service that
 * changes often is reported once in that time; the first change after a pause is told at once. When more than a batch
 * changed at once, LOOKUPS_FLOOD takes the place of that time: a peer joins, and a service's rows come in any order. It
 * is not held back until the store has it: a lookup is a reading of this peer's own memory.
 */
#include "base/time.h"
#include "control/catalog/lookup_changes.h"
#include "state/turn.h"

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
    bool mesh_open;    /* everybody may still call some service: see allowing.h */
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
