#ifndef KITH_CMD_KITH_RUN_SECRETS_H
#define KITH_CMD_KITH_RUN_SECRETS_H
/* Gives an instance the secrets that kithd has passed to kith-run (workload/runtime/runsecrets.h). Functions return
 * 0, or CHILD_INVALID or CHILD_HOST_ERROR with the reason in `why`. */
#include "workload/runtime/runsecrets.h"

/* Reads the secrets, if the intent has any. For a plain process, also adds them to its environment and writes their
 * files. */
int secrets_load(struct run_secrets *ret, struct run_intent *intent, struct arena *mem, char *why,
                 size_t why_size);

/* Writes the file secrets, readable only by this user. */
int secrets_put_files(const struct run_secrets *all, uid_t uid, gid_t gid, char *why,
                      size_t why_size);
/* Sends the secret variables and arguments to kith-init (workload/runtime/init_call.h), because runc would store
 * them in a file. */
int secrets_send_to_container(const struct run_secrets *all, int control, char *why,
                              size_t why_size);

void secrets_remove_files(const struct run_secrets *all);

#endif
