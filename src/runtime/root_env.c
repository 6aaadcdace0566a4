#include "runtime/root_env.h"

#include <string.h>

#define PREFIX   "KITH_ENV_"
#define PREFIXED "KITH_ENV=prefixed"
#define FIXED_N  3

static size_t count(char *const *list)
{
    size_t n = 0;

    while (list && list[n])
        n++;
    return n;
}

char **root_env_make(char *const *own, const struct pair *service, uint32_t service_n,
                     struct arena *mem)
{
    static const char *const fixed[FIXED_N] = {PREFIXED, ("PATH=" ROOT_ENV_PATH), "LANG=C.UTF-8"};
    size_t own_n = count(own);
    char **env = arena_array(mem, FIXED_N + own_n + service_n + 1, sizeof(*env)), **next = env;

    for (size_t i = 0; i < FIXED_N; i++)
        *next++ = arena_printf(mem, "%s", fixed[i]);
    for (size_t i = 0; i < own_n; i++)
        *next++ = own[i];
    for (uint32_t i = 0; i < service_n; i++)
        *next++ = arena_printf(mem, PREFIX BYTES_FMT "=" BYTES_FMT, BYTES_ARG(service[i].key),
                               BYTES_ARG(service[i].value));
    return env;
}

char **root_env_of_service(char **env, struct arena *mem)
{
    if (!env[0] || strcmp(env[0], PREFIXED) != 0)
        return env;
    char **service = arena_array(mem, count(env), sizeof(*service)), **next = service;

    for (; *env; env++) {
        if (strncmp(*env, PREFIX, strlen(PREFIX)) == 0)
            *next++ = *env + strlen(PREFIX);
    }
    return service;
}
