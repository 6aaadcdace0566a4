#ifndef KITH_COMPOSE_ORIGIN_H
#define KITH_COMPOSE_ORIGIN_H
/*
 * Where a project comes from. Many repositories have a directory `deploy`, and each would name its stack so. The origin
 * tells them apart, and is the same for every checkout of one repository.
 */
#include "formats/compose/project.h"

/* HOST/REPOSITORY#PATH in a git checkout with the remote `origin`, without credentials; else the directory. */
const char *compose_origin(const struct compose_project *project, struct arena *mem);

#endif
