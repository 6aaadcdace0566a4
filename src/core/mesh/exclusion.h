#ifndef KITH_MESH_EXCLUSION_H
#define KITH_MESH_EXCLUSION_H
/*
 * HAProxy accepts or refuses its configuration as a whole. After a refusal, the services that cause it are found by
 * bisection and moved to mesh.excluded, so that the others keep working. The search does not depend on the wording of
 * the messages. An excluded service is tried again when its mesh settings change (mesh_apply_lookup()).
 */
#include "core/mesh/mesh.h"

#define EXCLUSION_MAX 16u /* per search; the next refusal starts another */

enum exclusion_verdict {
    EXCLUSION_ACCEPTED,
    EXCLUSION_REFUSED,
    EXCLUSION_UNKNOWN /* the check itself failed; the search stops */
};

/* Checks the configuration of mesh.services as they are during the call. With a refusal it appends the message. */
typedef enum exclusion_verdict exclusion_check(void *arg, struct buf *message);

/* Returns the number of services excluded: 0 if the configuration is accepted, or is refused even without services. */
uint32_t exclusion_search(struct mesh *m, exclusion_check *check, void *arg);

/* Restores all excluded services, to retry them with another version of HAProxy. */
void exclusion_clear(struct mesh *m);

#endif
