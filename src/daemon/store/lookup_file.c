#include "daemon/store/lookup_file.h"

#include "core/flags/flag_words.h"
#include "daemon/store/lock.h"
#include "daemon/store/lookup_clock.h"
#include "daemon/store/lookup_read.h"
#include "lib/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <malloc.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define GROW_TRIES 8 /* an upper bound; growing once normally makes a row fit */

struct lookup_file {
    char *path;       /* the published file, which readers open */
    char *next_path;  /* the first table of this run, until it is published */
    char *grown_path; /* a larger table while it is filled */
    int lock_fd;
    bool has_group;
    gid_t group;
    struct lookup_table table;
    bool published;
    bool clock_is_offset; /* this process's boot clock differs from the host's */
    uint64_t index, generation;
    struct lookup_map previous; /* the previous file, if readable; mapped until publishing */
    int previous_problem;       /* enum lookup_problem from opening `previous` */
    struct lookup_pack pack;
};

/* ---- opening ---- */

static int append_error(struct buf *why, const char *what, const char *path, int error)
{
    buf_printf(why, "%s %s: %s", what, path, strerror(error));
    return 1;
}

static int create_dir(const struct lookup_file_config *config, struct buf *why)
{
    if (mkdir(config->dir, LOOKUP_DIRECTORY_MODE) == 0)
        return chmod(config->dir, LOOKUP_DIRECTORY_MODE) /* regardless of the umask */
                   ? append_error(why, "cannot set the permissions of the lookup directory",
                                  config->dir, errno)
                   : 0;
    return errno == EEXIST
               ? 0
               : append_error(why, "cannot create the lookup directory", config->dir, errno);
}

static int find_group(struct lookup_file *f, const char *name, struct buf *why)
{
    if (!name)
        return 0;
    errno = 0;
    const struct group *g = getgrnam(name);

    if (!g) {
        buf_printf(why, "there is no group %s to read lookups: create it, or name another", name);
        return 1;
    }
    f->has_group = true;
    f->group = g->gr_gid;
    return 0;
}

static int take_lock(struct lookup_file *f, const struct lookup_file_config *config,
                     struct buf *why)
{
    struct buf path = {0};
    long pid = 0;

    buf_printf(&path, "%s/writer.pid", config->dir);
    int r = lock_take(&f->lock_fd, buf_cstr(&path), &pid);

    if (r == LOCK_HELD)
        buf_printf(why, "another kithd (pid %ld) writes lookups to %s: choose another --lookup",
                   pid, config->dir);
    else if (r)
        append_error(why, "cannot write", buf_cstr(&path), -r);
    buf_deinit(&path);
    return r != 0;
}

static char *file_path(const char *dir, const char *suffix)
{
    struct buf path = {0};

    buf_printf(&path, "%s/" LOOKUP_FILE_NAME "%s", dir, suffix);
    char *text = mem_str(buf_cstr(&path));

    buf_deinit(&path);
    return text;
}

/* Maps the previous file, to continue its index and generation. An unreadable file is simply replaced. */
static void open_previous(struct lookup_file *f)
{
    /* The wall clock exceeds every earlier index, even if the previous file is lost. */
    uint64_t now_us = (uint64_t)lookup_wall_us();

    f->index = f->index > now_us ? f->index : now_us;
    f->previous_problem = lookup_map_open(&f->previous, f->path);
    if (f->previous_problem)
        return;
    uint64_t last = lookup_get(&f->previous.words[LOOKUP_AT_INDEX]);

    f->generation = f->previous.generation > f->generation ? f->previous.generation : f->generation;
    f->index = last > f->index ? last : f->index;
}

int lookup_file_open(struct lookup_file **ret, const struct lookup_file_config *config,
                     struct buf *why)
{
    struct lookup_file *f = mem_alloc(sizeof(*f));

    *ret = NULL;
    f->lock_fd = -1;
    f->path = file_path(config->dir, "");
    f->next_path = file_path(config->dir, ".new");
    f->grown_path = file_path(config->dir, ".grown");
    if (create_dir(config, why) || find_group(f, config->group, why) || take_lock(f, config, why)) {
        lookup_file_close(f);
        return 1;
    }
    f->clock_is_offset = lookup_boot_is_offset();
    *ret = f;
    return 0;
}

int lookup_file_begin(struct lookup_file *f)
{
    lookup_table_deinit(&f->table);
    lookup_map_close(&f->previous);
    f->published = false;
    open_previous(f);
    return lookup_table_create(&f->table, f->next_path, lookup_shape_for(0, 0), ++f->generation);
}

int lookup_file_previous_problem(const struct lookup_file *f)
{
    return f->previous_problem;
}

