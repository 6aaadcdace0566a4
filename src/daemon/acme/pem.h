#ifndef KITH_DAEMON_PEM_H
#define KITH_DAEMON_PEM_H
/* Handles account keys and certificates with GnuTLS. Each function fills in a result, whose strings are allocated in
 * `mem`. */
#include "core/wire/gen/https.h"
#include "lib/base/arena.h"

/* Generates a P-256 key in the only format that lego reads, and its JWK thumbprint. */
void pem_new_account(struct acme_result *ret, struct arena *mem);

/* Validates a chain and its key, in any order, for the task's name if it has one, and lists the task's `names` that
 * they cover. They are re-encoded in the result, so it contains no other text that HAProxy could interpret as a
 * command. The chain of trust is not verified, because the CA may be private. */
void pem_inspect(struct acme_result *ret, struct bytes text, const struct effect_acme *task,
                 int64_t now_s, struct arena *mem);

/* Generates a P-256 key, and a certificate for it that is valid for no name. */
void pem_new_self_signed(struct acme_result *ret, int64_t now_s, struct arena *mem);

/* Sets the outcome and the error. */
void pem_fail(struct acme_result *ret, enum acme_outcome outcome, struct arena *mem,
              const char *format, ...) __attribute__((format(printf, 4, 5)));

#endif
