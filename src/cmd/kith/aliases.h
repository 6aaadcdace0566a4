#ifndef KITH_CMD_KITH_ALIASES_H
#define KITH_CMD_KITH_ALIASES_H
/*
 * The names of commands. A command keeps the name that it was released with, in its table, in proto/, over ssh and for
 * scripts. Aliases place rare commands under a noun, and make the others follow one pattern: NOUN ls, show, create, rm.
 */
#include "cmd/kith/kith.h"

#define COMMAND_WORDS_MAX 3 /* of a name */

struct command_name {
    const char *text;
    const struct verb *verb;
    bool hidden; /* it works, but no text uses it */
};

struct command_names {
    const struct command_name *items;
    size_t count;
};

/* Returns the command with the longest alias that matches the first arguments, and that alias's number of words.
 * Returns NULL if there is none. */
const struct verb *aliases_find(const struct args *args, int *ret_words);
/* The name that help shows. */
const char *aliases_preferred_name(const struct verb *verb);
/* Returns all names of all commands but the internal ones, in alphabetical order. */
struct command_names aliases_list_names(struct arena *mem);

/* Turns `kith service ls` and the like into the command that lists, unless the cluster has an object called ls. */
void aliases_resolve_ls(struct kith *k);

#endif
