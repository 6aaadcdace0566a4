#ifndef KITH_DAEMON_OOM_RANKING_H
#define KITH_DAEMON_OOM_RANKING_H
/*
 * Keeps the OOM scores of running instances (core/wire/oom_scores.h) in line with their usage, and notices kills for
 * lack of memory on the host. The kernel knows nothing of reservations, and compares single processes: a leak in many
 * small workers would outlive every other service. If the host thrashes, a large evictable instance is killed here.
 *
 * Usage is measured at each poll while less than a quarter of the memory is available, and otherwise once a minute.
 */
#include "core/wire/effect.h"
#include "core/wire/event.h"

struct oom_ranking;

struct oom_ranking *oom_ranking_new(void);
void oom_ranking_free(struct oom_ranking *r);
void oom_ranking_set_instances(struct oom_ranking *r, const struct effect_rank_memory *e);
/* Fills in the fields about memory, in `mem`. Returns whether there is anything to report. */
bool oom_ranking_poll(struct oom_ranking *r, kith_time now_us, struct event_pressure *ret,
                      struct arena *mem);

#endif
