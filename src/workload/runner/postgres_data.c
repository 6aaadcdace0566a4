#include "workload/runner/postgres_data.h"

#include "core/wire/mount_traits.h"
#include "lib/base/postgres_names.h"
#include "lib/base/volume_names.h"
#include "lib/os/disk_usage.h"
#include "workload/runner/postgres_switch.h"
#include "workload/runtime/beneath.h"
#include "workload/runtime/container.h"
#include "workload/runtime/postgres_files.h"
#include "workload/runtime/postgres_wal.h"
#include "workload/runtime/procenv.h"
#include "workload/runtime/storage_layout.h"

#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define DIRECTORY (O_RDONLY | O_DIRECTORY)
#define MAJOR_MAX 4 /* characters, as in 9.6 */
/* The volumes of the official image, since version 18 and before. */
#define MOUNT_POINT         "/var/lib/postgresql"
#define EARLIER_MOUNT_POINT MOUNT_POINT "/data"
#define ANONYMOUS_PREFIX    "@anon."
#define LOAD_WAL_BYTES      (UINT64_C(1) << 30) /* max_wal_size in postgres_upgrade.sh */
#define MIB                 (UINT64_C(1) << 20)

struct survey {
    const struct postgres_container *container;
    const struct run_intent *intent;
    const char *data;
    struct arena *mem;
    const char *major; /* of the image */
};

/* A data directory. */
struct cluster {
    const char *major; /* NULL: there is none */
    const char *path;  /* relative to its mount */
    struct stat owner;
};

static bool is_major(struct bytes text)
{
    for (size_t i = 0; i < text.len; i++) {
        if ((text.data[i] < '0' || text.data[i] > '9') && (text.data[i] != '.' || i == 0))
            return false;
    }
    return text.len > 0 && text.len <= MAJOR_MAX;
}

static void close_if_open(int fd)
{
    if (fd >= 0)
        close(fd);
}

/* ---- the command ---- */

/* Replaces the placeholders of sealed words, as kith-init does. */
static uint32_t expand_command(const struct postgres_container *c, const struct bytes **ret,
                               struct arena *mem)
{
    const struct bytes *argv;
    uint32_t argv_n = container_argv(c->intent, c->image, &argv, mem), n = 0;
    uint32_t sealed_n = c->secrets ? c->secrets->secrets_n : 0, max = argv_n + sealed_n;
    struct bytes *words = arena_array(mem, max + 1, sizeof(*words));

    for (uint32_t i = 0; i < argv_n && n < max; i++) {
        bool is_placeholder = bytes_starts(argv[i], bytes_str("<"));
        uint32_t before = n;

        for (uint32_t k = 0; is_placeholder && k < sealed_n && n < max; k++) {
            if (bytes_equal(c->secrets->secrets[k].use.name, argv[i]))
                words[n++] = c->secrets->secrets[k].value;
        }
        if (n == before)
            words[n++] = argv[i];
    }
    *ret = words;
    return n;
}

static bool is_postgres(struct bytes word, struct arena *mem)
{
    return strcmp(basename(arena_str(mem, word)), "postgres") == 0;
}

static bool is_entrypoint(struct bytes word, struct arena *mem)
{
    const char *name = basename(arena_str(mem, word));

    return strstr(name, "entrypoint") || strstr(name, ".sh");
}

bool postgres_data_find_server(const struct postgres_container *c, const struct bytes **ret_options,
                               uint32_t *ret_n, struct arena *mem)
{
    const struct bytes *words;

    if (!c->intent->upgrade.service.len ||
        !is_major(postgres_find_variable(c, POSTGRES_MAJOR_VARIABLE, mem)) ||
        postgres_find_variable(c, POSTGRES_OVERRIDE_VARIABLE, mem).len)
        return false;
    uint32_t n = expand_command(c, &words, mem), first = 0;

    if (n >= 1 && is_postgres(words[0], mem))
        first = 1;
    else if (n >= 2 && is_entrypoint(words[0], mem))
        first = is_postgres(words[1], mem) ? 2 : bytes_starts(words[1], bytes_str("-"));
    *ret_options = words + first;
    *ret_n = first ? n - first : 0;
    return first || c->intent->postgres.enabled;
}

/* ---- mounts ---- */

static int open_in_slot(const struct survey *s, const char *path)
{
    return beneath_open_in(arena_str(s->mem, s->intent->data_dir), path, DIRECTORY,
                           BENEATH_NO_LINKS);
}

