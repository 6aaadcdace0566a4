#ifndef KITH_CMD_KITH_DEPLOY_FILES_H
#define KITH_CMD_KITH_DEPLOY_FILES_H
/* The service files that a command line names. */
#include "client/deploy/service_files.h"
#include "cmd/kith/kith.h"

/* Calls service_files_read() with all positional arguments. Local files that the services mount are added to
 * k->uploads. `suffix` is appended to the error message. */
int files_read(struct kith *k, struct service_file *ret, struct arena *mem, const char *suffix);

#endif
