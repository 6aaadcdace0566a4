#ifndef KITH_CONTROL_CLONE_ROUTES_H
#define KITH_CONTROL_CLONE_ROUTES_H
/*
 * A clone is deployed from the files of its source, and so asks for the same routes. It is deployed without those that
 * the source has. The stack's row keeps the source's name, so that this also applies to later deploys and redeploys.
 */
#include "core/control/catalog/catalog.h"
#include "core/wire/gen/client.h"

/* Returns the request's specifications without those routes, in `mem` if they differ. */
const struct service_spec *clone_routes_omit(const struct catalog *c, const struct apply *request,
                                             struct arena *mem);

#endif
