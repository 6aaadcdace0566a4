#include "workload/image/image_builder.h"

#include "lib/base/ascii.h"
#include "lib/os/file.h"
#include "workload/runtime/architecture.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#define BUILDKIT            "DOCKER_BUILDKIT"
#define REGISTRIES_CONF     "CONTAINERS_REGISTRIES_CONF"
#define SEARCH_KEY          "unqualified-search-registries"
#define CONF_MAX_BYTES      (1 << 20)
#define VERSION_PART_MAX    999
#define ID_MAX_BYTES        256
#define FIXED_ARGUMENTS_MAX 18
#define BUILDAH_ULIMIT      1048576

static const char *const names[] = {"docker", "podman", "buildah"};

bool image_builder_parse(enum builder_kind *ret, const char *name)
{
    for (*ret = BUILDER_DOCKER; *ret < BUILDER_ANY; ++*ret) {
        if (name && strcmp(name, names[*ret]) == 0)
            return true;
    }
    return !name || !*name;
}

const char *image_builder_name(enum builder_kind kind)
{
    return kind < BUILDER_ANY ? names[kind] : "a builder";
}

const char *image_builder_describe(const struct image_builder *b, struct arena *mem)
{
    if (b->kind == BUILDER_DOCKER)
        return b->version == BUILDER_CLASSIC ? "docker without BuildKit" : "docker";
    return arena_printf(mem, "%sbuildah %u.%u", b->kind == BUILDER_PODMAN ? "podman's " : "",
                        b->version / BUILDAH_VERSION(1, 0), b->version % BUILDAH_VERSION(1, 0));
}

/* ---- detection ---- */

/* `flag` may be followed by =VALUE. */
static bool has_flag(const struct image_builder *b, const char *flag)
{
    size_t len = strcspn(flag, "=");

    for (const char *at = b->help; (at = strstr(at, "--")) != NULL; at += 2) {
        if (strncmp(at, flag, len) == 0 && at[len] == ' ')
            return true;
    }
    return false;
}

static bool read_help(struct image_builder *b, struct image_work *w)
{
    struct image_command c = {.argv = (const char *[]){names[b->kind], "build", "--help", NULL},
                              .variables = (const char *[]){b->variable, NULL}};
    bool ok = image_work_run(w, &c);

    b->help = c.printed;
    return ok &&
           (has_flag(b, "--iidfile") || image_work_fail(w, "%s cannot build", names[b->kind]));
}

static bool read_buildah_version(struct image_builder *b, struct image_work *w)
{
    const char *const buildah[] = {"buildah", "--version", NULL};
    const char *const podman[] = {"podman", "info", "--format={{.Host.BuildahVersion}}", NULL};
    struct image_command c = {.argv = b->kind == BUILDER_PODMAN ? podman : buildah};
    uint64_t major, minor;

    if (!image_work_run(w, &c))
        return false;
    struct bytes text = bytes_str(c.printed + strcspn(c.printed, "0123456789"));
    bool ok =
        ascii_take_number(&text, VERSION_PART_MAX, &major) && bytes_starts(text, bytes_str("."));

    text = ascii_trim(text, ".");
    if (!ok || !ascii_take_number(&text, VERSION_PART_MAX, &minor))
        return image_work_fail(w, "%s has no version of buildah in \"%s\"", names[b->kind],
                               c.printed);
    b->version = BUILDAH_VERSION((unsigned)major, (unsigned)minor);
    return true;
}

static bool probe_docker(struct image_builder *b, struct image_work *w)
{
    struct image_command version = {.argv = (const char *[]){"docker", "version", NULL}};

    if (!image_work_run(w, &version)) /* fails unless Docker's daemon is reachable */
        return false;
    if (strstr(version.printed, "Podman"))
        return image_work_fail(w, "docker is an alias of podman");
    /* Before Docker 23, BuildKit must be enabled explicitly. Since then it needs the buildx plugin. */
    b->variable = getenv(BUILDKIT) ? NULL : BUILDKIT "=1";
    if (read_help(b, w))
        return true;
    b->variable = NULL;
    return read_help(b, w);
}

