#ifndef KITH_CMD_KITH_GROUPS_H
#define KITH_CMD_KITH_GROUPS_H
/* The commands by task, as help, the manual page and completion list them. */
#include "cmd/kith/kith.h"

#define GROUP_VERBS_MAX 28

struct verb_group {
    const char *topic; /* for `kith help`; no command has this name */
    const char *title;
    /* Commands, in order. "NOUN *" expands to its subcommands, in the order of their table. */
    const char *names[GROUP_VERBS_MAX];
};

/* Every command but the internal ones is in exactly one of these. */
extern const struct verb_group verb_groups[];
extern const size_t verb_groups_n;
/* The groups that `kith --help` shows. */
extern const struct verb_group everyday_groups[];
extern const size_t everyday_groups_n;

/* Iterates over the commands of a group. Start with *at = 0. Returns NULL at the end. */
const struct verb *group_next(const struct verb_group *group, size_t *at);
/* True for a command that only Kith itself runs. Such commands are not listed. */
bool group_is_internal(const struct verb *verb);

#endif
