#ifndef KITH_STORE_TOKEN_USES_H
#define KITH_STORE_TOKEN_USES_H
/*
 * Remembers that a host has started with a founder's token, so that it creates no second cluster after the loss of its
 * data directory (core/gossip/membership/first_start.h). The file TOKEN.used beside the token has a line for each use:
 * the token's id and the host's address. Several daemons may share one token file.
 */
#include "lib/base/ulid.h"

#define TOKEN_USES_SUFFIX ".used"

enum { TOKEN_USES_REPEATED = 1 };

/* Returns 0 for a first use, TOKEN_USES_REPEATED, or -errno if a first use could not be recorded. */
int token_uses_record(const char *token_path, const struct ulid *token, const char *address);

#endif
