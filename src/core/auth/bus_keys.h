#ifndef KITH_TRUST_BUS_KEYS_H
#define KITH_TRUST_BUS_KEYS_H
/*
 * The credentials of the message bus's users and servers. All are derived from the ring's secret, which every host of
 * the cluster has. Nothing is random, stored or sent, and a new host derives the same users.
 *
 * A user is a NATS nkey: an Ed25519 pair whose keys are written in base32, with a type prefix and a CRC-16 suffix. Each
 * server's certificate is for its listen address, and comes from one CA that is valid only for the bus.
 */
#include "core/pki/keys.h"

void bus_keys_derive(struct key32 *ret, const struct key32 *ring_secret);

/* Append what stands for the user `name`: U... for servers, SU... for its client, which is a secret. */
void bus_keys_user(struct buf *out, const struct key32 *bus, struct bytes name);
void bus_keys_seed(struct buf *out, const struct key32 *bus, struct bytes name);

/* The same user by name and password, for MQTT, whose clients cannot sign. */
void bus_keys_password(struct buf *out, const struct key32 *bus, struct bytes name);

/* An nkey as NATS writes it. */
void bus_keys_print(struct buf *out, const struct key32 *key, bool is_seed);
/* The other way round, for a client that signs with it. False: it is no user's seed. */
bool bus_keys_read_seed(struct key32 *ret, struct bytes text);

/* Append a certificate as text: the authority's, and with its secret key the one of the server at `address`, an IP
 * address; the latter appends nothing when it is none. */
void bus_keys_authority(struct buf *out, const struct key32 *bus);
void bus_keys_certificate(struct buf *out, const struct key32 *bus, struct bytes address);

#endif
