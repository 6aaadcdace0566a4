#ifndef KITH_CONTROL_RUNS_H
#define KITH_CONTROL_RUNS_H
/*
 * The runs of jobs. A job is a service with one slot that is empty between runs. Its coordinator (place.h) gives the
 * slot a host when a time has come; the id of the instance follows from the service and the time, so that two
 * coordinators mean the same run. The host starts it once it was granted the run (catalog/claims.h), and another host
 * gets it as long as that has not happened. When it has ended the slot is withdrawn.
 *
 *   its time has come, nothing of it runs   placed, on the host that an instance would get
 *   something of it runs                    no other one begins: times that come meanwhile are passed over, or are one
 *                                           run after its end, as `overlap` says
 *   no host has room                        it waits in its turn (waiting.h)
 *   its time was over RUNS_LATE ago         as `missed` says
 *   the host that was granted it is lost    it may run on there: the slot is free after RUNS_LOST, and the run is not
 *                                           repeated
 *
 * Times are those of the wall clock, which may be set: it is looked at every RUNS_LOOK.
 */
#include "control/placement/vacancy.h"

#define RUNS_LATE  (60 * KITH_SEC)
#define RUNS_AVOID (10 * KITH_SEC) /* a host that did not start one */
#define RUNS_LOST  VACANCY_BACK
#define RUNS_LOOK  (30 * KITH_SEC)

struct context;

/* For a job that is to run, at its coordinator. place->runs_us is lowered to when to come again. */
void runs_settle(struct place *place, struct context *c, struct turn *t, struct service *s);

/* Begins a run now, at whichever peer, of a job that is to run. NULL: it is placed; else why not, for people. */
const char *runs_start(struct place *place, struct context *c, struct turn *t, struct service *s,
                       struct ulid *ret);

/* When it is due next, as this peer knows; 0: it has no times, or its zone is not known here. */
int64_t runs_next_ms(struct context *c, struct turn *t, const struct service *s);

/* A run is due, and waits for a host that is not there and has the job's data: *ret. */
bool runs_wait_for_data(const struct catalog *c, const struct service *s, struct ulid *ret);

#endif
