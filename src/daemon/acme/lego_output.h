#ifndef KITH_DAEMON_LEGO_OUTPUT_H
#define KITH_DAEMON_LEGO_OUTPUT_H
/* Derives the cause of a failure from lego's output. lego has one exit status for all errors, and does not expose
 * Retry-After. */
#include "core/wire/gen/https.h"
#include "lib/base/arena.h"

/* Sets the outcome, the error and retry_ms. The error is lego's last message in one line, without any of `secrets`. */
void lego_output_read(struct acme_result *ret, struct bytes output, const struct bytes *secrets,
                      uint32_t secrets_n, struct arena *mem);

#endif
