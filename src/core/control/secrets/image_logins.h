#ifndef KITH_CONTROL_IMAGE_LOGINS_H
#define KITH_CONTROL_IMAGE_LOGINS_H
/*
 * Chooses the registry login (core/wire/registry_login.h) for an image: of those that the caller may read, the one with
 * the longest prefix of the service's name. Hosts store an image under its login, so a team without it cannot run their
 * copy.
 */
#include "core/control/common/context.h"

/* The name of the secret, in mem; empty: there is none. `in` may be NULL: the cluster itself asks. */
struct bytes image_logins_choose(const struct turn *t, const struct incoming *in,
                                 struct bytes service, struct bytes image, struct arena *mem);

/* Sets container.login of a specification that is being applied. A new login does not restart a service whose image
 * the cluster has already. */
void image_logins_assign(const struct catalog *c, const struct turn *t, const struct incoming *in,
                         struct service_spec *spec, struct arena *mem);

#endif