static void open_mount(const struct survey *s, const struct mount_spec *m,
                       struct postgres_mount *ret)
{
    const char *volume =
        m->kind == MOUNT_KIND_VOLUME
            ? procenv_data_dir(s->mem, s->data, bytes_str(VOLUMES_SERVICE), m->volume)
            : NULL;
    int source = -1;

    if (volume)
        source = beneath_open_in(volume, STORAGE_VOLUME_FILES, DIRECTORY, BENEATH_NO_LINKS);
    else if (m->kind == MOUNT_KIND_SLOT)
        source = open_in_slot(
            s, arena_printf(s->mem, "@" BYTES_FMT "/" STORAGE_VOLUME_FILES, BYTES_ARG(m->volume)));
    else if (m->kind == MOUNT_KIND_HOST)
        source = open(arena_str(s->mem, m->host), DIRECTORY | O_CLOEXEC);
    if (source < 0)
        return;
    ret->is_pooled = volume && pool_layout_target(volume, s->mem);
    ret->dir = beneath_open(source, arena_printf(s->mem, "./" BYTES_FMT, BYTES_ARG(m->subpath)),
                            DIRECTORY, BENEATH_INSIDE);
    close(source);
}

static struct bytes trim_slashes(struct bytes path)
{
    while (path.len > 1 && path.data[path.len - 1] == '/')
        path.len--;
    return path;
}

static bool is_innermost(struct postgres_mount *best, struct bytes target, struct bytes path)
{
    target = trim_slashes(target);
    if (target.len < best->target.len || !mount_path_is_within(target, path))
        return false;
    close_if_open(best->dir);
    *best = (struct postgres_mount){.dir = -1, .target = target};
    return true;
}

static struct postgres_mount open_mount_of(const struct survey *s, struct bytes path)
{
    const struct container_spec *spec = &s->intent->container;
    struct postgres_mount found = {.dir = -1};

    for (uint32_t i = 0; i < spec->volumes_n; i++) {
        const struct volume_spec *v = &spec->volumes[i];

        if (is_innermost(&found, v->target, path) && !v->read_only)
            found.dir = v->host.len ? open(arena_str(s->mem, v->host), DIRECTORY | O_CLOEXEC)
                                    : open_in_slot(s, arena_str(s->mem, v->target));
    }
    for (uint32_t i = 0; i < spec->mounts_n; i++) {
        if (is_innermost(&found, spec->mounts[i].target, path) && !spec->mounts[i].read_only)
            open_mount(s, &spec->mounts[i], &found);
    }
    const char *below = arena_str(s->mem, path) + found.target.len;

    found.pgdata = below + strspn(below, "/");
    return found;
}

static struct bytes find_pgdata(const struct survey *s)
{
    return trim_slashes(postgres_find_variable(s->container, POSTGRES_DATA_VARIABLE, s->mem));
}

struct postgres_mount postgres_data_open_mount(const struct postgres_container *c, const char *data,
                                               struct arena *mem)
{
    struct survey s = {.container = c, .intent = c->intent, .data = data, .mem = mem};

    return open_mount_of(&s, find_pgdata(&s));
}

/* ---- data directories ---- */

static int open_below(const struct survey *s, int dir, const char *path, const char *name,
                      int flags)
{
    return beneath_open(dir, arena_printf(s->mem, "./%s/%s", path, name), flags, BENEATH_NO_LINKS);
}

static struct cluster read_cluster(const struct survey *s, int dir, const char *path)
{
    struct cluster found = {.path = path};
    char text[MAJOR_MAX + 2] = "";
    int fd = dir >= 0 ? open_below(s, dir, path, "PG_VERSION", O_RDONLY) : -1;

    if (fd >= 0 && fstat(fd, &found.owner) == 0 && read(fd, text, sizeof(text) - 1) > 0) {
        struct bytes major = bytes_of(text, strcspn(text, "\n"));

        found.major = is_major(major) ? arena_str(s->mem, major) : NULL;
    }
    close_if_open(fd);
    return found;
}

static void keep_if_newer(const struct survey *s, struct cluster *best, int dir, const char *path)
{
    struct cluster found = read_cluster(s, dir, path);

    if (found.major && strcmp(found.major, s->major) != 0 &&
        (!best->major || strverscmp(found.major, best->major) > 0))
        *best = found;
}

/* Finds the newest data of another major version than the image's. */
static struct cluster search_mount(const struct survey *s, int dir)
{
    static const char *const usual[] = {"", "data", "pgdata", "data/pgdata"};
    struct cluster best = {0};

