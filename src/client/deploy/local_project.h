#ifndef KITH_DEPLOY_LOCAL_PROJECT_H
#define KITH_DEPLOY_LOCAL_PROJECT_H
/* Connects src/formats/compose, which does no input or output, to the files, the environment and the stderr of this
 * process. */
#include "formats/compose/translate.h"

extern const struct compose_files local_project_files;

/* Options with this process's files, environment and working directory. The caller adds the user's choices. */
struct compose_options local_project_options(struct arena *mem);

/* For struct compose_resolver: inspects images from this machine, without a cluster. `arg` is unused. */
bool local_project_inspect(void *arg, struct image_metadata *images, uint32_t count,
                           struct arena *mem, struct buf *why);

/* Prints the warnings and errors that the context has collected, and empties it. KITH_FAILED if there were errors:
 * `consequence` is then the last line. */
int local_project_report(struct compose_context *c, const char *consequence);

#endif
