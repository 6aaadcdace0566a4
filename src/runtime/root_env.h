#ifndef KITH_RUNTIME_ROOT_ENV_H
#define KITH_RUNTIME_ROOT_ENV_H
/*
 * The environment of a program that kithd starts with its own privileges on behalf of a service. It is fixed. A
 * service's variables pass through it under a prefix, which no library or program interprets, and get their names back
 * only for the last exec, after the user has been changed.
 */
#include "base/arena.h"
#include "wire/gen/member.h"

#define ROOT_ENV_PATH "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

/* `own`: NAME=VALUE strings that come from Kith itself, up to a NULL; may be NULL. In mem. */
char **root_env_make(char *const *own, const struct pair *service, uint32_t service_n,
                     struct arena *mem);

/* The service's variables in `env`, in mem. The kithd of an earlier release passes them without the prefix, until it is
 * restarted: then the result is `env` itself. */
char **root_env_of_service(char **env, struct arena *mem);

#endif
