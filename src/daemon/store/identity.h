#ifndef KITH_STORE_IDENTITY_H
#define KITH_STORE_IDENTITY_H
/*
 * A host's identity: its id and the seed of its keys. It is created at the first start and kept permanently in the file
 * `identity` in the data directory, readable only by its owner. The incarnation, which changes at every start, is a
 * local row of the state machine instead.
 */
#include "core/wire/gen/trust.h"
#include "lib/base/buf.h"

#define IDENTITY_FILE "identity"

enum identity_problem {
    IDENTITY_FOREIGN = 1, /* the file is damaged, or belongs to another program */
    IDENTITY_UNREADABLE,  /* the file cannot be read */
    IDENTITY_UNWRITABLE,  /* the directory or the file cannot be created */
};

/* Reads DIR/identity, creating the directory and the file if needed. Returns 0, or an enum identity_problem with the
 * reason and advice appended to *why. `*ret` holds no pointers: the node's name comes from the configuration. */
int identity_open(struct identity *ret, const char *dir, int64_t wall_ms, struct buf *why);

/* The same for a file that does not exist yet. It gets this id, and new keys. */
int identity_create(struct identity *ret, const char *dir, struct ulid id, int64_t wall_ms,
                    struct buf *why);

/* Fills `out` with random bytes from the kernel, for keys and ids. */
void identity_random(void *out, size_t len);

/* Returns a random ULID with the timestamp `wall_ms`. */
struct ulid identity_new_id(int64_t wall_ms);

#endif
