#ifndef KITH_PROFILER_PROFILE_TARGETS_H
#define KITH_PROFILER_PROFILE_TARGETS_H
/*
 * The client's side of `kith debug profile`. Each host runs kith-profile as it runs a program of `kith exec`, and the
 * client polls all of them until they have exited. This module chooses the targets and collects their output. The
 * caller sends each target's `request`.
 */
#include "core/wire/gen/client.h"
#include "core/wire/gen/kinds.h"
#include "lib/base/buf.h"

#include <jansson.h>

#define PROFILE_TARGETS_MAX 64u

struct profile_target {
    const char *name, *host;
    struct exec request;
    struct buf output, errors;
    unsigned timeouts; /* consecutive */
    bool done, failed;
};

struct profile_targets { /* the caller sets the first two fields and zeroes the rest */
    uint32_t duration_ms;
    struct ulid (*new_session)(void);
    struct profile_target items[PROFILE_TARGETS_MAX];
    uint32_t count;
    struct arena mem;
};

void profile_targets_deinit(struct profile_targets *all);

/* Adds the running instances of a service, a slot or an id, or a daemon: "kithd" or "kithd/HOST". Each is added once.
 * Returns NULL, or why the word is invalid. `word` is borrowed. */
const char *profile_targets_add(struct profile_targets *all, const char *word,
                                const struct instances *instances);

/* Handles the outcome of sending t->request, and prepares the request for the next poll. `response` is NULL if there
 * was none. */
void profile_target_receive(struct profile_target *t, enum wire_kind kind, const void *response);

/* Returns a finished target's profile for profile_sum_merge(), or NULL after appending the reason to *why. */
json_t *profile_target_result(struct profile_target *t, struct buf *why);

#endif
