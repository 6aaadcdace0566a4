#ifndef KITH_BASE_NAME_SYNTAX_H
#define KITH_BASE_NAME_SYNTAX_H
/* The rules for names that users choose, and that become parts of DNS names, paths and environments. */
#include "lib/base/arena.h"

/* ---- DNS labels and variables ---- */

/* 1 to 63 lower case letters, digits and inner hyphens: a label of DNS (RFC 1123). */
bool label_is_valid(struct bytes name);

/* A valid shell variable name: letters, digits and _, not starting with a digit. */
bool label_is_variable(struct bytes name);

/* ---- relative paths ---- */

/*
 * NAME/NAME/...: at least one name, none of them empty, "." or "..", and no control characters. Without symbolic links,
 * such a path stays below the directory in which it starts.
 */
bool relpath_is_valid(struct bytes path);

/* ---- stacks ---- */

/* Names of stacks and of their services, on which clients and hosts have to agree. */

#define STACK_NAME_RULE                                                                            \
    "a stack's name has 1 to 64 lowercase letters, digits, _ and -, and starts with a letter or digit"

/* Placeholders for command arguments in the service's sealed (encrypted) bundle. kith-init replaces them inside the
 * container. */
#define SEALED_ENTRYPOINT  "<sealed entrypoint>"
#define SEALED_COMMAND     "<sealed command>"
#define SEALED_HEALTHCHECK "<sealed healthcheck>"
#define SEALED_PRE_STOP    "<sealed pre_stop>"
/* A mount of kind secret with this prefix names a file of the bundle. No secret of the cluster can have such a name. */
#define SEALED_FILE_PREFIX "bundle."

/* The key under `meta` by which `kith import compose` records a service's project. */
#define IMPORTED_FROM "compose.project"

/* A tag that every host has, with the host's name as the value. Swarm's constraints use the same key. */
#define HOST_NAME_TAG "node.hostname"

bool stack_name_is_valid(struct bytes name);

/* STACK-SERVICE as a DNS label: lowercase, with hyphens for other characters. A name over 63 bytes is shortened, and
 * ends with a hash. */
struct bytes stack_full_name(struct arena *mem, struct bytes stack, struct bytes service);

#endif
