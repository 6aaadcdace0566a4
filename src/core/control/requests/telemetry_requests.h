#ifndef KITH_CONTROL_TELEMETRY_REQUESTS_H
#define KITH_CONTROL_TELEMETRY_REQUESTS_H
/* The requests of `kith telemetry`. No response has the value of a secret. */
#include "core/control/telemetry/exporting.h"

void telemetry_answer_get(const struct exporting *e, const struct context *c, struct turn *t,
                          const struct incoming *in);
void telemetry_answer_put(struct context *c, struct turn *t, const struct incoming *in);

#endif
