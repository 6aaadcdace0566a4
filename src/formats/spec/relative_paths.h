#ifndef KITH_SPEC_RELATIVE_PATHS_H
#define KITH_SPEC_RELATIVE_PATHS_H
/*
 * Programs next to their service file. A program or check that starts with ./ or ../ is relative to the directory of
 * the file that names it. Hosts do not know that directory, so `kith apply` sends the absolute path. Like any path, it
 * must be the same on every host.
 */
#include "formats/spec/service_file.h"

/* Makes the paths of such programs absolute, and also the local paths of mounts (client/deploy/upload.h). `path` is
 * the service file; for "-" the current directory is used. New lists and strings are allocated in `mem`. */
void relative_paths_resolve(struct service_file *file, const char *path, struct arena *mem);

#endif