void lookup_file_close(struct lookup_file *f)
{
    if (!f)
        return;
    lookup_table_deinit(&f->table);
    lookup_map_close(&f->previous);
    lookup_pack_deinit(&f->pack);
    if (!f->published && f->lock_fd >= 0)
        unlink(f->next_path);
    if (f->lock_fd >= 0)
        close(f->lock_fd);
    mem_free(f->path);
    mem_free(f->next_path);
    mem_free(f->grown_path);
    mem_free(f);
}

/* ---- publishing ---- */

/* Sets a complete file's permissions, and renames it to the published path. */
static int install_file(const struct lookup_file *f, const char *from)
{
    mode_t mode = f->has_group ? LOOKUP_GROUP_MODE : LOOKUP_FILE_MODE;

    if ((f->has_group && chown(from, (uid_t)-1, f->group)) || chmod(from, mode) ||
        rename(from, f->path))
        return -errno;
    return 0;
}

/* `f->previous` is read-only, so notifying the previous file's readers needs a second, writable mapping. Returns
 * NULL if there is no previous file or it cannot be mapped. */
static uint64_t *map_previous_writable(const struct lookup_file *f)
{
    int fd = f->previous.words ? open(f->path, O_RDWR | O_CLOEXEC) : -1;
    size_t bytes = f->previous.file_words * sizeof(uint64_t);
    uint64_t *words =
        fd >= 0 ? mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0) : MAP_FAILED;

    if (fd >= 0)
        close(fd);
    return words != MAP_FAILED ? words : NULL;
}

/* Replaces the published file with `from`, retires the old file and wakes its watchers. `words` is the old file's
 * writable mapping, or NULL. */
static int replace_published(const struct lookup_file *f, const char *from, uint64_t *words,
                             const struct lookup_map *map)
{
    if (words)
        lookup_retire(words, true);
    int r = install_file(f, from);

    if (words && r)
        lookup_retire(words, false);
    else if (words)
        lookup_wake_all(words, map);
    return r;
}

static void write_heartbeat(struct lookup_file *f, struct lookup_table *t)
{
    struct lookup_heartbeat now = {.wall_us = lookup_wall_us()};

    if (!f->clock_is_offset) {
        now.boot_us = lookup_boot_us();
        now.mono_us = lookup_mono_us();
    }
    lookup_table_heartbeat(t, &now);
}

int lookup_file_publish(struct lookup_file *f)
{
    if (f->published)
        return 0;
    uint64_t *words = map_previous_writable(f);

    write_heartbeat(f, &f->table);
    int r = replace_published(f, f->next_path, words, &f->previous);

    if (words)
        munmap(words, f->previous.file_words * sizeof(*words));
    if (r == 0) {
        f->published = true;
        lookup_map_close(&f->previous);
        /* Returns the memory that the full rebuild used, about a third of the heap. */
        malloc_trim(/* pad= */ 0);
    }
    return r;
}

void lookup_file_heartbeat(struct lookup_file *f)
{
    if (f->published)
        write_heartbeat(f, &f->table);
}

/* ---- rows ---- */

/* Copies the rows into the larger table, whose file then replaces the current one. Returns 0 or -errno. */
static int migrate_table(struct lookup_file *f, struct lookup_table *next)
{
    int r = lookup_table_copy(next, &f->table) ? -EFBIG : 0;

    if (r == 0 && f->published)
        r = replace_published(f, f->grown_path, f->table.words, &f->table.map);
    else if (r == 0 && rename(f->grown_path, f->next_path))
        r = -errno;
    if (r)
        unlink(f->grown_path);
    return r;
}

/* Replaces the table with a larger one that has space for a row of `row_words` words. */
static int grow_table(struct lookup_file *f, uint64_t row_words)
{
    struct lookup_table next, *current = &f->table;
    /* Rows that grow leave their smaller blocks unused. Without room for those, a deploy would rebuild the table
     * much more often. */
    uint64_t used_words = current->heap_next - current->map.heap_at;
    uint64_t words = used_words < 2 * current->live_words ? used_words : 2 * current->live_words;
    struct lookup_shape shape =
        lookup_shape_for(current->rows + 1, words + lookup_block_words(row_words));
    int r = lookup_table_create(&next, f->grown_path, shape, f->generation + 1);

    if (r)
        return r;
    r = migrate_table(f, &next);
    if (r) {
        lookup_table_deinit(&next);
        return r;
    }
    next.trace = current->trace;
    next.trace_arg = current->trace_arg;
    f->generation++;
    lookup_table_deinit(current);
    *current = next;
    return 0;
}

