#ifndef KITH_SHELL_SIZES_H
#define KITH_SHELL_SIZES_H
/*
 * Measures the directories of instances with `kith-run measure`. It measures one instance at a
 * time, so many large directories cause no more load than one. Each result is an EVENT_DISK_MEASURED.
 */
#include "core/wire/effect.h"
#include "daemon/pollset.h"
#include "lib/base/arena.h"

#include <czmq.h>

struct sizes;

/* Borrows `set` and `pipe`, which receives the reports. Copies `kith_run`. */
struct sizes *sizes_new(struct pollset *set, zsock_t *pipe, const char *kith_run);
void sizes_free(struct sizes *s);

/* Queues a measurement of the NULL-terminated `dirs`. Does nothing if the instance already has one queued or
 * running. */
void sizes_request(struct sizes *s, const struct effect_measure_disk *e, const char *const *dirs);
/* Reports a finished measurement and starts the next. Call it after each pollset_wait(). */
void sizes_poll(struct sizes *s);

#endif
