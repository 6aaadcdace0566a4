#ifndef KITH_CONTROL_HTTPS_REQUESTS_H
#define KITH_CONTROL_HTTPS_REQUESTS_H
/* Handles the requests of `kith certs`, and describes certificates in `kith why`. No response contains a private
 * key. */
#include "core/control/requests/lines.h"

void https_answer(struct context *c, struct turn *t, const struct incoming *in);

/* A line for each name of the service whose certificate is missing or has a problem. */
void https_explain(struct lines *l, const struct context *c, const struct turn *t,
                   const struct service *s);

#endif
