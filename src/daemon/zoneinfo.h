#ifndef KITH_SHELL_ZONEINFO_H
#define KITH_SHELL_ZONEINFO_H
/* This host's time zones, from Debian's tzdata in /usr/share/zoneinfo. */
#include "daemon/actor_message.h"

/* Returns the report for an EFFECT_READ_ZONE, owned by the caller. Its data is empty if there is no such zone. */
struct report *zoneinfo_read(struct bytes name);

#endif
