#ifndef KITH_CMD_KITH_LOGS_H
#define KITH_CMD_KITH_LOGS_H
/* Prints the output of instances, for `kith logs` and for commands that explain a failure. */
#include "cmd/kith/kith.h"

/* Adds what a program printed to the buffer for stdout or stderr: a terminal gets harmless text, a file or pipe the
 * bytes as they are. */
void logs_put(struct buf *out, int fd, struct bytes data);

/* Prints the last lines of an instance on stderr, each after `label`. It prints nothing if they cannot be read. */
void logs_tell_last(struct kith *k, const struct ulid *instance, struct bytes label,
                    uint32_t lines);

#endif
