#ifndef KITH_HTTP_WORKER_H
#define KITH_HTTP_WORKER_H
/*
 * Runs work that would block the HTTP thread, such as parsing a large file or querying an image registry. Each piece of
 * work gets a temporary thread with a low priority.
 *
 * The work has its own data, and must not touch the exchange (the HTTP request): the client may disconnect, and the
 * server may stop, while the work runs. The data is destroyed when both the exchange and the thread have ended.
 */
#include "api/http/exchange.h"

#define WORKERS_MAX 4 /* concurrent reservations per process */

typedef void worker_function(void *data);

/* Sets x->worker, and returns its zeroed data. `destroy` frees what the data owns, and may run in either thread.
 * Returns NULL after setting a 429 response if there are too many workers. */
void *worker_reserve(struct exchange *x, size_t size, worker_function *destroy);
/* The route's handler is called again afterwards, and has to call worker_has_ended() first. Once that is true, more
 * work may be started. */
void worker_start(struct exchange *x, worker_function *run);
/* If this returns false, the handler must return. It is called again unless the client has disconnected. */
bool worker_has_ended(struct exchange *x);
/* Must not be called while the work runs. */
void *worker_data(const struct exchange *x);

/* Starts work that is not tied to an exchange and does not count towards WORKERS_MAX, so the caller must limit it.
 * Takes ownership of `data`, which comes from mem_alloc(). If no thread can be started, destroys the data and
 * returns NULL. */
struct worker *worker_spawn(void *data, worker_function *run, worker_function *destroy);
/* The data, or NULL while the work runs. */
void *worker_result(const struct worker *w);
/* Parks the exchange, so that its handler is called again shortly. */
void worker_poll(struct exchange *x);

/* Drops the caller's reference: for exchange_deinit(), and after worker_spawn(). Accepts NULL. */
void worker_release(struct worker *w);

#endif
