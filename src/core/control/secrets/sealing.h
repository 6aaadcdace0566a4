#ifndef KITH_CONTROL_SEALING_H
#define KITH_CONTROL_SEALING_H
/*
 * Envelope encryption of secrets, with leaderless key distribution and rotation. To "seal to" a key is to encrypt for
 * that public key; the ciphertext is a "box".
 *
 * Each secret's value has its own data key. The data key is sealed to a shared sealing key, which in turn is sealed to
 * each host (keyring.h). So a joining host costs one small row, however many secrets there are, and a rotation never
 * decrypts a value.
 *
 * A host uses the latest sealing key that it holds. The live holder with the lowest id does the following; after each
 * SEALING_TAKEOVER without completion, the next holder steps in:
 *
 * - If a forgotten or revoked host holds the key, a new key is created. A host that is dead or has left may return, and
 *   stays a holder.
 * - Every admitted host gets a box with the key. The boxes of removed hosts are deleted.
 * - The latest issuer gets a box too. If an earlier issuer has one, a new key is created.
 * - Secrets that are sealed to earlier keys are resealed to the latest key.
 *
 * Each side of a partition may create a key; afterwards the later key wins, and the other is retired. Nothing is lost,
 * since a member's box is deleted only by that member, once a later key opens the same secrets for it.
 *
 * With --insecure all hosts use one key that anyone can derive. Nothing is done while there are no secrets.
 */
#include "core/control/common/context.h"
#include "core/control/secrets/keyring.h"

#define SEALING_DELAY          (100 * KITH_MS) /* lets related rows arrive first */
#define SEALING_TAKEOVER       (3 * KITH_SEC)
#define SEALING_BOXES_PER_STEP 128u /* blocks the state machine for about 20 ms */
/* How long a retired key can be opened with its successor. */
#define SEALING_RETIRED_TTL (90 * 24 * KITH_HOUR)

struct sealing {
    kith_time next_pass_us;     /* time of the next pass; 0 if nothing has changed */
    kith_time pending_since_us; /* since when work is pending; 0 if none is */
    bool insecure;
};

/* Sets the context's own key. */
void sealing_start(struct sealing *s, struct context *c, const struct turn *t,
                   const struct event_start *start);
/* Call for every changed row. */
void sealing_on_row(struct sealing *s, struct context *c, const struct turn *t,
                    const struct row *row);
/* Runs a pass if one is due. Returns the next deadline. */
kith_time sealing_reconcile(struct sealing *s, const struct context *c, struct turn *t);

/* Writes a secret, with `value_key` sealed to a sealing key that no removed host holds. Creates and distributes that
 * key if necessary. Uses the `value`, `set_by` and `set_ms` of `secret`. Returns 0 or an error of state_put(). */
int sealing_put(const struct context *c, struct turn *t, struct bytes name,
                struct secret_row secret, const struct key32 *value_key);
/* Decrypts a secret's value into `mem`. Returns NULL, or an error such as "is not set" that follows the secret's
 * name. */
const char *sealing_open(struct bytes *ret, const struct context *c, const struct state *state,
                         struct bytes name, struct arena *mem);
/* Returns the result of state_delete(). */
int sealing_delete(struct turn *t, struct bytes name);

#endif
