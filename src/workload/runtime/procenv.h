#ifndef KITH_SHELL_PROCENV_H
#define KITH_SHELL_PROCENV_H
/*
 * What an instance's process gets: its data directory, its environment, and ${data} resolved in its arguments and
 * values. The state machine has resolved all other variables; only the host knows its paths.
 */
#include "core/wire/effect.h"
#include "core/wire/gen/member.h"
#include "core/wire/gen/run.h"
#include "lib/base/arena.h"

/* DATA/data/SERVICE/SLOT; NULL when service or slot cannot be names of folders. */
char *procenv_data_dir(struct arena *mem, const char *data, struct bytes service,
                       struct bytes slot);

struct procenv_directories {
    const char *data, *artifact; /* NULL: there is none, and it is left as it is */
};
/* Those of an instance of the daemon whose folder is `data`; in mem. */
struct procenv_directories procenv_directories(struct arena *mem, const char *data,
                                               const struct run_intent *intent);

/* Its reference in the store of images (images.h); len 0: there is none. */
struct bytes procenv_artifact(struct arena *mem, const struct artifact_spec *a);

/* `text` with every ${data} and ${artifact} replaced, and ${$} by a dollar sign. */
struct bytes procenv_resolve(struct arena *mem, struct bytes text,
                             const struct procenv_directories *folders);

/* The same program with all that resolved; in mem. */
struct hook_spec procenv_hook(struct arena *mem, const struct hook_spec *hook,
                              const struct procenv_directories *folders);

/*
 * Fills argv and env of *ret. The environment is PATH, LANG, HOME, the marker of the instance
 * (rundir.h) and then `env`; nothing of the daemon's own gets through. Lies in mem.
 */
void procenv_fill(struct run_intent *ret, struct arena *mem,
                  const struct procenv_directories *folders, const struct bytes *argv,
                  uint32_t argv_n, const struct pair *env, uint32_t env_n);

/* ---- privileged programs ---- */

/*
 * The environment of a program that kithd starts with its own privileges on behalf of a service. It is fixed. A
 * service's variables pass through it under a prefix, which no library or program interprets, and get their names back
 * only for the last exec, after the user has been changed.
 */

#define ROOT_ENV_PATH "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

/* `own`: NAME=VALUE strings that come from Kith itself, up to a NULL; may be NULL. In mem. */
char **root_env_make(char *const *own, const struct pair *service, uint32_t service_n,
                     struct arena *mem);

/* The service's variables in `env`, in mem. The kithd of an earlier release passes them without the prefix, until it is
 * restarted: then the result is `env` itself. */
char **root_env_of_service(char **env, struct arena *mem);

#endif
