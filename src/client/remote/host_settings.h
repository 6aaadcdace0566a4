#ifndef KITH_REMOTE_HOST_SETTINGS_H
#define KITH_REMOTE_HOST_SETTINGS_H
/*
 * The keys of kithd.yaml that `kith setup` decides, and their form on the way to a host: a line with the bind address,
 * then KEY=VALUE lines. Version 0.3.0 accepts the first line alone, and refuses more.
 */
#include "lib/base/arena.h"
#include "lib/base/buf.h"

/* Follows the address in a message. */
#define HOST_SETTINGS_PUBLIC_NOTE                                                                  \
    "is a public address. The cluster's ports there need its keys, but ports of services on the "  \
    "host's network are open to anyone unless a firewall closes them"

struct host_settings { /* NULL leaves a key as it is */
    const char *bind;
    const char *advertise;        /* only with `bind`; NULL: the same */
    const char *proxy, *no_proxy; /* an empty one removes the key */
    const char **seeds;           /* to add */
    uint32_t seeds_n;
};

/* Returns what is wrong, or NULL. Valid values need no escapes between the quotes of YAML or of a shell. */
const char *host_settings_check(const struct host_settings *s);

void host_settings_print(struct buf *out, const struct host_settings *s);
/* Returns false unless the settings are valid. */
bool host_settings_parse(struct host_settings *ret, const char *text, struct arena *mem);

/* Returns the address as a seed. Version 0.3.0 needs brackets around IPv6. */
const char *host_settings_format_seed(const char *address, struct arena *mem);

#endif
