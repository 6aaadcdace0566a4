#ifndef KITH_CLIENT_ADDRESS_H
#define KITH_CLIENT_ADDRESS_H
/* Converts an address that a user typed to a ZeroMQ endpoint. */
#include "lib/base/buf.h"

enum { ADDRESS_BAD = 1 };

/*
 * Appends the endpoint. ipc:// and ws:// URIs are unchanged, and a path with a slash becomes ipc://PATH.
 * [tcp://]HOST[:PORT] becomes tcp://HOST:PORT, with the default port if none is given. An IPv6 address may have
 * brackets. Returns 0 or ADDRESS_BAD.
 */
int address_to_uri(struct buf *out, struct bytes text);

/* The path of an ipc:// endpoint, NUL-terminated within `uri`; NULL for another kind. */
const char *address_ipc_path(const char *uri);

/* Returns false if the host name of a tcp:// endpoint does not resolve. Blocks in the system's resolver. */
bool address_resolves(const char *uri);

#endif
