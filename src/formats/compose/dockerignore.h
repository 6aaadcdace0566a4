#ifndef KITH_COMPOSE_DOCKERIGNORE_H
#define KITH_COMPOSE_DOCKERIGNORE_H
/*
 * Decides which files belong to a build context, by the section ".dockerignore files" of Docker's manual. Paths are
 * relative to the context, without "./".
 */
#include "lib/base/arena.h"

struct dockerignore;

/* Returns the files that may have the rules, NULL-terminated. The first that exists applies. `dockerfile` is a path,
 * or NULL. Docker does not read those that end in .containerignore. */
const char *const *dockerignore_list_files(const char *context, const char *dockerfile,
                                           struct arena *mem);

/* Returns NULL, which excludes nothing, if the text has no pattern. */
const struct dockerignore *dockerignore_parse(struct bytes text, struct arena *mem);

bool dockerignore_excludes(const struct dockerignore *rules, const char *path);

/* Whether an exception may include something below an excluded directory. It errs towards true. */
bool dockerignore_may_include_below(const struct dockerignore *rules, const char *directory);

/* Whether an exception has a wildcard in its directories. */
bool dockerignore_has_wildcard_exception(const struct dockerignore *rules);

#endif
