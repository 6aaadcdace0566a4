#ifndef KITH_CONNECTION_SUGGEST_H
#define KITH_CONNECTION_SUGGEST_H
/*
 * Prints "did you mean ...?" on stderr after a name was not found. Each function requests the existing names from the
 * host, and prints nothing if none is similar or the request fails.
 */
#include "client/connection/connection.h"

/* For words that may each name a service or a host. For the short name of a stack's service it suggests the full
 * name, unless the short name matches exactly and `skip_exact` is set. */
void suggest_names(struct connection *conn, const char *const *words, size_t words_n,
                   bool skip_exact);

/* For SERVICE or SERVICE/SLOT. */
void suggest_service(struct connection *conn, const char *instance);

/* Also names the stack that has a service of this name. */
void suggest_stack(struct connection *conn, const char *word);

/* Also offers the full name for the short name of a stack's volume. */
void suggest_volume(struct connection *conn, const char *word);

#endif
