#ifndef KITH_HTTP_WORKER_H
#define KITH_HTTP_WORKER_H
/*
 * Work of a request that would block the HTTP thread, such as parsing a large file or asking a registry. It runs in a
 * thread of its own, at a low priority, which exists only for that time.
 *
 * The work has its own data, and must not touch the exchange: the client may go away, and the server may stop, while it
 * runs. The data are destroyed when both the exchange and the thread have ended.
 */
#include "api/http/exchange.h"

#define WORKERS_MAX 4 /* reserved at once, in the process */

typedef void worker_function(void *data);

/* Sets x->worker, and returns its zeroed data. `destroy` frees what they own, in either thread. NULL: there are too
 * many, and the answer says so. */
void *worker_reserve(struct exchange *x, size_t size, worker_function *destroy);
/* The route's handler is called again afterwards, and has to call worker_has_ended() first. Once that is true, more
 * work may be started. */
void worker_start(struct exchange *x, worker_function *run);
/* False: the handler returns, and is called again unless the client has gone. */
bool worker_has_ended(struct exchange *x);
/* Not while the work runs. */
void *worker_data(const struct exchange *x);

/* Starts work at once that does not count towards WORKERS_MAX: the caller limits it, and need not be an exchange.
 * Takes over `data`, from mem_alloc(). NULL: no thread could be started, and the data are destroyed. */
struct worker *worker_spawn(void *data, worker_function *run, worker_function *destroy);
/* The data, or NULL while the work runs. */
void *worker_result(const struct worker *w);
/* Has the route's handler called again shortly. */
void worker_poll(struct exchange *x);

/* For exchange_deinit(), and after worker_spawn(). May be given NULL. */
void worker_release(struct worker *w);

#endif
