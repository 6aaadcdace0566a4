#ifndef KITH_CONTROL_CATALOG_OWN_USERS_H
#define KITH_CONTROL_CATALOG_OWN_USERS_H
/*
 * Which services run under a user id of their own (lib/base/own_user.h): those with `user: auto`, the plain processes
 * of a caller without the permission `run` on `node:*`, and Kith's own. A service keeps its id until it names another
 * user.
 *
 * An id is drawn at random. Hosts need no agreement for that, and nobody can aim at another service's id by choosing a
 * name.
 */
#include "core/control/catalog/catalog.h"
#include "lib/base/rng.h"

static inline bool own_users_is_auto(const struct service_spec *spec)
{
    return bytes_equal_str(spec->user, "auto");
}

/* Sets own_user in each of the specifications of one request. What a `limited` caller has put there is ignored,
 * except that a one-off container may have the id of a service of its own stack. */
void own_users_assign(const struct catalog *c, struct rng *rng, struct service_spec *specs,
                      uint32_t n, bool limited);

/* The own_user of `next`, which replaces `is`. */
uint32_t own_users_kept(const struct service_spec *is, const struct service_spec *next);

/* Whether it runs as the daemon's default user, and so can read the data of all other such services. */
bool own_users_is_shared(const struct service_spec *spec);

/* The user that its instances run as, for effects; empty: the default. In mem. */
struct bytes own_users_text(const struct service_spec *spec, struct arena *mem);

#endif
