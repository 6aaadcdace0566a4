#ifndef KITH_CONTROL_ASSESSMENT_H
#define KITH_CONTROL_ASSESSMENT_H
/*
 * The one judge of a service's progress. It gives a phase and a blocker, like the conditions of a Kubernetes
 * Deployment. Releases, automatic rollbacks, batches, alerts and the responses to clients all use it.
 *
 * It reads only typed fields of replicated rows, so all hosts agree, and it keeps no state. Callers that act on a
 * blocker measure how long it has lasted: version_check.h for one version, commands/release_watch.h for a stack.
 */
#include "core/control/placement/ranking.h"
#include "core/control/services/progress.h"
#include "core/state/turn.h"

/* Long enough to try other hosts, to repeat a failed pull, and for a stopping instance to free its resources. */
#define ASSESSMENT_TIMEOUT (30 * KITH_SEC)

struct assessment {
    enum progress_phase phase;
    enum blocker blocker;
    /* The blocker at the end of a chain of dependencies; otherwise the same as `blocker`. */
    enum blocker root_blocker;
    kith_time timeout_us; /* how long a release tolerates the blocker; may be KITH_NEVER */
    /* For display; empty while there is nothing wrong. `problem` follows the service's name, and ends with `cause`. */
    const char *problem, *cause;
    struct ulid instance; /* its output may show the cause; may be zero */
    uint32_t exits;       /* of that instance */
    struct progress counts;
};

/* Whether all its instances work with that version. Its volumes may have yet to be converted or copied. */
static inline bool assessment_is_rolled_out(const struct assessment *a)
{
    return a->blocker == BLOCKER_NONE || a->blocker == BLOCKER_CONVERSION ||
           a->blocker == BLOCKER_FIRST_COPY;
}

/* Assesses the target version. Texts are in ranking->mem. Reuse one `ranking` for several services. */
struct assessment assessment_of_target(const struct catalog *c, const struct turn *t,
                                       const struct service *s, struct ranking *ranking);
/* The same for the version that was applied last, which has failed if it was rolled back. */
struct assessment assessment_make(const struct catalog *c, const struct turn *t,
                                  const struct service *s, struct ranking *ranking);

/* What is wrong with one instance, whatever its version; BLOCKER_NONE if it works or needs only time. */
enum blocker assessment_of_instance(const struct catalog *c, const struct instance *i);
/* Such as "on h2: exited with status 1". */
const char *assessment_describe_instance(const struct catalog *c, const struct instance *i,
                                         struct arena *mem);
/* A placed instance on a live host with this blocker, BLOCKER_RESTARTING or BLOCKER_CRASH_LOOP; or NULL. It is
 * cheap for a service without crashes. */
const struct instance *assessment_find_crashing(const struct catalog *c, const struct service *s,
                                                enum blocker blocker);
/* A host that has data of the service and is down, or NULL. */
const struct ulid *assessment_find_down_data_host(const struct catalog *c, const struct service *s);

/* Whether the target version has a predecessor, and no verdict of version_check.h yet. A migration is left to its
 * release, because its previous version must not run again. */
bool assessment_awaits_verdict(const struct state *state, const struct service *s);
/* Why the last applied version was rolled back; empty if it was not. The text is in `mem`, or static. */
struct bytes assessment_rollback_reason(const struct state *state, const struct service *s,
                                        struct arena *mem);

#endif
