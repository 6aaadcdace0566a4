#include "workload/runner/postgres_start.h"

#include "core/wire/mount_traits.h"
#include "lib/base/postgres_names.h"
#include "lib/base/volume_names.h"
#include "workload/runner/child.h"
#include "workload/runtime/beneath.h"
#include "workload/runtime/postgres_config.h"
#include "workload/runtime/postgres_locate.h"
#include "workload/runtime/procenv.h"
#include "workload/runtime/storage_layout.h"

#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* The official image passes it to `initdb --waldir`, which creates the link. */
#define INITDB_VARIABLE "POSTGRES_INITDB_WALDIR"
#define OLDEST_MAJOR    "13" /* the first with wal_keep_size */

/* Returns the target of the volume's link into the pool, or NULL. */
static const char *find_in_pool(const char *data, const struct mount_spec *m, struct arena *mem)
{
    const char *link = m->kind == MOUNT_KIND_VOLUME
                           ? procenv_data_dir(mem, data, bytes_str(VOLUMES_SERVICE), m->volume)
                           : NULL;

    return link ? pool_layout_target(link, mem) : NULL;
}

static const char *make_pool_path(const char *data, const char *target, struct arena *mem)
{
    return arena_printf(mem, "%s/data/" POOL_DIRECTORY "/%s", data, target);
}

/* A failure stops no start: only PostgreSQL needs the WAL, and it refuses to run without. */
static void move_back(const char *data, const char *volume, struct arena *mem)
{
    struct buf why = {0};
    struct postgres_wal wal = {.data = data, .mem = mem, .why = &why, .volume = -1};

    if (postgres_wal_has_layout(volume, mem) && postgres_wal_open(&wal, volume))
        (void)postgres_wal_move_back(&wal);
    postgres_wal_close(&wal);
    buf_deinit(&why);
}

bool postgres_start_move_back(const struct container_spec *spec, const char *data,
                              struct arena *mem, struct buf *why)
{
    bool ok = true;

    for (uint32_t i = 0; i < spec->mounts_n; i++) {
        const char *target = find_in_pool(data, &spec->mounts[i], mem);
        struct postgres_wal wal = {.data = data, .mem = mem, .why = why};

        if (!target || !postgres_wal_has_layout(make_pool_path(data, target, mem), mem))
            continue;
        ok &= postgres_wal_open(&wal, make_pool_path(data, target, mem)) &&
              postgres_wal_move_back(&wal);
        postgres_wal_close(&wal);
    }
    return ok;
}

static void extend_plan(struct container_plan *plan, const char *wal, bool sets_variable,
                        struct arena *mem)
{
    struct container_mount *mounts = arena_array(mem, plan->mounts_n + 1, sizeof *mounts);
    struct pair *env = arena_array(mem, plan->intent->env_n + 1, sizeof *env);
    struct run_intent *intent = arena_alloc(mem, sizeof *intent);

    for (uint32_t i = 0; i < plan->mounts_n; i++)
        mounts[i] = plan->mounts[i];
    mounts[plan->mounts_n++] =
        (struct container_mount){bytes_str(POSTGRES_WAL_MOUNT), "bind", wal, "bind,nosuid,nodev"};
    plan->mounts = mounts;
    *intent = *plan->intent;
    for (uint32_t i = 0; i < intent->env_n; i++)
        env[i] = intent->env[i];
    env[intent->env_n] = (struct pair){bytes_str(INITDB_VARIABLE), bytes_str(POSTGRES_WAL_MOUNT)};
    intent->env = env;
    intent->env_n += sets_variable;
    plan->intent = intent;
}

static bool check_location(const struct postgres_location *found, struct buf *why)
{
    if (!found->path.len)
        buf_str(why, "data.sync: the image sets no PGDATA, so it is not a PostgreSQL that Kith "
                     "knows. Remove the key, or set that variable");
    else if (!found->mount || found->mount->kind != MOUNT_KIND_VOLUME || found->mount->read_only ||
             found->below.len > POSTGRES_LAYOUT_PGDATA_MAX)
        buf_printf(why, "data.sync: PGDATA is " BYTES_FMT ", which is not in a named volume",
                   BYTES_ARG(found->path));
    return !why->len;
}

/* Kith replaces these from outside the container, which would not see that through a mount. */
static bool check_mounts(const struct container_spec *spec, struct bytes pgdata, struct arena *mem,
                         struct buf *why)
{
    static const char *const names[] = {"pg_wal", POSTGRES_AUTO_CONF};

    for (size_t k = 0; k < sizeof(names) / sizeof(*names); k++) {
        const char *path = arena_printf(mem, BYTES_FMT "/%s", BYTES_ARG(pgdata), names[k]);

        for (uint32_t i = 0; i < spec->mounts_n; i++) {
            if (mount_path_is_within(bytes_str(path), spec->mounts[i].target)) {
                buf_printf(why, "data.sync cannot work with a mount at %s", path);
                return false;
            }
        }
    }
    return true;
}