    for (size_t i = 0; i < sizeof(usual) / sizeof(*usual); i++)
        keep_if_newer(s, &best, dir, usual[i]);
    for (const char **name = dir >= 0 ? postgres_list_names(dir, s->mem) : NULL; name && *name;
         name++) {
        if (is_major(bytes_str(*name)))
            keep_if_newer(s, &best, dir, arena_printf(s->mem, "%s/docker", *name));
    }
    return best;
}

static struct cluster search_and_close(const struct survey *s, int dir)
{
    struct cluster found = search_mount(s, dir);

    close_if_open(dir);
    return found;
}

/* ---- data that the server would not see ---- */

static const char *describe_hidden(const struct survey *s, const struct cluster *found,
                                   const char *where, const char *remedy)
{
    if (strverscmp(found->major, s->major) > 0)
        remedy = "Keep the image that has written them";
    else
        remedy = arena_printf(s->mem, "%s, and use --upgrade-data " BYTES_FMT, remedy,
                              BYTES_ARG(s->intent->upgrade.service));
    return arena_printf(s->mem,
                        "PostgreSQL %s would start empty in " BYTES_FMT
                        ", while the data of version %s are in %s. %s",
                        s->major, BYTES_ARG(find_pgdata(s)), found->major, where, remedy);
}

static const char *search_other_mounts(const struct survey *s)
{
    static const char *const points[] = {EARLIER_MOUNT_POINT, MOUNT_POINT};
    const char *pgdata = arena_str(s->mem, find_pgdata(s));
    const char *wanted =
        strcmp(pgdata, arena_printf(s->mem, MOUNT_POINT "/%s/docker", s->major)) == 0 ? MOUNT_POINT
                                                                                      : pgdata;

    for (size_t i = 0; i < sizeof(points) / sizeof(*points); i++) {
        struct postgres_mount other = open_mount_of(s, bytes_str(points[i]));
        struct cluster found = search_and_close(s, other.dir);

        if (found.major && bytes_equal_str(other.target, points[i]))
            return describe_hidden(s, &found, arena_printf(s->mem, "the volume at %s", points[i]),
                                   arena_printf(s->mem, "Mount that at %s instead", wanted));
    }
    return NULL;
}

/* The anonymous volume of an image's VOLUME is not mounted any more once the image declares another path. */
static const char *search_anonymous_volumes(const struct survey *s)
{
    int slot = open_in_slot(s, ".");
    const char **name = slot >= 0 ? postgres_list_names(slot, s->mem) : NULL;
    struct cluster found = {0};

    for (; name && *name && !found.major; name++) {
        if (bytes_starts(bytes_str(*name), bytes_str(ANONYMOUS_PREFIX)))
            found =
                search_and_close(s, open_below(s, slot, *name, STORAGE_VOLUME_FILES, DIRECTORY));
    }
    close_if_open(slot);
    return found.major ? describe_hidden(s, &found, "an anonymous volume",
                                         "Add the volume " EARLIER_MOUNT_POINT ", set PGDATA to it")
                       : NULL;
}

/* ---- obstacles to a conversion ---- */

static bool has_entry(const struct survey *s, int dir, const char *path, const char *name)
{
    int fd = open_below(s, dir, path, name, O_PATH);

    close_if_open(fd);
    return fd >= 0;
}

static bool has_own_wal(const struct survey *s, int pgdata)
{
    char target[sizeof(POSTGRES_WAL_MOUNT) + 1] = "";

    return has_entry(s, pgdata, "pg_wal", "archive_status") ||
           has_entry(s, pgdata, "pg_xlog", "archive_status") ||
           (readlinkat(pgdata, "pg_wal", target, sizeof(target) - 1) > 0 &&
            strcmp(target, POSTGRES_WAL_MOUNT) == 0);
}

static bool has_tablespaces(const struct survey *s, int pgdata)
{
    int dir = open_below(s, pgdata, ".", "pg_tblspc", DIRECTORY);
    const char **names = dir >= 0 ? postgres_list_names(dir, s->mem) : NULL;

    close_if_open(dir);
    return names && *names;
}

