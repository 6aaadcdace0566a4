#ifndef KITH_SHELL_RUNSECRETS_H
#define KITH_SHELL_RUNSECRETS_H
/*
 * An instance's secrets, between kithd and kith-run. They never touch the run directory: kithd hands them over in a
 * file that has no name and is in memory only (memfd_create(2)), as RUNSECRETS_FD. kith-run holds it as long as it
 * lives, and whoever runs a check or a command beside the instance reads it there, also after a restart of kithd.
 *
 * Secrets that are given as files lie in a folder in /dev/shm. Where kith-run may, it mounts a tmpfs over that folder
 * which only the instance sees, and which goes with its last process.
 */
#include "base/arena.h"
#include "wire/gen/run.h"

#include <sys/types.h>

#define RUNSECRETS_FD    5
#define RUNSECRETS_BOXED "/run/secrets" /* where a container finds the folder */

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

char *runsecrets_folder(const struct ulid *instance, struct arena *mem);
/* Removes that folder, if there is one of this user's. */
void runsecrets_remove(const struct ulid *instance);

#endif
