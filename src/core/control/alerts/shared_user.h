#ifndef KITH_CONTROL_ALERTS_SHARED_USER_H
#define KITH_CONTROL_ALERTS_SHARED_USER_H
/*
 * Finds the services that break the isolation of teams: they run as the shared default user (services/dedicated_uid.h),
 * and a team may run programs in them. A team is a role that may run some services, but neither all of them nor on
 * node:*.
 */
#include "core/auth/rolebook.h"
#include "core/control/catalog/catalog.h"

struct team_roles {
    const struct rolebook *rolebook;
    struct bytes *roles; /* role names, borrowed from `rolebook` */
    uint32_t roles_n;
};

/* Returns the teams, in `mem`. There are none while some hosts are too old to give a service its own user id. */
struct team_roles shared_user_find_teams(const struct catalog *c, const struct rolebook *book,
                                         struct arena *mem);
/* Returns whether the service runs as the shared user, and one of the teams may run it. */
bool shared_user_is_exposed(const struct team_roles *teams, const struct catalog *c,
                            const struct service *s);

#endif
