#ifndef KITH_COMPOSE_ORIGIN_H
#define KITH_COMPOSE_ORIGIN_H
/*
 * Identifies where a project comes from. Many repositories have a directory `deploy`, so their stacks would all get
 * that name. The origin distinguishes them, and is the same for every checkout of one repository.
 */
#include "formats/compose/project.h"

/* HOST/REPOSITORY#PATH in a git checkout with the remote `origin`, without credentials; else the directory. */
const char *compose_origin(const struct compose_project *project, struct arena *mem);
/* The commit that is checked out, whether or not files differ from it; "" if it is not known. */
const char *compose_commit(const struct compose_project *project, struct arena *mem);

#endif
