#ifndef KITH_CONTROL_HTTPS_REQUESTS_H
#define KITH_CONTROL_HTTPS_REQUESTS_H
/* Handles the requests of `kith certs`, and describes certificates in `kith why`. No response contains a private
 * key. */
#include "core/control/requests/text_reply.h"

struct https;

void handle_https_request(struct https *https, struct context *c, struct turn *t,
                          const struct incoming *in);

/* A line for each name of the service whose certificate is missing or has a problem. */
void https_explain(struct text_reply *l, const struct context *c, const struct turn *t,
                   const struct service *s);

#endif