/* A pool grows as far as its host's disk allows. */
static const char *check_space(const struct survey *s, const struct postgres_mount *mount,
                               int pgdata)
{
    uint64_t tables =
        disk_measure_tree(arena_printf(s->mem, "/proc/self/fd/%d/base", pgdata)).apparent;
    uint64_t needed = tables + (tables < LOAD_WAL_BYTES ? tables : LOAD_WAL_BYTES);
    struct disk_space disk =
        disk_measure(mount->is_pooled ? arena_printf(s->mem, "%s/data", s->data)
                                      : arena_printf(s->mem, "/proc/self/fd/%d", mount->dir));

    if (disk_has_space(disk, needed))
        return NULL;
    return arena_printf(
        s->mem, "that needs %" PRIu64 " MiB of disk space, and %" PRIu64 " MiB are available",
        needed / MIB, disk.usable / MIB);
}

static const char *find_obstacle(const struct survey *s, const struct postgres_mount *mount,
                                 const struct cluster *found)
{
    int pgdata = open_below(s, mount->dir, found->path, ".", DIRECTORY);
    const char *why;

    if (!s->intent->upgrade.image.len)
        why = "no earlier version of the service has an image for them. Deploy that first";
    else if (has_entry(s, pgdata, ".", "standby.signal") ||
             has_entry(s, pgdata, ".", "recovery.signal"))
        why = "the server is a standby, or in recovery";
    else if (has_tablespaces(s, pgdata))
        why = "they have tablespaces";
    else if (!has_own_wal(s, pgdata))
        why = "their pg_wal is a link or a mount";
    else
        why = check_space(s, mount, pgdata);
    close_if_open(pgdata);
    return why;
}

/* ---- the decision ---- */

static struct postgres_decision refuse_start(const char *why)
{
    return (struct postgres_decision){
        .action = why ? POSTGRES_ACTION_REFUSE : POSTGRES_ACTION_START, .why = why};
}

static const char *explain_mismatch(const struct survey *s, const struct cluster *found,
                                    bool has_retained)
{
    const struct upgrade_options *options = &s->intent->upgrade;
    const char *remedy =
        options->action == DATA_UPGRADE_RESTORE ? "No data of that version are retained"
        : strverscmp(found->major, s->major) < 0
            ? arena_printf(
                  s->mem,
                  "To dump and load them while it is stopped, use --upgrade-data " BYTES_FMT,
                  BYTES_ARG(options->service))
        : has_retained
            ? "`kith service rollback SERVICE VERSION --with-data` returns to those from before the upgrade, and `kith service rollout` lists the versions"
            : "Kith does not downgrade them";

    return arena_printf(s->mem, "PostgreSQL %s cannot open the data of version %s. %s", s->major,
                        found->major, remedy);
}

static struct postgres_decision decide_mismatch(const struct survey *s,
                                                const struct postgres_mount *mount,
                                                const struct cluster *found)
{
    const struct upgrade_options *options = &s->intent->upgrade;
    struct postgres_decision d = {.action = POSTGRES_ACTION_RESTORE,
                                  .retained =
                                      postgres_switch_find_retained(mount->dir, s->major, s->mem),
                                  .image_major = s->major,
                                  .data_major = found->major,
                                  .path = found->path,
                                  .uid = found->owner.st_uid,
                                  .gid = found->owner.st_gid};

    if (d.retained && (options->action == DATA_UPGRADE_RESTORE || options->follows_failure))
        return d;
    if (options->action != DATA_UPGRADE_CONVERT || strverscmp(found->major, s->major) > 0)
        return refuse_start(explain_mismatch(s, found, d.retained != NULL));
    const char *obstacle = find_obstacle(s, mount, found);

    if (obstacle)
        return refuse_start(arena_printf(s->mem,
                                         "cannot upgrade the data of PostgreSQL %s to %s: %s",
                                         found->major, s->major, obstacle));
    d.action = POSTGRES_ACTION_CONVERT;
    return d;
}

struct postgres_decision postgres_data_decide(const struct postgres_container *c,
                                              const struct postgres_mount *mount, const char *data,
                                              struct arena *mem)
{
    struct survey s = {c, c->intent, data, mem,
                       arena_str(mem, postgres_find_variable(c, POSTGRES_MAJOR_VARIABLE, mem))};
    struct cluster found = read_cluster(&s, mount->dir, mount->pgdata);

    if (found.major && strcmp(found.major, s.major) == 0)
        return (struct postgres_decision){.action = POSTGRES_ACTION_START};
    if (!found.major)
        found = search_mount(&s, mount->dir);
    if (found.major)
        return decide_mismatch(&s, mount, &found);
    const char *why = search_other_mounts(&s);

    return refuse_start(why ? why : search_anonymous_volumes(&s));
}
