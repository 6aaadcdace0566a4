#ifndef KITH_CONTROL_IMAGE_LOGINS_H
#define KITH_CONTROL_IMAGE_LOGINS_H
/*
 * Chooses the registry login (core/wire/registry_login.h) for an image: among the logins that the caller may read, the
 * one that matches the longest prefix of the service's name. Hosts cache an image under its login, so a team without
 * that login cannot run the cached copy.
 */
#include "core/control/common/context.h"

/* Returns the secret's name, in `mem`; empty if there is none. `in` is NULL for internal requests. */
struct bytes image_logins_choose(const struct turn *t, const struct incoming *in,
                                 struct bytes service, struct bytes image, struct arena *mem);

/* Sets container.login of a specification that is being applied. A new login does not restart a service whose image
 * the cluster has already. */
void image_logins_assign(const struct catalog *c, const struct turn *t, const struct incoming *in,
                         struct service_spec *spec, struct arena *mem);

#endif
