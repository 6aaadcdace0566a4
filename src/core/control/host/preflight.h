#ifndef KITH_CONTROL_PREFLIGHT_H
#define KITH_CONTROL_PREFLIGHT_H
/*
 * Asks this host whether it could start a service, which also fetches its image (workload/runner/probe.h). That comes
 * before a healthy instance is stopped for one that could not start otherwise: at a move with data, and at an update
 * that cannot run both versions side by side.
 */
#include "core/control/host/local.h"

#define PREFLIGHT_RETRY (10 * KITH_SEC)
/* Begins the reason of the old instance. The id tells readers whether it is about the present version. */
#define PREFLIGHT_FAILED_FORMAT "keeps running, because the new version could not start (%s): "

struct context;

/* Returns the number that EVENT_DATA_MOVED answers with. Without a specification nothing is checked, and the answer
 * only says that all rows known now are on disk. */
uint64_t preflight_ask(struct context *c, struct turn *t, const struct service_spec *spec);

/* Whether the running instance may be stopped for this version. If not, it says why, and `at_us` is lowered. */
bool preflight_allows(struct context *c, struct turn *t, struct local *i, const struct service *s,
                      kith_time *at_us);
void preflight_answered(struct locals *locals, struct context *c, struct turn *t,
                        const struct event_data_moved *e);

#endif
