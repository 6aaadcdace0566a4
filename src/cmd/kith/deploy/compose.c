/* `kith compose config` and `kith compose keys`, and access to the local files of a Compose project. */
#include "cmd/kith/deploy/compose.h"

#include "cmd/kith/object.h"
#include "compose/deployment.h"
#include "compose/key_table.h"
#include "compose/model_json.h"
#include "image/image_inspect.h"
#include "os/file.h"

#include <errno.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static int read_local(void *arg, const char *path, struct buf *ret)
{
    int result =
        file_read(ret, strcmp(path, "-") == 0 ? "/dev/stdin" : path, COMPOSE_FILE_MAX_BYTES);

    (void)arg;
    return result == FILE_ABSENT ? -ENOENT : result == FILE_TOO_LONG ? -EFBIG : result;
}

static enum compose_file_type local_type(void *arg, const char *path)
{
    struct stat st;

    (void)arg;
    if (stat(path, &st) != 0) /* what cannot be examined must not pass for absent */
        return errno == ENOENT || errno == ENOTDIR ? COMPOSE_ABSENT : COMPOSE_SPECIAL;
    return S_ISREG(st.st_mode)   ? COMPOSE_REGULAR
           : S_ISDIR(st.st_mode) ? COMPOSE_DIRECTORY
                                 : COMPOSE_SPECIAL;
}

static struct compose_list list_flag(const struct kith *k, enum flag_id id)
{
    return (struct compose_list){k->args.list[id], k->args.list_n[id]};
}

struct compose_options compose_options_of(const struct kith *k, struct arena *mem)
{
    char here[PATH_MAX];

    return (struct compose_options){
        .files = {.read = read_local, .type = local_type},
        .working_directory = arena_printf(mem, "%s", getcwd(here, sizeof(here)) ? here : "/"),
        .environment = (const char *const *)environ,
        .paths = list_flag(k, FLAG_COMPOSE_FILE),
        .env_files = list_flag(k, FLAG_ENV_FILE),
        .profiles = list_flag(k, FLAG_PROFILE),
        .name = k->args.text[FLAG_STACK],
    };
}

struct translate_options compose_translate_options_of(const struct kith *k)
{
    return (struct translate_options){.ignore = list_flag(k, FLAG_IGNORE),
                                      .publish = list_flag(k, FLAG_PUBLISH)};
}

bool compose_inspect(void *k, struct image_facts *images, uint32_t count, struct arena *mem,
                     struct buf *why)
{
    (void)k;
    return image_inspect(images, count, COMPOSE_INSPECT_TIMEOUT_S, mem, why);
}

int compose_report(struct compose_context *c, const char *consequence)
{
    char *rest = arena_str(c->mem, buf_bytes(&c->warnings));

    for (const char *line; (line = strsep(&rest, "\n")) != NULL && *line;)
        kith_tell("warning: %s", line);
    kith_tell_report(&c->errors);
    compose_context_deinit(c);
    return c->errors_n ? kith_failed("%s", consequence) : KITH_DONE;
}

int kith_compose_config(struct kith *k)
{
    struct compose_options options = compose_options_of(k, &k->mem);
    struct compose_context c = {.mem = &k->mem};
    struct compose_project project;

    (void)compose_load(&project, &c, &options);
    if (compose_report(&c, "the Compose project is invalid"))
        return KITH_FAILED;
    if (!object_wanted(k))
        k->args.format = VIEW_YAML;
    object_show(k, compose_model_json(&project, &k->mem));
    return kith_print(k);
}

int kith_compose_keys(struct kith *k)
{
    compose_keys_print(&k->out);
    return kith_print(k);
}
