#ifndef KITH_TRUST_BUS_KEYS_H
#define KITH_TRUST_BUS_KEYS_H
/*
 * The credentials of the message bus's users and servers. All are derived from the ring secret, a key that all hosts of
 * the cluster share. Nothing is random, stored or sent, and a new host derives the same users.
 *
 * A user is a NATS nkey: an Ed25519 pair whose keys are written in base32, with a type prefix and a CRC-16 suffix. Each
 * server's certificate is for its listen address, and comes from one CA that is valid only for the bus.
 */
#include "core/pki/keys.h"

/* Derives the root key of the bus, which the functions below take as `bus`. */
void bus_keys_derive(struct key32 *ret, const struct key32 *ring_secret);

/* Append the nkey of the user `name`: the public key (U...) for servers, or the secret seed (SU...) for the client. */
void bus_keys_print_user(struct buf *out, const struct key32 *bus, struct bytes name);
void bus_keys_print_seed(struct buf *out, const struct key32 *bus, struct bytes name);

/* Appends the user's password for MQTT, whose clients cannot sign. */
void bus_keys_print_password(struct buf *out, const struct key32 *bus, struct bytes name);

/* Appends a key in the nkey text format. */
void bus_keys_print(struct buf *out, const struct key32 *key, bool is_seed);
/* Parses the seed that a client signs with. Returns false if the text is not a user seed. */
bool bus_keys_read_seed(struct key32 *ret, struct bytes text);

/* bus_keys_print_ca() appends the CA certificate as PEM. bus_keys_print_cert() appends the secret key and
 * certificate of the server at `address`, or nothing if `address` is not an IP address. */
void bus_keys_print_ca(struct buf *out, const struct key32 *bus);
void bus_keys_print_cert(struct buf *out, const struct key32 *bus, struct bytes address);

#endif
