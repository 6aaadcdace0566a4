#ifndef KITH_CONTROL_SERVICE_STATUS_H
#define KITH_CONTROL_SERVICE_STATUS_H
/*
 * The status of services, derived from the catalog: which are healthy, running or dependable, and which need which.
 * Instances on a host that is dead, has left or is unknown count as gone. The queries are pure: every host with the
 * same rows gets the same results, except for service_ready(), which depends on elapsed time.
 */
#include "core/control/catalog/catalog.h"

/* When some, but not all, instances of a needed service are healthy, that has to last this long until
 * it is taken as what there is: so that users do not start, and restart, once for each of them. */
#define SERVICE_SETTLE (3 * KITH_SEC)

/* Alive, or this peer itself. */
bool node_lives(const struct catalog *c, const struct ulid *node);
/* Its daemon is away for a while, and the host answers: what is there is still to be used. */
bool node_restarts(const struct catalog *c, const struct ulid *node);
struct bytes node_name(const struct catalog *c, const struct ulid *node); /* "?" when unknown */
/* The same for a sentence: "a host that was forgotten" when unknown. */
struct bytes node_called(const struct catalog *c, const struct ulid *node);

/* It has a process, and its host lives. */
bool instance_runs(const struct catalog *c, const struct instance *i);
/* It is healthy and to be used: its host lives, or only its daemon is away (that one's member row or the instance's
 * placement says so), and it is not about to end for another one of its slot. */
bool instance_healthy(const struct catalog *c, const struct instance *i);
/* It was healthy when its host was lost a moment ago, and is asked now whether it still answers. */
bool instance_may_answer(const struct catalog *c, const struct instance *i);
/* A placement speaks of it: it is meant to be there. */
bool instance_placed(const struct catalog *c, const struct instance *i);
/* When its process started, by its host's wall clock. It decodes the instance's row. */
int64_t instance_started_ms(const struct instance *i);

/* It ended by itself, and the specification starts it no more: nothing else has been asked for since. Its slot is
 * filled. */
bool instance_done(const struct instance *i);
/* How many such ones it has; `well`: that ended with status 0. */
uint32_t service_finished(const struct service *s, bool well);
/* Some run of this version of a job has ended well. */
bool service_succeeded(const struct service *s);

/* The named instance answered when its host's daemon had gone, and that has not come back since. */
bool placement_answers(const struct catalog *c, const struct placement *p);

/* Healthy, and the one that its slot is served by: what others are told to use. That is the placed one, or while that
 * is not healthy, or where nothing checks it not up for min_up, the first of the others. So its users change over
 * once. */
bool instance_serves(const struct catalog *c, const struct instance *i);

/* Of a slot's instances that run on live hosts and are not ending the one that stays when several do: what is given up
 * comes last, healthy goes before not, then whose process began first. NULL: none. */
const struct instance *slot_first(const struct catalog *c, const struct service *s,
                                  const struct slot *slot);

/* It can be looked up: known here with its specification, not removed, not an alias. Whether it is stopped or not. */
bool service_kept(const struct catalog *c, const struct service *s);
/* It is to run: kept, and not stopped. */
bool service_active(const struct catalog *c, const struct service *s);
/* `user` needs `s`, and its author may run `s`: only then does a stop of `s` wait for it. */
bool service_holds(const struct catalog *c, const struct service *user, const struct service *s);
/* Whether a slot of it has this host. */
bool service_is_placed_on(const struct service *s, const struct ulid *node);
bool service_every_host(const struct service *s);
/* Instances wanted by its count; 0 when it is not to run. */
uint32_t service_wanted(const struct catalog *c, const struct service *s);
bool service_wants_slot(const struct catalog *c, const struct service *s, const struct slot *slot);
uint32_t service_healthy(const struct catalog *c, const struct service *s);
uint32_t service_serving(const struct catalog *c, const struct service *s);
uint32_t service_running(const struct catalog *c, const struct service *s);

/* What needs it can rely on it: all serve or have done their work, or some do and that has lasted. When time alone will
 * make it so, *ret_at_us (may be NULL) is lowered to then. */
bool service_ready(const struct catalog *c, const struct service *s, kith_time now_us,
                   kith_time *ret_at_us);

/* It has to serve for those that need it: it is no work that is done once, and does not sleep until it is called. */
bool service_can_be_lost(const struct catalog *c, const struct service *s);

/* `from` needs `to`, and that edge is not held out. */
bool service_needs(const struct catalog *c, const struct service *from, const struct service *to);

/* The version that was applied last, which its row says: the one that is to run, unless that is bad. */
struct ulid service_applied(const struct service *s);

/* What it is for is there when it has ended, not while it runs: a migration, say. */
bool service_works(const struct catalog *c, const struct service *s);

#endif
