#ifndef KITH_NETWORK_HOSTS_TEXT_H
#define KITH_NETWORK_HOSTS_TEXT_H
/* The lines of /etc/hosts for `run.hosts` of a container. */
#include "base/buf.h"

/* Appends a line for each address of "ADDR[:PORT],ADDR[:PORT]", as long as *out stays within max_bytes. */
void hosts_text_add(struct buf *out, size_t max_bytes, struct bytes name, struct bytes addresses);

#endif
