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
#define RUNSECRETS_IN_CONTAINER "/run/secrets" /* where a container finds the folder */

/* NULL, or why they cannot be given as they are to be. */
const char *runsecrets_problem(const struct run_secrets *all, struct arena *mem);
/* The descriptor, close-on-exec; -1 with errno. */
int runsecrets_hold(const struct run_secrets *all);
/* Those that the process `runner` holds; 0: this one. False: it holds none of this instance. *ret points into mem. */
bool runsecrets_get(struct run_secrets *ret, pid_t runner, const struct ulid *instance,
                    struct arena *mem);

/* The value of the secret with that name; empty: there is none. */
struct bytes runsecrets_value(const struct run_secrets *all, struct bytes name);

bool runsecrets_have_files(const struct run_secrets *all);
/* The variable that one gives: the value without the end of its last line, as a shell's $(...) has it, or the path of
 * its file. */
struct pair runsecrets_variable(const struct run_secrets *all, uint32_t number, bool boxed,
                                struct arena *mem);
/* Adds all of them to the environment of an intent without a container, which then must not be written anywhere. */
void runsecrets_add(struct run_intent *intent, const struct run_secrets *all, struct arena *mem);

char *runsecrets_directory(const struct ulid *instance, struct arena *mem);
/* Removes that folder, if there is one of this user's. */
void runsecrets_remove(const struct ulid *instance);

#endif
