#ifndef KITH_COMPOSE_DOCKERIGNORE_H
#define KITH_COMPOSE_DOCKERIGNORE_H
/*
 * Finds files of a build context that need not be sent, by the section ".dockerignore files" of Docker's manual. The
 * builder applies the same file again, so in case of doubt a file is sent.
 */
#include "lib/base/arena.h"

struct dockerignore;

/* Returns NULL, which excludes nothing, if the text has no pattern. */
const struct dockerignore *dockerignore_parse(struct bytes text, struct arena *mem);

/* `path` is relative to the context, without "./". */
bool dockerignore_excludes(const struct dockerignore *rules, const char *path);

#endif
