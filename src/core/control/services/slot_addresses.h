#ifndef KITH_CONTROL_SLOT_ADDRESSES_H
#define KITH_CONTROL_SLOT_ADDRESSES_H
/*
 * ${slot.N.PORT} in the files of a service: the address of port PORT of its own slot N, regardless of health. The
 * members of a group such as etcd or NATS use it to find each other before the first of them is up.
 *
 * A slot without a host or port expands to slot-N.invalid:1, which never resolves (RFC 6761), so the program that reads
 * the file can continue. The file is rewritten once the slot has an address.
 */
#include "core/control/catalog/catalog.h"

/* `slot_and_port` has the form N.PORT. */
void slot_address_print(struct buf *out, const struct catalog *c, const struct service *s,
                        struct bytes slot_and_port);

#endif
