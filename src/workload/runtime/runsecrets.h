#ifndef KITH_SHELL_RUNSECRETS_H
#define KITH_SHELL_RUNSECRETS_H
/*
 * Passes an instance's secrets from kithd to kith-run. They never touch the run directory: kithd passes them in an
 * anonymous in-memory file (memfd_create(2)), as RUNSECRETS_FD. kith-run keeps it open until it exits. Checks and
 * commands for the instance read the secrets from there, also after a restart of kithd.
 *
 * Secrets that are provided as files are stored in a directory in /dev/shm. If it has the privileges, kith-run mounts a
 * tmpfs over that directory, which only the instance sees and which disappears with its last process.
 */
#include "core/wire/gen/run.h"
#include "lib/base/arena.h"

#include <sys/types.h>

#define RUNSECRETS_FD           5
#define RUNSECRETS_IN_CONTAINER "/run/secrets" /* mount point of that directory in a container */

/* Returns an error message if a secret cannot be passed in the requested form, otherwise NULL. */
const char *runsecrets_validate(const struct run_secrets *all, struct arena *mem);
/* Writes the secrets to a new close-on-exec memfd. Returns it, or -1 with errno. */
int runsecrets_to_memfd(const struct run_secrets *all);
/* Reads into `mem` the secrets that the process `runner` holds, or this process if it is 0. Returns false if it has
 * none for this instance. */
bool runsecrets_get(struct run_secrets *ret, pid_t runner, const struct ulid *instance,
                    struct arena *mem);

/* The value of the secret with that name; empty: there is none. */
struct bytes runsecrets_value(const struct run_secrets *all, struct bytes name);

bool runsecrets_have_files(const struct run_secrets *all);
/* Returns the environment variable for one secret: its value without the final newline, as with a shell's $(...), or
 * the path of its file. */
struct pair runsecrets_variable(const struct run_secrets *all, uint32_t number, bool in_container,
                                struct arena *mem);
/* Adds the secrets to the environment in `intent`, the specification of a plain (non-container) process. That intent
 * must never be stored afterwards. */
void runsecrets_add_to_env(struct run_intent *intent, const struct run_secrets *all,
                           struct arena *mem);

char *runsecrets_directory(const struct ulid *instance, struct arena *mem);
/* Removes the instance's secrets directory, if the current user owns it. */
void runsecrets_remove(const struct ulid *instance);

#endif
