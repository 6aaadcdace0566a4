#ifndef KITH_NETWORK_PUBLISHED_TEXT_H
#define KITH_NETWORK_PUBLISHED_TEXT_H
/* A published port as Docker writes it: [[ADDRESS:][PORT[-LAST]]:]INSIDE[-LAST][/tcp|/udp]. In struct published_port,
 * `port` is the host's port, `container_port` is the container's, and `extra_ports` is the number of ports in a range
 * after the first. */
#include "core/wire/gen/network.h"
#include "lib/base/buf.h"

/* Sets all fields of *ret except `local`. The address borrows from `text`. Returns NULL, or an error message. */
const char *published_text_read(struct published_port *ret, struct bytes text);
void published_text_write(struct buf *out, const struct published_port *port);

#endif
