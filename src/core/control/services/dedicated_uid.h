#ifndef KITH_CONTROL_DEDICATED_UID_H
#define KITH_CONTROL_DEDICATED_UID_H
/*
 * Decides which services run under a dedicated user id (lib/base/own_user.h): those with `user: auto`, the plain
 * processes of a caller without the permission `run` on `node:*`, and Kith's own services. A service keeps its id until
 * it specifies another user.
 *
 * Ids are random. So hosts need no consensus on them, and an attacker cannot obtain another service's id by choosing a
 * name.
 */
#include "core/control/catalog/catalog.h"
#include "lib/base/rng.h"

static inline bool dedicated_uid_is_auto(const struct service_spec *spec)
{
    return bytes_equal_str(spec->user, "auto");
}

/* Sets the dedicated user id in each specification of a request. `limited` means that the caller lacks the
 * permission above. An id supplied by such a caller is ignored, except that a one-off container may use the id of a
 * service in its own stack. */
void dedicated_uid_assign(const struct catalog *c, struct rng *rng, struct service_spec *specs,
                          uint32_t n, bool limited);

/* The dedicated user id that the specification `next` gets when it replaces `current`. */
uint32_t dedicated_uid_inherit(const struct service_spec *current, const struct service_spec *next);

/* Whether the service runs as the daemon's default user, and so can read the data of all other such services. */
bool dedicated_uid_uses_shared(const struct service_spec *spec);

/* The user that the instances run as, as a string for effects; empty for the default. Allocated in `mem`. */
struct bytes dedicated_uid_format_user(const struct service_spec *spec, struct arena *mem);

#endif
