#ifndef KITH_SHELL_SIZES_H
#define KITH_SHELL_SIZES_H
/*
 * Measures the directories of instances with `kith-run measure`, at the lowest priority. It measures one instance at a
 * time, so many large directories cause no more load than one. Each result is an EVENT_SIZED.
 */
#include "core/wire/effect.h"
#include "daemon/pollset.h"
#include "lib/base/arena.h"

#include <czmq.h>

struct sizes;

/* The pollset and the pipe that reports go to are borrowed; so is the path of kith-run. */
struct sizes *sizes_new(struct pollset *set, zsock_t *pipe, const char *kith_run);
void sizes_free(struct sizes *s);

/* `folders`: NULL behind the last. Asked again before the answer, it is measured once. */
void sizes_ask(struct sizes *s, const struct ulid *instance, const char *const *folders);
/* To be called whenever something was ready. */
void sizes_turn(struct sizes *s);

#endif
