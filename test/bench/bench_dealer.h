#ifndef KITH_BENCH_DEALER_H
#define KITH_BENCH_DEALER_H
/*
 * A minimal client of a daemon's ipc socket: ZMTP 3.0 (NULL mechanism, DEALER) on a plain blocking socket, one
 * registration at a time. It implements a store of bench_stores.h, and is not thread-safe. The program exits with
 * status 1 on a failure or when the daemon exits.
 */
#include <stddef.h>

void *dealer_open(const char *path, bool to_write);
/* Registers "service/name" at some endpoint, with the row as meta data; returns when the daemon has it on disk. */
void dealer_put(void *store, const char *key, const void *row, size_t len);
void dealer_close(void *store);

#endif
