#ifndef KITH_SHELL_PROCENV_H
#define KITH_SHELL_PROCENV_H
/*
 * Builds the data directory's path, the arguments and the environment of an instance's process, with ${data} and
 * ${artifact} resolved. The state machine has resolved all other variables; only the host knows its paths. Results are
 * allocated in `mem`.
 */
#include "core/wire/effect.h"
#include "core/wire/gen/member.h"
#include "core/wire/gen/run.h"
#include "lib/base/arena.h"

/* Returns DATA/data/SERVICE/SLOT, or NULL if service or slot is not a valid directory name. */
char *procenv_data_dir(struct arena *mem, const char *data, struct bytes service,
                       struct bytes slot);

struct procenv_directories {
    const char *data, *artifact; /* NULL leaves the variable unresolved */
};
/* Returns an instance's directories. `data` is the daemon's data directory. */
struct procenv_directories procenv_directories(struct arena *mem, const char *data,
                                               const struct run_intent *intent);

/* Returns the artifact's reference in the image store (images.h). Empty without an artifact. */
struct bytes procenv_artifact_ref(struct arena *mem, const struct artifact_spec *a);

/* `text` with every ${data} and ${artifact} replaced, and ${$} by a dollar sign. */
struct bytes procenv_resolve(struct arena *mem, struct bytes text,
                             const struct procenv_directories *dirs);

/* Returns a copy of the hook with its arguments resolved. */
struct hook_spec procenv_resolve_hook(struct arena *mem, const struct hook_spec *hook,
                                      const struct procenv_directories *dirs);

/*
 * Fills argv and env of *ret. The environment has PATH, LANG and HOME (except in a container), `env`, and the
 * instance's marker (rundir.h). Nothing is inherited from the daemon.
 */
void procenv_fill(struct run_intent *ret, struct arena *mem, const struct procenv_directories *dirs,
                  const struct bytes *argv, uint32_t argv_n, const struct pair *env,
                  uint32_t env_n);

/* ---- privileged programs ---- */

/*
 * The environment of a program that kithd starts with its own privileges on behalf of a service. It is fixed. A
 * service's variables pass through it under a prefix, which no library or program interprets, and get their names back
 * only for the last exec, after the user has been changed.
 */

#define ROOT_ENV_PATH "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

/* `own` is an optional NULL-terminated list of Kith's own NAME=VALUE strings. */
char **root_env_make(char *const *own, const struct pair *service, uint32_t service_n,
                     struct arena *mem);

/* Extracts the service's variables from `env`. A kithd of an earlier release, which runs until it is restarted,
 * passes them without the prefix; then this returns `env` itself. */
char **root_env_of_service(char **env, struct arena *mem);

#endif
