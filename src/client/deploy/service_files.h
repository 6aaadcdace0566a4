#ifndef KITH_DEPLOY_SERVICE_FILES_H
#define KITH_DEPLOY_SERVICE_FILES_H
/*
 * Reads the user's files, and reports their errors on stderr with file, line and column.
 *
 * Functions return KITH_DONE or KITH_FAILED. Results are allocated in `mem`. `consequence` is appended to the last line
 * of an error.
 */
#include "formats/spec/service_file.h"

/* Reads files, "-" for standard input, and directories, whose *.yaml and *.yml files are read in order of name. They
 * form one set: a service may be defined in only one of them. Paths that are relative to a file become absolute
 * (formats/spec/relative_paths.h). `consequence` is empty, or like ": nothing was applied". */
int service_files_read(struct service_file *ret, const char *const *paths, size_t paths_n,
                       struct arena *mem, const char *consequence);
int service_files_read_one(struct service_file *ret, const char *path, struct arena *mem,
                           const char *consequence);

/* Reads a file of another kind with the given parser. `consequence` is like "the rules stay as they are". */
int files_read_other(const char *path, spec_reader *reader, void *ret, struct arena *mem,
                     const char *consequence);

#endif
