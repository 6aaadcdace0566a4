#ifndef KITH_STATE_REVOKED_KEYS_H
#define KITH_STATE_REVOKED_KEYS_H
/*
 * Revocations of people, and the credentials that each one covers.
 *
 * A revocation is a row of its own that never changes, so no concurrent write can undo it. It also covers what the
 * person obtains from a host that has not heard of it yet: another admission, a new key, or an API token.
 *
 * Join tokens are created offline, so the cluster cannot know who has which. A revocation therefore invalidates all
 * that were issued before it. Keys and hosts that were admitted before it stay valid.
 */
#include "core/state/state.h"
#include "core/wire/gen/access.h"
#include "core/wire/gen/rotation.h"

/* Follows a name that the owner of a daemon's socket gave for itself. */
#define NAME_UNVERIFIED " (unverified)"

struct revoked_keys {
    const struct revocation_row *items;
    uint32_t count;
};

/* The result is allocated in `mem`. */
struct revoked_keys revoked_keys_load(const struct state *s, struct arena *mem);
/* `unique` is a new id. Returns the codes of state_put(). */
int revoked_keys_add(struct state *s, const struct ulid *unique, const struct revocation_row *row);

/* Decodes the grant of a certificate without verifying it. It is zero if the certificate is malformed. */
struct grant revoked_keys_read_grant(struct bytes certificate, struct arena *mem);
/* Whether a join token was invalid at this time. */
bool revoked_keys_cover_grant(struct revoked_keys r, const struct grant *grant, int64_t used_ms);
bool revoked_keys_cover_key(struct revoked_keys r, const struct ulid *id);
/* Whether the API tokens of a creator without a key are revoked. */
bool revoked_keys_cover_person(struct revoked_keys r, const struct token_creator *creator);

#endif
