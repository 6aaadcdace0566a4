#ifndef KITH_CONTROL_MEMORY_PRESSURE_H
#define KITH_CONTROL_MEMORY_PRESSURE_H
/*
 * Decides the order in which the kernel kills this host's instances when it runs out of memory
 * (core/wire/oom_scores.h), and remembers who used the memory at that time. The daemon applies the order to running
 * instances too, so an upgrade or a new reservation needs no restart. A container's own oom_score_adj is left alone.
 */
#include "core/control/common/context.h"
#include "core/control/host/local_instance.h"

/* How long a kill is reported, unless the largest user is removed first. */
#define MEMORY_PRESSURE_REPORT_TIME (10 * KITH_MIN)

struct memory_pressure *memory_pressure_new(void);
void memory_pressure_free(struct memory_pressure *m);

uint16_t memory_pressure_first_score(const struct context *c, const struct local_instance *i);
/* Sends the daemon the order if it has changed. Call about once a second. */
void memory_pressure_tick(const struct local_instances *locals, struct context *c, struct turn *t);
void memory_pressure_on_event(const struct local_instances *locals, struct context *c,
                              struct turn *t, const struct event_pressure *e);
/* Records a kill for lack of memory on the host. `victim` is NULL if it is not known. */
void memory_pressure_on_kill(struct context *c, struct turn *t,
                             const struct local_instance *victim);

/* As top_users_print(), if memory is short or has just been. */
void memory_pressure_print_users(struct buf *out, const struct context *c);
/* Describes the last kill, while it is to be reported. */
void memory_pressure_print_kill(struct buf *out, const struct context *c, kith_time now_us);

#endif
