#ifndef KITH_CONTROL_TELEMETRY_ROWS_H
#define KITH_CONTROL_TELEMETRY_ROWS_H
/* The cluster's telemetry settings, as they are stored. */
#include "core/state/state.h"
#include "core/wire/gen/telemetry.h"

#define TELEMETRY_KEY "telemetry" /* in table cluster */

/* Decodes the settings into `mem`. Returns zeros if there are none. */
struct telemetry_settings telemetry_rows_settings(const struct state *state, struct arena *mem);
bool telemetry_rows_use_secret(const struct state *state, struct bytes secret);

#endif
