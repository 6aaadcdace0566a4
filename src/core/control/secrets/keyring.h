#ifndef KITH_CONTROL_KEYRING_H
#define KITH_CONTROL_KEYRING_H
/*
 * The rows of table sealing_key, and what a host can decrypt with them. A sealing key is a key pair that encrypts the
 * keys of secrets. Its private key is stored in sealed boxes (public-key ciphertexts): one for each host that holds it,
 * and, once it is retired, one for a later key. So a holder of the later key can open everything that was sealed
 * earlier. No key is kept in memory: each is opened on demand, which takes about 0.1 ms.
 *
 * One more box is for the cluster's issuer key, which only the operator has. It opens the secrets in a backup after all
 * hosts are lost. In place of a generation it has the number of that issuer's rotation (core/pki/rotation.h).
 *
 * sealing.h decides which host writes which box.
 */
#include "core/pki/sealed.h"
#include "core/state/state.h"
#include "core/wire/gen/secret.h"

enum keyring_holder { KEYRING_HOST = 'h', KEYRING_LATER_KEY = 'k', KEYRING_ISSUER = 'i' };

/* The row key of a sealed box, which contains the sealing key `key` encrypted for `recipient`. */
struct keyring_box_id {
    uint8_t holder; /* enum keyring_holder */
    struct key32 key, recipient;
};

/* The public identity of a sealing key. The zero value means none, and sorts first. */
struct sealing_key {
    uint64_t generation;
    struct key32 public_key;
};

struct keyring_box {
    struct keyring_box_id id;
    struct sealing_key key;
    struct bytes box;
};

/* Orders by generation. Keys created concurrently may share one, so the public key breaks ties. */
bool keyring_is_before(const struct sealing_key *a, const struct sealing_key *b);

struct bytes keyring_row_key(const struct keyring_box_id *id);
/* Iterates over the boxes for hosts. As with state_walk(), zero *row first. */
bool keyring_walk(const struct state *s, struct row *row, struct keyring_box *ret);
/* The same for the boxes for issuers. */
bool keyring_walk_issuers(const struct state *s, struct row *row, struct keyring_box *ret);
bool keyring_is_held(const struct state *s, const struct key32 *key, const struct key32 *host);

/* Recovers a sealing key's private key, from this host's own box or through a chain of later keys. Returns false if
 * neither works. */
bool keyring_open(struct curve_pair *ret, const struct state *s, const struct curve_pair *own,
                  const struct key32 *key);
/* Like keyring_open(), but only through later keys. */
bool keyring_open_retired(struct curve_pair *ret, const struct state *s,
                          const struct curve_pair *own, const struct key32 *key);

/* Decodes a secret's row, which borrows from the state. Returns false if there is none. */
bool keyring_read_secret(struct secret_row *ret, const struct state *s, struct bytes name);
/* Decrypts the key of a secret's value. Returns false if this host cannot open it. */
bool keyring_open_value_key(struct key32 *ret, const struct state *s, const struct curve_pair *own,
                            const struct secret_row *secret);

#endif