bool image_builder_probe(struct image_builder *ret, struct image_work *w, enum builder_kind kind)
{
    const char *isolation = getenv("BUILDAH_ISOLATION");

    *ret = (struct image_builder){.kind = kind, .launcher = w->launcher};
    if (kind != BUILDER_DOCKER) {
        ret->uses_chroot = isolation && strcmp(isolation, "chroot") == 0;
        return read_help(ret, w) && read_buildah_version(ret, w);
    }
    if (!probe_docker(ret, w))
        return false;
    ret->version = has_flag(ret, "--secret") ? BUILDER_BUILDKIT : BUILDER_CLASSIC;
    return true;
}

bool image_builder_find(struct image_builder *ret, struct image_work *w, enum builder_kind wanted)
{
    const char *reasons = "";

    for (enum builder_kind kind = BUILDER_DOCKER; kind < BUILDER_ANY; kind++) {
        if (wanted != BUILDER_ANY && wanted != kind)
            continue;
        if (image_builder_probe(ret, w, kind))
            return true;
        reasons = arena_printf(&w->mem, "%s\n  %s", reasons, buf_cstr(&w->why));
    }
    return image_work_fail(
        w,
        "`build` needs a builder that works on this machine:%s\nInstall one, such as with `apt install buildah`, build on a host with --builder host, or deploy with --no-build",
        reasons);
}

/* ---- building ---- */

bool image_builder_omits(const struct image_builder *b, const struct build_option *option)
{
    if (b->kind == BUILDER_DOCKER ||
        !bytes_starts(bytes_str(option->argument), bytes_str("--cache-")))
        return false;
    const char *equals = strchr(option->argument, '='), *value = equals ? equals + 1 : "";
    const char *slash = strrchr(value, '/');

    return strchr(value, '=') || strchr(slash ? slash : value, ':');
}

bool image_builder_check(const struct image_builder *b, struct image_work *w,
                         const struct compose_build *build)
{
    if (*build->context == '/' && access(build->context, X_OK) != 0)
        return image_work_fail(w, "%s: cannot use the build context %s: %s", build->service,
                               build->context, strerror(errno));
    for (const struct build_option *o = build->options; o; o = o->next) {
        if (!image_builder_omits(b, o) && !has_flag(b, o->argument))
            return image_work_fail(
                w,
                "%s: %s cannot be honoured: this %s has no `build %.*s`. Upgrade it, or choose another with --builder (--ignore %s deploys without it)",
                build->service, o->key, names[b->kind], (int)strcspn(o->argument, "="), o->argument,
                o->key);
    }
    return true;
}

/* The tables of version 1 count too, because they cannot be combined with the key. */
static bool configures_search(char *conf)
{
    for (const char *line; (line = strsep(&conf, "\n")) != NULL;) {
        struct bytes text = bytes_str(line + strspn(line, " \t\"'"));

        if (bytes_starts(text, bytes_str(SEARCH_KEY)) ||
            bytes_starts(text, bytes_str("[registries")))
            return true;
    }
    return false;
}

/* Debian gives podman and buildah no registry for `FROM nginx`. Returns the variable that selects a copy of
 * registries.conf with Docker Hub for that, or NULL to leave it as it is. Drop-in files still override the copy. */
static const char *add_search_registry(struct image_work *w)
{
    const char *home = getenv("HOME"), *path = NULL;
    struct buf conf = {0};

    if (getenv(REGISTRIES_CONF) || getenv("REGISTRIES_CONFIG_PATH"))
        return NULL;
    int r = home ? file_read(&conf,
                             arena_printf(&w->mem, "%s/.config/containers/registries.conf", home),
                             CONF_MAX_BYTES)
                 : FILE_ABSENT;

    if (r == FILE_ABSENT)
        r = file_read(&conf, "/etc/containers/registries.conf", CONF_MAX_BYTES);
    if ((r == 0 || r == FILE_ABSENT) && !configures_search(arena_str(&w->mem, buf_bytes(&conf))))
        path = image_work_write_file(
            w,
            bytes_str(arena_printf(&w->mem, SEARCH_KEY " = [\"docker.io\"]\n%s", buf_cstr(&conf))));
    buf_deinit(&conf);
    return path ? arena_printf(&w->mem, REGISTRIES_CONF "=%s", path) : NULL;
}

static const char *read_id(struct image_work *w, const char *path)
{
    struct buf text = {0};
    bool ok = file_read(&text, path, ID_MAX_BYTES) == 0 && text.len;
    char *id = arena_str(&w->mem, buf_bytes(&text));

    buf_deinit(&text);
    id[strcspn(id, "\n")] = '\0';
    if (!ok)
        image_work_fail(w, "the builder has not reported an image");
    return ok ? id : NULL;
}

