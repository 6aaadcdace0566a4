#ifndef KITH_RUNTIME_RESOLV_CONF_H
#define KITH_RUNTIME_RESOLV_CONF_H
/*
 * The host's /etc/resolv.conf, and those of containers.
 *
 * DHCP clients replace the host's file, and a bind mount would keep the old one. So containers on the host's network
 * mount a copy in the data directory, which kithd rewrites in place.
 */
#include "core/wire/gen/network.h"
#include "lib/base/arena.h"
#include "lib/base/buf.h"

#define RESOLV_CONF_HOST "/etc/resolv.conf"
#define RESOLV_CONF_COPY "resolv.conf" /* in the data directory */

/* Appends the host's file; nothing if there is none. */
void resolv_conf_read(struct buf *out);

/* Collects the words after `keyword` from all matching lines or, for "search", only from the last, as in
 * resolv.conf(5). Returns their count. */
uint32_t resolv_conf_get_values(struct bytes text, const char *keyword, const struct bytes **ret,
                                struct arena *mem);

/* Whether the container needs a file of its own. */
bool resolv_conf_is_custom(const struct network_start *network);
void resolv_conf_write(struct buf *out, const struct network_start *network,
                       struct bytes host_text);

/* Updates the copy from the host's file. Without `create`, a missing copy stays missing. Returns 0 or a positive
 * errno. */
int resolv_conf_update_copy(const char *data, bool create);

#endif
