#ifndef KITH_CMD_KITH_RUN_SECRETS_H
#define KITH_CMD_KITH_RUN_SECRETS_H
/* kith-run's side of workload/runtime/runsecrets.h. Numeric return values are as for child_start(). */
#include "workload/runtime/runsecrets.h"

/* Reads them, if the intent says that there are any. Without a container they are added to its environment, and their
 * files are written. */
int secrets_begin(struct run_secrets *ret, struct run_intent *intent, struct arena *mem, char *why,
                  size_t why_size);

/* Writes those that are files, for this user alone to read. */
int secrets_put_files(const struct run_secrets *all, uid_t uid, gid_t gid, char *why,
                      size_t why_size);
/* Tells kith-init their variables (workload/runtime/init_call.h): runc would keep them in a file. */
int secrets_send_to_container(const struct run_secrets *all, int control, char *why,
                              size_t why_size);

void secrets_end(const struct run_secrets *all);

#endif
