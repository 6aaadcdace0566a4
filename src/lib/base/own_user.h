#ifndef KITH_BASE_OWN_USER_H
#define KITH_BASE_OWN_USER_H
/*
 * User ids that belong to one service, on every host. They are in no host's user database, and the group id is the same
 * number. Where a user is given as text, such an id is written ID:ID.
 *
 * The range lies above what SSSD, systemd-nspawn and /etc/subuid hand out by default, and below 2^31. Kith's own
 * services have fixed ids below 65536, because an unprivileged LXC container maps no others.
 */
#include "lib/base/bytes.h"

#define OWN_USER_FIRST 0x78000000u
#define OWN_USER_COUNT 0x07f00000u

/* True for the ids of Kith's own services, too. */
bool own_user_is(uint32_t id);

/* The id in ID:ID; 0: the text names another user. */
uint32_t own_user_parse(struct bytes user);

/* The id of one of Kith's own services; 0: it is none of them. */
uint32_t own_user_builtin(struct bytes service);

#endif
