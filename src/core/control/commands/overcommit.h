#ifndef KITH_CONTROL_OVERCOMMIT_H
#define KITH_CONTROL_OVERCOMMIT_H
/* An update keeps an instance on its host, even if its raised resource requests do not fit there. This module
 * predicts that, so that the plan and the response can warn. */
#include "core/control/catalog/catalog.h"

/* Call it before `request` is applied. Returns a phrase for each of its services, such as "overcommits the memory of
 * h2", or NULL for one that raises no request beyond what its hosts offer. All is allocated in `mem`. */
const char **overcommit_predict(const struct catalog *c, const struct apply *request,
                                struct arena *mem);

#endif
