#ifndef KITH_DAEMON_PEM_H
#define KITH_DAEMON_PEM_H
/* Account keys and certificates, by GnuTLS. Each function fills in a result, with its texts in mem. */
#include "core/wire/gen/https.h"
#include "lib/base/arena.h"

/* A new P-256 key in the only form that lego reads, and its thumbprint. */
void pem_new_account(struct acme_result *ret, struct arena *mem);

/* Validates a chain and its key, in any order, for an ingress name. The result has them encoded again, so it has no
 * other text that HAProxy could take for a command. The chain is not verified: the CA may be a private one. */
void pem_inspect(struct acme_result *ret, struct bytes text, struct bytes name, int64_t now_s,
                 struct arena *mem);

/* Sets the outcome and the error. */
void pem_fail(struct acme_result *ret, enum acme_outcome outcome, struct arena *mem,
              const char *format, ...) __attribute__((format(printf, 4, 5)));

#endif
