#ifndef KITH_CONTROL_INGRESS_REQUESTS_H
#define KITH_CONTROL_INGRESS_REQUESTS_H
/* The requests about the ingress settings (endpoints/ingress.h), and the ingress in `kith why`. */
#include "core/control/requests/text_reply.h"

struct control;

void handle_get_ingress(const struct context *c, struct turn *t, const struct incoming *in);
void handle_put_ingress(struct control *c, struct turn *t, const struct incoming *in);

/* Adds nothing if `spec` is NULL or has no ingress name. */
void ingress_explain(struct text_reply *l, const struct context *c, const struct state *state,
                     const struct service_spec *spec);

#endif
