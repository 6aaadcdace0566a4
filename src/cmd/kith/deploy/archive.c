#include "cmd/kith/deploy/archive.h"

#include "client/admin/host_config.h"
#include "client/deploy/project_client.h"
#include "client/deploy/pushing.h"
#include "client/diagnose/host_checks.h"
#include "formats/spec/units.h"
#include "lib/os/outbound_proxy.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* ---- the client ---- */

int archive_deploy_on_host(struct kith *k)
{
    struct arena mem = {0};
    int status =
        project_client_exec(&k->conn, args_format_for_host(&k->args, "deploy", &mem), &mem);

    arena_deinit(&mem);
    return status;
}

static int refuse_archive_flags(const struct kith *k)
{
    static const enum flag_id flags[] = {FLAG_ENV, FLAG_SIZE, FLAG_BUILD_MEMORY, FLAG_BUILD_CACHE,
                                         FLAG_BUILDER_IMAGE};

    for (size_t i = 0; i < sizeof(flags) / sizeof(*flags); i++) {
        if (args_has(&k->args, flags[i]))
            return kith_usage(k, "--%s needs --archive or --builder " PUSHING_HOST_BUILDER,
                              args_flags[flags[i]].name);
    }
    return KITH_DONE;
}

/* ---- the host ---- */

static int parse_size(const struct kith *k, enum flag_id id, uint64_t default_bytes, uint64_t *ret)
{
    const char *text = k->args.text[id];

    *ret = text ? 0 : default_bytes;
    if (text && strcmp(text, "0") != 0 && units_parse_size(bytes_str(text), ret))
        return kith_usage(k, "--%s %s: expected a size, such as 2GiB", args_flags[id].name, text);
    return KITH_DONE;
}

/* Builds use the daemon's disk and its proxy. */
static void apply_host_config(struct build_sandbox *s)
{
    const char *chosen = getenv("KITH_BUILD_DIR");
    struct config config = host_config_load(s->mem);

    s->base = chosen && *chosen
                  ? chosen
                  : arena_printf(s->mem, "%s/builds", host_checks_data_directory(&config, s->mem));
    char **env =
        config.proxy.len ? outbound_proxy_make_env(config.proxy, config.no_proxy, s->mem) : NULL;

    for (; env && *env; env++) {
        const char *name = strsep(env, "=");

        setenv(name, *env, /* overwrite= */ 1);
    }
}

static bool has_client(const struct kith *k)
{
    return strcmp(k->args.text[FLAG_ARCHIVE], PROJECT_CLIENT_ARCHIVE) == 0;
}

static int read_flags(struct kith *k, struct archive_deploy *a)
{
    const char *path = k->args.text[FLAG_ARCHIVE];
    struct archive_input *input = &a->project.input;

    if (geteuid() != 0)
        return kith_failed("--archive is for administrators, because builds run as root: use sudo");
    if (args_has(&k->args, FLAG_BUILDER))
        return kith_usage(k, "a deploy on a host uses buildah, and takes no --builder");
    if (!has_client(k) && !args_has(&k->args, FLAG_ORIGIN) && !args_has(&k->args, FLAG_STACK))
        return kith_usage(
            k, "an archive has no directory that could name its stack: add --origin or -p");
    if (parse_size(k, FLAG_SIZE, ARCHIVE_DEFAULT_MAX_BYTES, &input->max_bytes) ||
        parse_size(k, FLAG_BUILD_MEMORY, build_sandbox_default_memory(),
                   &a->sandbox.memory_bytes) ||
        parse_size(k, FLAG_BUILD_CACHE, BUILD_CACHE_DEFAULT_BYTES, &a->sandbox.cache_bytes))
        return KITH_USAGE;
    input->fd =
        has_client(k) || strcmp(path, "-") == 0 ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC);
    if (input->fd < 0)
        return kith_failed("cannot read %s: %s", path, strerror(errno));
    if (isatty(input->fd))
        return kith_usage(
            k, "the input is a terminal: pipe a tar archive into it, and run ssh without -t");
    a->project.variables = (struct compose_list){k->args.list[FLAG_ENV], k->args.list_n[FLAG_ENV]};
    a->sandbox.builder_image = k->args.text[FLAG_BUILDER_IMAGE];
    apply_host_config(&a->sandbox);
    return KITH_DONE;
}

/* The last part of the origin becomes the default name of the stack. */
static const char *choose_directory(const struct kith *k, struct arena *mem)
{
    char *path = arena_printf(
        mem, "/%s", k->args.text[args_has(&k->args, FLAG_ORIGIN) ? FLAG_ORIGIN : FLAG_STACK]);
    char *hash = strchr(path, '#');

    if (hash)
        *hash = '/';
    return path;
}

bool archive_begin_deploy(struct kith *k, struct compose_context *c, struct archive_deploy **ret,
                          int *ret_status)
{
    const char *builder =
        k->args.text[FLAG_BUILDER] ? k->args.text[FLAG_BUILDER] : getenv("KITH_BUILDER");

    if (!args_has(&k->args, FLAG_ARCHIVE)) {
        *ret_status = builder && strcmp(builder, PUSHING_HOST_BUILDER) == 0
                          ? archive_deploy_on_host(k)
                          : refuse_archive_flags(k);
        return *ret_status == KITH_DONE;
    }
    struct archive_deploy *a = *ret = arena_alloc(c->mem, sizeof(*a));

    a->sandbox.mem = c->mem;
    a->project.c = c;
    *ret_status = read_flags(k, a);
    if (*ret_status != KITH_DONE || !build_sandbox_enter(&a->sandbox, ret_status))
        return false;
    a->project.scratch = a->sandbox.directory;
    *ret_status = has_client(k)
                      ? sent_project_open_client(&a->project)
                      : sent_project_open_archive(&a->project, choose_directory(k, c->mem));
    k->uploads.hidden_prefix = a->project.mirror;
    return *ret_status == KITH_DONE;
}
