#ifndef KITH_CMD_KITH_CONNECT_H
#define KITH_CMD_KITH_CONNECT_H
/*
 * Which daemon a command talks to. The first of these counts: -a, --context, $KITH_ADDR, $KITH_CONTEXT, the current
 * context, the local socket. A context that is named also supplies the keys for -a and $KITH_ADDR; the current one
 * does not.
 */
#include "cmd/kith/kith.h"

/* Loads k->context, before the verb runs. KITH_DONE, or the error has been printed. */
int connect_load_context(struct kith *k);

/* --context or $KITH_CONTEXT; else NULL. */
const char *connect_named_context(const struct kith *k);

/* The addresses to try: at least one. `ret` has room for CONTEXTS_HOSTS_MAX. */
uint32_t connect_addresses(const struct kith *k, const char **ret);

/* Opens k->client to one address. After a failure k->client says why. */
enum kith_client_result connect_one(struct kith *k, const char *address, int timeout_ms,
                                    bool any_version);

/* The same, to the first of connect_addresses() that responds. */
enum kith_client_result connect_any(struct kith *k, int timeout_ms);

/* Whether a broken connection has to be opened again. ZeroMQ reconnects only to one plain address. */
bool connect_is_indirect(const struct kith *k);

void connect_close(struct kith *k);

/* Connects to a TCP address through the host that this process last reached by ssh. False: there is no such host.
 * *ret_fd does not block, or is -1. */
bool connect_through_ssh(int *ret_fd, const char *host, const char *port);

/* Frees the context and all else, when the program exits. */
void connect_deinit(struct kith *k);

#endif
