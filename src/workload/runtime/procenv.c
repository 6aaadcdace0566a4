#include "workload/runtime/procenv.h"

#include "lib/base/buf.h"
#include "workload/runtime/images.h"
#include "workload/runtime/rundir.h"

#include <string.h>

static bool is_dir_name(struct bytes name)
{
    if (name.len == 0 || name.data[0] == '.')
        return false;
    return memchr(name.data, '/', name.len) == NULL && memchr(name.data, 0, name.len) == NULL;
}

char *procenv_data_dir(struct arena *mem, const char *data, struct bytes service, struct bytes slot)
{
    if (!is_dir_name(service) || !is_dir_name(slot))
        return NULL;
    return arena_printf(mem, "%s/data/" BYTES_FMT "/" BYTES_FMT, data, BYTES_ARG(service),
                        BYTES_ARG(slot));
}

struct bytes procenv_artifact_ref(struct arena *mem, const struct artifact_spec *a)
{
    if (a->url.len == 0)
        return (struct bytes){0};
    return bytes_str(arena_printf(mem, IMAGES_ARTIFACT BYTES_FMT ":" BYTES_FMT,
                                  BYTES_ARG(a->sha256), BYTES_ARG(a->url)));
}

struct procenv_directories procenv_directories(struct arena *mem, const char *data,
                                               const struct run_intent *intent)
{
    struct procenv_directories ret = {.data = arena_str(mem, intent->data_dir)};
    char digest[IMAGES_DIGEST_MAX];
    if (images_get_artifact_dir(procenv_artifact_ref(mem, &intent->artifact), digest))
        ret.artifact = arena_printf(mem, "%s/images/%s/root", data, digest);
    return ret;
}

/* Returns the value of the variable at the start of `text`, or NULL. */
static const char *value_at(struct bytes text, const struct procenv_directories *dirs, size_t *len)
{
    const struct {
        const char *name, *value;
    } all[] = {{"${data}", dirs->data}, {"${artifact}", dirs->artifact}, {"${$}", "$"}};
    for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
        *len = strlen(all[i].name);
        if (all[i].value != NULL && bytes_starts(text, bytes_str(all[i].name)))
            return all[i].value;
    }
    return NULL;
}

struct bytes procenv_resolve(struct arena *mem, struct bytes text,
                             const struct procenv_directories *dirs)
{
    struct buf out = {0};
    size_t at = 0, len;
    while (at < text.len) {
        const char *value = text.data[at] == '$'
                                ? value_at(bytes_of(text.data + at, text.len - at), dirs, &len)
                                : NULL;
        if (value != NULL) { /* values are not expanded again */
            buf_str(&out, value);
            at += len;
        } else {
            buf_byte(&out, text.data[at++]);
        }
    }
    struct bytes resolved = arena_bytes(mem, buf_bytes(&out));
    buf_deinit(&out);
    return resolved;
}

static void set_variable(struct run_intent *r, struct pair *env, struct bytes key,
                         struct bytes value)
{
    for (uint32_t i = 0; i < r->env_n; i++) {
        if (bytes_equal(env[i].key, key)) {
            env[i].value = value;
            return;
        }
    }
    env[r->env_n++] = (struct pair){.key = key, .value = value};
}

struct hook_spec procenv_resolve_hook(struct arena *mem, const struct hook_spec *hook,
                                      const struct procenv_directories *dirs)
{
    struct hook_spec ret = {.timeout_ms = hook->timeout_ms, .argv_n = hook->argv_n};
    struct bytes *argv = arena_array(mem, hook->argv_n, sizeof *argv);
    for (uint32_t i = 0; i < hook->argv_n; i++)
        argv[i] = procenv_resolve(mem, hook->argv[i], dirs);
    ret.argv = argv;
    return ret;
}

void procenv_fill(struct run_intent *ret, struct arena *mem, const struct procenv_directories *dirs,
                  const struct bytes *argv, uint32_t argv_n, const struct pair *env, uint32_t env_n)
{
    struct bytes *args = arena_array(mem, argv_n, sizeof *args);
    for (uint32_t i = 0; i < argv_n; i++)
        args[i] = procenv_resolve(mem, argv[i], dirs);
    struct ulid_text *id = arena_alloc(mem, sizeof *id);
    *id = ulid_text(&ret->instance);
    struct pair *all = arena_array(mem, env_n + 4, sizeof *all);
    ret->env_n = 0;
    if (ret->container.image.len == 0) { /* a container has its own defaults */
        set_variable(ret, all, bytes_str("PATH"), bytes_str(ROOT_ENV_PATH));
        set_variable(ret, all, bytes_str("LANG"), bytes_str("C.UTF-8"));
        set_variable(ret, all, bytes_str("HOME"), ret->data_dir);
    }
    for (uint32_t i = 0; i < env_n; i++)
        set_variable(ret, all, env[i].key, procenv_resolve(mem, env[i].value, dirs));
    set_variable(ret, all, bytes_str(RUNDIR_MARKER), bytes_str(id->s));
    ret->argv = args;
    ret->argv_n = argv_n;
    ret->env = all;
}

/* ---- privileged programs ---- */

#define PREFIX   "KITH_ENV_"
#define PREFIXED "KITH_ENV=prefixed"
#define FIXED_N  3

static size_t count_strings(char *const *list)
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
    size_t own_n = count_strings(own);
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
    char **service = arena_array(mem, count_strings(env), sizeof(*service)), **next = service;

    for (; *env; env++) {
        if (strncmp(*env, PREFIX, strlen(PREFIX)) == 0)
            *next++ = *env + strlen(PREFIX);
    }
    return service;
}
