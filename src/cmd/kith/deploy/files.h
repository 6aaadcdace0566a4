#ifndef KITH_CMD_KITH_FILES_H
#define KITH_CMD_KITH_FILES_H
/*
 * The service files that a command line names: files, "-" for standard input, and directories, whose *.yaml and *.yml
 * files are read in order of name. They form one set: a service may be defined in only one of them.
 */
#include "cmd/kith/kith.h"
#include "spec/service_file.h"

/* From all words behind the verb. What is read lies in `mem`, programs beside their file by absolute path
 * (spec/relative_paths.h). `then` is what errors lead to. KITH_DONE, or KITH_FAILED, which has been said. */
int files_read(struct kith *k, struct service_file *ret, struct arena *mem, const char *then);
int files_read_one(struct service_file *ret, const char *path, struct arena *mem, const char *then);

/* One that says something else, likewise; `then`: "the rules stay as they are". */
int files_read_other(const char *path, spec_reader *reader, void *ret, struct arena *mem,
                     const char *then);

#endif
