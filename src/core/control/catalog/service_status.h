#ifndef KITH_CONTROL_SERVICE_STATUS_H
#define KITH_CONTROL_SERVICE_STATUS_H
/*
 * The status of services, derived from the catalog: which are healthy, running or dependable, and which need which.
 * Instances on a host that is dead, has left or is unknown count as gone. The queries are pure: every host with the
 * same rows gets the same results, except for service_is_ready(), which depends on elapsed time.
 */
#include "core/control/catalog/catalog.h"

/* If only some instances of a dependency are healthy, the set must be stable this long before the dependency counts
 * as ready. Otherwise its dependants would restart once for each new instance. */
#define SERVICE_STABLE_TIME (3 * KITH_SEC)

/* True for a live member and for this host. */
bool node_is_alive(const struct catalog *c, const struct ulid *node);
/* Returns whether the daemon announced a restart and its host still responds, so that its instances stay in use. */
bool node_is_restarting(const struct catalog *c, const struct ulid *node);
struct bytes node_name(const struct catalog *c, const struct ulid *node); /* "?" when unknown */
/* Like node_name(), for use in a sentence: "a host that was forgotten" when unknown. */
struct bytes node_display_name(const struct catalog *c, const struct ulid *node);

/* Returns whether the instance has a process and its host is alive. */
bool instance_is_running(const struct catalog *c, const struct instance *i);
/* Returns whether the instance is healthy and usable. Its host must be alive, or only the daemon is down, according
 * to the member row or the placement. It must not be about to stop in favour of another instance of its slot. */
bool instance_is_healthy(const struct catalog *c, const struct instance *i);
/* Returns whether the instance was healthy when its host was lost just now, and is still being probed. */
bool instance_is_being_probed(const struct catalog *c, const struct instance *i);
/* Returns whether its slot's placement names this instance. */
bool instance_is_placed(const struct catalog *c, const struct instance *i);
/* Returns the start time of its process, by its host's wall clock. Decodes the instance's row. */
int64_t instance_started_ms(const struct instance *i);

/* Returns whether the instance exited on its own and will not be restarted, with no new version or restart requested
 * since. Its slot counts as filled. */
bool instance_is_done(const struct instance *i);
/* Counts the placed instances that are done; with `succeeded`, only those with exit status 0. */
uint32_t service_count_done(const struct service *s, bool succeeded);
/* Returns whether any run of the job's current version has succeeded. */
bool service_has_succeeded(const struct service *s);

/* Returns whether the placed instance responded after its host's daemon went down, and the daemon has not returned
 * since. */
bool placement_is_responding(const struct catalog *c, const struct placement *p);

/* Returns whether the instance is healthy and clients of its slot should use it. Normally they use the placed
 * instance. While the placed instance is unhealthy, or is `warming_up` (has no check and has not been up for
 * min_up), the best other instance serves, so clients switch only once. */
bool instance_is_serving(const struct catalog *c, const struct instance *i);

/* Chooses the instance to keep among those of a slot that run on live hosts and are not stopping. Instances marked
 * `abandoned` rank last, then healthy instances are preferred, then the oldest process (the newest if both have
 * `being_replaced`). Returns NULL if there is none. */
const struct instance *slot_best_instance(const struct catalog *c, const struct service *s,
                                          const struct slot *slot);

/* Returns whether the service has its rows, is not removed and is not an alias. It may be stopped. */
bool service_exists(const struct catalog *c, const struct service *s);
/* Returns whether the service exists and is not stopped. */
bool service_is_active(const struct catalog *c, const struct service *s);
/* Returns whether stopping `s` must wait for `user`: `user` depends on `s`, and its author may run `s`. */
bool service_blocks_stop(const struct catalog *c, const struct service *user,
                         const struct service *s);
/* Returns whether any slot of the service is placed on `node`. */
bool service_is_placed_on(const struct service *s, const struct ulid *node);
bool service_is_per_host(const struct service *s);
/* Returns the desired number of instances; 0 for a job or an inactive service. */
uint32_t service_desired_count(const struct catalog *c, const struct service *s);
bool service_wants_slot(const struct catalog *c, const struct service *s, const struct slot *slot);
uint32_t service_count_healthy(const struct catalog *c, const struct service *s);
uint32_t service_count_serving(const struct catalog *c, const struct service *s);
uint32_t service_count_running(const struct catalog *c, const struct service *s);

/* Returns whether dependants can rely on the service: all instances serve or have succeeded, or some do and that has
 * been stable for SERVICE_STABLE_TIME. If only time is missing, lowers *ret_at_us (may be NULL) accordingly. */
bool service_is_ready(const struct catalog *c, const struct service *s, kith_time now_us,
                      kith_time *ret_at_us);

/* Returns whether dependants expect the service to keep serving: it is not a job, a one-shot task or scaled to zero. */
bool service_must_keep_serving(const struct catalog *c, const struct service *s);

/* Returns whether `from` depends on `to`, and the edge was not excluded to break a cycle. */
bool service_depends_on(const struct catalog *c, const struct service *from,
                        const struct service *to);

/* Returns the last applied version. That is the version in effect, unless it is marked bad. */
struct ulid service_applied_version(const struct service *s);

/* Returns whether the service is a task that is complete when it exits, such as a migration. */
bool service_is_one_shot(const struct catalog *c, const struct service *s);

#endif