/* With --platform, buildah 1.28 warns of every TARGET* argument that a Dockerfile does not use. Their defaults are
 * right for this machine's own architecture. */
static const char *platform_flag(const struct image_builder *b, const char *platform,
                                 struct arena *mem)
{
    uint32_t count;
    const struct bytes *own = architecture_list(&count, mem);

    if (b->kind != BUILDER_DOCKER && count &&
        strcmp(platform, arena_printf(mem, "linux/" BYTES_FMT, BYTES_ARG(*own))) == 0)
        return arena_printf(mem, "--arch=" BYTES_FMT, BYTES_ARG(*own));
    return arena_printf(mem, "--platform=%s", platform);
}

/* buildah 1.28 lowers its own limit of processes to this, and could then not raise it again. */
static unsigned long read_pid_max(void)
{
    struct buf text = {0};

    (void)file_read(&text, "/proc/sys/kernel/pid_max", ID_MAX_BYTES);
    unsigned long count = strtoul(buf_cstr(&text), NULL, 10);

    buf_deinit(&text);
    return count ? count : BUILDAH_ULIMIT;
}

/* As root, buildah 1.39 raises two limits for each RUN, and fails where root may not, as in an LXC container. There
 * this appends a flag for the present limit, unless the project sets one. Returns the new end of the arguments. */
static const char **keep_ulimit(const char **next, const struct compose_build *build,
                                const char *name, unsigned resource, struct arena *mem)
{
    const char *flag = arena_printf(mem, "--ulimit=%s=", name);
    struct rlimit now;

    for (const struct build_option *o = build->options; o; o = o->next) {
        if (bytes_starts(bytes_str(o->argument), bytes_str(flag)))
            return next;
    }
    if (geteuid() != 0 || getrlimit(resource, &now) != 0 || now.rlim_max >= BUILDAH_ULIMIT ||
        setrlimit(resource, &(struct rlimit){now.rlim_cur, BUILDAH_ULIMIT}) == 0)
        return next;
    unsigned long limit = resource == RLIMIT_NPROC ? read_pid_max() : BUILDAH_ULIMIT;

    if (limit > now.rlim_max)
        limit = now.rlim_max;
    *next = arena_printf(mem, "%s%lu:%lu", flag, limit, limit);
    return next + 1;
}

const char *image_builder_build(const struct image_builder *b, struct image_work *w,
                                const struct compose_build *build, const char *platform,
                                bool cached)
{
    const char **argv = arena_array(&w->mem, build->options_n + FIXED_ARGUMENTS_MAX, sizeof(*argv)),
               **next = argv;
    const char **variables = arena_array(&w->mem, build->options_n + 2, sizeof(*variables)),
               **variable = variables;
    const char *id_file = image_work_new_path(w);
    const char *dockerfile = build->dockerfile_inline
                                 ? image_work_write_file(w, bytes_str(build->dockerfile_inline))
                                 : "";

    if (!id_file || !dockerfile)
        return NULL;
    *next++ = names[b->kind];
    *next++ = "build";
    if (b->kind != BUILDER_DOCKER) {
        *next++ = "--force-rm";      /* remove build containers after a failure too */
        *next++ = "--layers";        /* enables the layer cache */
        *next++ = "--format=docker"; /* the OCI format has no HEALTHCHECK */
        next = keep_ulimit(next, build, "nofile", RLIMIT_NOFILE, &w->mem);
        next = keep_ulimit(next, build, "nproc", RLIMIT_NPROC, &w->mem);
    } else if (has_flag(b, "--load")) {
        *next++ = "--load";
    }
    *next++ = arena_printf(&w->mem, "--iidfile=%s", id_file);
    *next++ = platform_flag(b, platform, &w->mem);
    *next++ = arena_printf(&w->mem, "--tag=%s", build->image);
    if (!cached)
        *next++ = "--no-cache";
    if (*dockerfile)
        *next++ = arena_printf(&w->mem, "--file=%s", dockerfile);
    for (const struct build_option *o = build->options; o; o = o->next) {
        if (image_builder_omits(b, o))
            continue;
        *next++ = b->kind != BUILDER_DOCKER && strcmp(o->argument, "--pull") == 0 ? "--pull=always"
                                                                                  : o->argument;
        if (o->variable)
            *variable++ = o->variable;
    }
    *next++ = "--";
    *next = build->context;
    *variable = b->kind == BUILDER_DOCKER ? b->variable : add_search_registry(w);
    if (image_work_run(
            w, &(struct image_command){.argv = argv, .variables = variables, .show_output = true}))
        return read_id(w, id_file);
    image_work_fail(w, "the build of %s for %s has failed: %s; see its output above",
                    build->service, platform, buf_cstr(&w->why));
    return NULL;
}

