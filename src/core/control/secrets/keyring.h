#ifndef KITH_CONTROL_KEYRING_H
#define KITH_CONTROL_KEYRING_H
/*
 * The rows of table sealing_key, and what a host can open with them. A sealing key is stored in sealed boxes: one for
 * each host that holds it, and, once it is retired, one for a later key. So a holder of the later key can open
 * everything that was sealed earlier. No key is kept in memory: each is opened on demand, which takes about 0.1 ms.
 *
 * sealing.h decides which host writes which box.
 */
#include "core/pki/sealed.h"
#include "core/state/state.h"
#include "core/wire/gen/secret.h"

enum keyring_holder { KEYRING_HOST = 'h', KEYRING_LATER_KEY = 'k' };

/* The key of a row. */
struct keyring_place {
    uint8_t holder; /* enum keyring_holder */
    struct key32 key, to;
};

/* Which sealing key, without its secret half. A zeroed one is none, and comes before all. */
struct sealing_key {
    uint64_t generation;
    struct key32 public_key;
};

struct keyring_box {
    struct keyring_place place;
    struct sealing_key of;
    struct bytes box;
};

/* Keys that were made apart may have one generation: then their bytes decide. */
bool keyring_is_before(const struct sealing_key *a, const struct sealing_key *b);

struct bytes keyring_row_key(const struct keyring_place *place);
/* The boxes for hosts, as state_walk() has it: *row is zeroed at first. */
bool keyring_walk(const struct state *s, struct row *row, struct keyring_box *ret);
bool keyring_is_held(const struct state *s, const struct key32 *key, const struct key32 *host);

/* The secret half of a sealing key, by this host's own box or by later keys. False: neither leads to it. */
bool keyring_open(struct curve_pair *ret, const struct state *s, const struct curve_pair *own,
                  const struct key32 *key);
/* The same by later keys alone. */
bool keyring_open_retired(struct curve_pair *ret, const struct state *s,
                          const struct curve_pair *own, const struct key32 *key);

/* A secret's row; it points into the state. False: there is none. */
bool keyring_secret(struct secret_row *ret, const struct state *s, struct bytes name);
/* The key of its value. False: it is not sealed to this host. */
bool keyring_value_key(struct key32 *ret, const struct state *s, const struct curve_pair *own,
                       const struct secret_row *secret);

#endif