/* Returns the stamp that the packed row has in the previous file, or 0 if the row is new or has changed. */
static uint64_t previous_stamp(const struct lookup_file *f, const struct lookup_name *name)
{
    struct lookup_row_ref row;

    if (f->previous.words && lookup_find(&f->previous, name, &row) == 0 &&
        lookup_pack_equal(&f->pack, row.at))
        return row.stamp;
    return 0;
}

/* Writes the row in f->pack, replacing any row of the same name. Returns 0 or -errno. */
static int put_row(struct lookup_file *f)
{
    struct lookup_name name = lookup_pack_name(&f->pack);
    const uint64_t *existing = lookup_table_get(&f->table, &name);
    int r = LOOKUP_TABLE_FULL;

    if (!existing && (f->pack.words[LOOKUP_ROW_NAMES] & LOOKUP_ROW_GONE))
        return 0;
    if (existing && lookup_pack_equal(&f->pack, existing))
        return 0;
    uint64_t stamp = existing ? 0 : previous_stamp(f, &name);

    lookup_pack_stamp(&f->pack, stamp ? stamp : ++f->index);
    for (int tries = 0; r == LOOKUP_TABLE_FULL && tries < GROW_TRIES; tries++) {
        r = lookup_table_put(&f->table, f->pack.words);
        if (r == LOOKUP_TABLE_FULL) {
            int grown = grow_table(f, f->pack.count);

            if (grown)
                return grown;
        }
    }
    return r ? -EFBIG : 0;
}

static int put_basic_row(struct lookup_file *f, const struct lookup_service *service)
{
    lookup_pack_service(&f->pack, service);
    return put_row(f);
}

static int put_detail_row(struct lookup_file *f, const struct lookup_service *service)
{
    lookup_pack_detail(&f->pack, service);
    return put_row(f);
}

/* lookup_read_service() prefers the DETAIL row and falls back to the basic row. With this order of writes, it always
 * gets either the old or the new state of the service. */
static int put_service(struct lookup_file *f, const struct lookup_service *service)
{
    struct lookup_service none = {
        .name_space = service->name_space, .name = service->name, .gone = true};
    bool is_basic = lookup_pack_is_basic(service);
    int r = is_basic ? put_basic_row(f, service) : put_detail_row(f, service);

    if (r)
        return r;
    return is_basic ? put_detail_row(f, &none) : put_basic_row(f, service);
}

int lookup_file_put(struct lookup_file *f, const struct lookup_service *service)
{
    if (!bytes_equal_str(service->name_space, FLAG_SPACE))
        return put_service(f, service);
    lookup_pack_flag(&f->pack, service);
    return put_row(f);
}

/* ---- members ---- */

static struct bytes stored_member_name(const struct lookup_file *f, const struct ulid *id,
                                       struct arena *mem)
{
    struct lookup_member stored;

    return lookup_read_member(&f->table.map, id, mem, &stored) == 0 ? stored.name
                                                                    : (struct bytes){0};
}

/* Adds the member to the NAMED row for `name`, or removes it. */
static int put_named(struct lookup_file *f, struct bytes name, const struct ulid *id, bool add,
                     struct arena *mem)
{
    const struct ulid *old_ids = NULL;
    uint32_t old_ids_n = 0, count = 0;

    /* Count 0 if there is no row. */
    (void)lookup_read_named(&f->table.map, name, mem, &old_ids, &old_ids_n);
    struct ulid *ids = arena_array(mem, (size_t)old_ids_n + 1, sizeof(*ids));

    for (uint32_t i = 0; i < old_ids_n; i++) {
        if (!ulid_equal(&old_ids[i], id))
            ids[count++] = old_ids[i];
    }
    if (add)
        ids[count++] = *id;
    lookup_pack_named(&f->pack, name, ids, count);
    return put_row(f);
}

int lookup_file_put_member(struct lookup_file *f, const struct lookup_member *member)
{
    bool exists = member->state != MEMBER_STATE_UNKNOWN;
    struct arena mem = {0};
    struct bytes old_name = stored_member_name(f, &member->id, &mem);
    bool name_changed = !exists || !bytes_equal(old_name, member->name);
    int r = 0;

    if (old_name.len && name_changed)
        r = put_named(f, old_name, &member->id, /* add= */ false, &mem);
    lookup_pack_member(&f->pack, member);
    r = r ? r : put_row(f);
    if (r == 0 && exists && name_changed && member->name.len)
        r = put_named(f, member->name, &member->id, /* add= */ true, &mem);
    arena_deinit(&mem);
    return r;
}

const struct lookup_table *lookup_file_table(const struct lookup_file *f)
{
    return &f->table;
}

void lookup_file_set_trace(struct lookup_file *f, lookup_trace *trace, void *arg)
{
    f->table.trace = trace;
    f->table.trace_arg = arg;
}