/* ---- inspecting and exporting ---- */

json_t *image_builder_inspect(enum builder_kind kind, struct image_work *w, const char *image)
{
    struct image_command c = {
        .argv = (const char *[]){names[kind], "inspect", "--type=image", "--", image, NULL}};

    if (!image_work_run(w, &c))
        return NULL;
    json_t *all = json_loads(c.printed, 0, NULL), *ret = json_incref(json_array_get(all, 0));
    const char *config = json_string_value(json_object_get(all, "Config"));

    if (!ret && config) { /* buildah */
        ret = json_loads(config, 0, NULL);
        json_object_set(ret, "Id", json_object_get(all, "FromImageID"));
    }
    json_decref(all);
    if (json_is_string(json_object_get(ret, "Id")))
        return ret;
    json_decref(ret);
    image_work_fail(w, "%s: the output of `inspect` cannot be read", names[kind]);
    return NULL;
}

/* podman and buildah skip a blob whose file already exists in the layout. */
static bool write_placeholders(struct image_work *w, const char *directory,
                               const char *const *diff_ids)
{
    const char *blobs = arena_printf(&w->mem, "%s/blobs/sha256", directory);
    int error = -file_make_directory(blobs, 0700);

    for (; !error && *diff_ids; diff_ids++) {
        int fd = open(arena_printf(&w->mem, "%s/%s", blobs, *diff_ids),
                      O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

        error = fd < 0 || close(fd) != 0 ? errno : 0;
    }
    return !error ||
           image_work_fail(w, "cannot write in %s: %s; set TMPDIR", blobs, strerror(error));
}

/* With the containerd store, an index that lacks the engine's own variant needs --platform. Docker has that flag only
 * since version 28. */
static bool run_docker_save(struct image_work *w, const char *id, const char *architecture,
                            const char *archive)
{
    const char *platform = arena_printf(&w->mem, "--platform=linux/%s", architecture);
    const char *const plain[] = {"docker", "save", "--", id, NULL};
    const char *const variant[] = {"docker", "save", platform, "--", id, NULL};

    if (image_work_run(w, &(struct image_command){.argv = plain, .output = archive}))
        return true;
    const char *why = arena_str(&w->mem, buf_bytes(&w->why));

    unlink(archive);
    return (strstr(why, "content digest") &&
            image_work_run(w, &(struct image_command){.argv = variant, .output = archive})) ||
           image_work_fail(w, "%s", why);
}

static bool save_from_docker(struct image_work *w, const char *id, const char *architecture,
                             const char *directory)
{
    const char *archive = image_work_new_path(w);
    bool ok =
        archive && run_docker_save(w, id, architecture, archive) &&
        image_work_run(w, &(struct image_command){.argv = (const char *[]){"tar", "-xf", archive,
                                                                           "--no-same-owner", "-C",
                                                                           directory, NULL}});

    if (archive)
        unlink(archive);
    return ok;
}

bool image_builder_export(enum builder_kind kind, struct image_work *w, const char *id,
                          const char *architecture, const char *directory,
                          const char *const *skipped)
{
    const char *const podman[] = {
        "podman", "save", "--quiet", "--format=oci-dir", "--uncompressed", "--output", directory,
        "--",     id,     NULL};
    const char *const buildah[] = {"buildah",
                                   "push",
                                   "--quiet",
                                   "--disable-compression",
                                   "--",
                                   id,
                                   arena_printf(&w->mem, "oci:%s:image", directory),
                                   NULL};

    if (kind == BUILDER_DOCKER)
        return save_from_docker(w, id, architecture, directory);
    return write_placeholders(w, directory, skipped) &&
           image_work_run(
               w, &(struct image_command){.argv = kind == BUILDER_PODMAN ? podman : buildah});
}
