#ifndef KITH_CONTROL_TELEMETRY_REQUESTS_H
#define KITH_CONTROL_TELEMETRY_REQUESTS_H
/* The requests of `kith cluster telemetry`. No response has the value of a secret. */
#include "core/control/telemetry/telemetry_agent.h"

void handle_get_telemetry(const struct telemetry_agent *e, const struct context *c, struct turn *t,
                          const struct incoming *in);
void handle_put_telemetry(struct context *c, struct turn *t, const struct incoming *in);

#endif