/* The highest layer with that name decides, since overlayfs marks a deleted file by a device. */
static bool has_file(const struct image *image, const char *directory, const char *name,
                     struct arena *mem)
{
    for (uint32_t i = image->layers_n ? image->layers_n : 1; i-- > 0;) {
        const char *layer = image->layers_n
                                ? arena_printf(mem, "%s/" IMAGES_LINKS "/%" PRIu32, image->dir, i)
                                : arena_printf(mem, "%s/root", image->dir);
        int dir = beneath_open_in(layer, directory, O_PATH | O_DIRECTORY, BENEATH_IN_ROOT);
        struct stat st;
        bool found = dir >= 0 && fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) == 0;

        if (dir >= 0)
            close(dir);
        if (found)
            return !S_ISCHR(st.st_mode);
    }
    return false;
}

static bool has_program(const struct postgres_container *c, const struct image *image,
                        const char *name, struct arena *mem)
{
    struct bytes variable = postgres_find_variable(c, "PATH", mem);
    char *path =
        arena_str(mem, variable.len ? variable : bytes_str("/usr/local/bin:/usr/bin:/bin"));

    for (const char *directory; (directory = strsep(&path, ":"));) {
        if (has_file(image, directory, name, mem))
            return true;
    }
    return false;
}

bool postgres_start_check(const struct postgres_container *c, const struct image *image,
                          struct arena *mem, struct buf *why)
{
    static const char *const programs[] = {"psql", "pg_receivewal"};

    if (!c->intent->postgres.enabled)
        return true;
    struct postgres_location found = postgres_locate(c, mem);
    const char *major = arena_str(mem, postgres_find_variable(c, POSTGRES_MAJOR_VARIABLE, mem));

    if (!check_location(&found, why) || !check_mounts(&c->intent->container, found.path, mem, why))
        return false;
    if (*major && strverscmp(major, OLDEST_MAJOR) < 0) {
        buf_printf(why,
                   "data.sync needs PostgreSQL " OLDEST_MAJOR
                   " or later, and the image has version %s",
                   major);
        return false;
    }
    for (size_t i = 0; i < sizeof(programs) / sizeof(*programs); i++) {
        if (!has_program(c, image, programs[i], mem)) {
            buf_printf(why,
                       "data.sync needs PostgreSQL's program %s, which is not in the image's PATH",
                       programs[i]);
            return false;
        }
    }
    return true;
}

static int move_out(struct postgres_run *p, struct container_plan *plan,
                    const struct postgres_container *container)
{
    struct arena *mem = p->wal.mem;
    struct postgres_location found = postgres_locate(container, mem);

    if (!check_location(&found, p->wal.why))
        return CHILD_INVALID;
    const char *target = find_in_pool(p->wal.data, found.mount, mem);

    if (!target) /* its conversion has failed, and `kith volumes` says so */
        return 0;
    char *name = arena_printf(mem, "%s", target);

    for (char *slash; (slash = strchr(name, '/'));)
        *slash = '.';
    struct postgres_layout layout = {found.below, bytes_str(name),
                                     plan->intent->postgres.keeps_wal};

    p->volume = make_pool_path(p->wal.data, target, mem);
    p->lock = -1;
    bool ok = postgres_wal_open(&p->wal, p->volume) &&
              postgres_wal_move_out(&p->wal, &layout, plan->user->uid, plan->user->gid, &p->lock);

    postgres_wal_close(&p->wal);
    if (!ok)
        return CHILD_HOST_ERROR;
    extend_plan(plan, postgres_wal_path(&p->wal),
                /* sets_variable= */ !postgres_find_variable(container, INITDB_VARIABLE, mem).len,
                mem);
    return 0;
}

int postgres_start_prepare(struct postgres_run *p, struct container_plan *plan,
                           const struct run_secrets *secrets, const char *data, struct arena *mem,
                           struct buf *why)
{
    p->wal = (struct postgres_wal){.data = data, .mem = mem, .why = why};
    if (plan->intent->postgres.enabled)
        return move_out(p, plan, &(struct postgres_container){plan->intent, secrets, plan->image});
    (void)postgres_start_move_back(&plan->intent->container, data, mem,
                                   why); /* as in move_back() */
    buf_reset(why);
    return 0;
}

void postgres_start_record(const struct postgres_run *p, pid_t pid)
{
    if (p->volume)
        postgres_wal_record_server(&p->wal, pid);
}

void postgres_start_finish(struct postgres_run *p)
{
    if (!p->volume)
        return;
    if (p->lock >= 0)
        close(p->lock);
    move_back(p->wal.data, p->volume, p->wal.mem);
    p->volume = NULL;
}
