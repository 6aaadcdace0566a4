#ifndef KITH_DAEMON_LEGO_OUTPUT_H
#define KITH_DAEMON_LEGO_OUTPUT_H
/* Why lego has failed, from what it printed. It has one exit status for all errors, and hides Retry-After. */
#include "core/wire/gen/https.h"
#include "lib/base/arena.h"

/* Sets the outcome, the error and retry_ms. The error is lego's last message in one line, without any of `secrets`. */
void lego_output_read(struct acme_result *ret, struct bytes output, const struct bytes *secrets,
                      uint32_t secrets_n, struct arena *mem);

#endif
