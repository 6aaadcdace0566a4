#ifndef KITH_DOCKER_DOCKER_ENGINE_H
#define KITH_DOCKER_DOCKER_ENGINE_H
/* Calls a Docker engine through the program `docker`, so that the user's contexts and $DOCKER_HOST apply. */
#include "lib/base/arena.h"
#include "lib/base/time.h"

#define DOCKER_QUERY_US (20 * KITH_SEC) /* the timeout of a command that changes nothing */

struct docker_engine {
    struct arena *mem;
    const char *why;    /* after a failure */
    const char *warned; /* the warnings that were shown, or NULL */
};

/* Runs `argv` and then `more`, which may be NULL. Both end with NULL. Returns the output without its final newline, or
 * NULL. A `timeout_us` of 0 is none, and marks a command that changes something. Its warnings are shown, each once.
 * Those of a query are about the engine or its client, and not about the project. */
const char *docker_engine_run(struct docker_engine *e, kith_time timeout_us,
                              const char *const *argv, const char *const *more);

#define DOCKER_COMMAND(...) ((const char *const[]){"docker", __VA_ARGS__, NULL})

/* Whether the paths and processes that the engine names are those of this machine. */
bool docker_engine_is_local(struct docker_engine *e);

#endif
