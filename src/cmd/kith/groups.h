#ifndef KITH_CMD_KITH_GROUPS_H
#define KITH_CMD_KITH_GROUPS_H
/* The verbs by task, as `kith --help`, the manual page and completion list them. */
#include "cmd/kith/kith.h"

#define GROUP_VERBS_MAX 20

struct verb_group {
    const char *title;
    const char *names[GROUP_VERBS_MAX]; /* of verbs, in order */
};

/* The last one holds every verb that no other names. */
extern const struct verb_group verb_groups[];
extern const size_t verb_groups_n;

/* The verbs of a group, one after another: begin with at = 0; NULL at the end. */
const struct verb *group_next(const struct verb_group *group, size_t *at);

#endif
