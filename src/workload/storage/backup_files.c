#include "workload/storage/backup_files.h"

#include "core/wire/gen/client.h"
#include "core/wire/text.h"
#include "formats/view/rfc3339.h"
#include "workload/runtime/beneath.h"
#include "workload/storage/restoring.h"
#include "workload/storage/sparse_files.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define REPLACED_FILES ".files"
#define DRAFT          ".restore-file.incoming"
#define LIST_MAX_BYTES (900u << 10) /* a response must fit into a frame */
#define WALK_MAX_BYTES ((size_t)1 << 30)

/* The special bits of Go's FileMode, which restic prints. */
#define GO_SETUID (1u << 23)
#define GO_SETGID (1u << 22)
#define GO_STICKY (1u << 20)

struct lookup {
    struct backup_job *job;
    struct restic restic;
    const struct restic_snapshot *snapshot;
    const char *path;         /* in the snapshot */
    struct backup_file found; /* has no name if the snapshot lacks the path */
    struct buf below;         /* an array of struct backup_file */
};

static struct backup_file read_node(const json_t *node, struct arena *mem)
{
    const char *name = json_string_value(json_object_get(node, "name"));
    const char *type = json_string_value(json_object_get(node, "type"));
    const char *time = json_string_value(json_object_get(node, "mtime"));
    unsigned mode = (unsigned)json_integer_value(json_object_get(node, "mode"));
    struct backup_file f = {
        .name = wire_text_sanitize(mem, bytes_str(name ? name : "?"), BACKUP_FILE_NAME_MAX),
        .type = wire_text_sanitize(mem, bytes_str(type ? type : ""), BACKUP_FILE_TYPE_MAX),
        .mode = bytes_str(arena_printf(mem, "%04o",
                                       (mode & 0777) | (mode & GO_SETUID ? S_ISUID : 0) |
                                           (mode & GO_SETGID ? S_ISGID : 0) |
                                           (mode & GO_STICKY ? S_ISVTX : 0))),
        .uid = (uint32_t)json_integer_value(json_object_get(node, "uid")),
        .gid = (uint32_t)json_integer_value(json_object_get(node, "gid")),
        .bytes = (uint64_t)json_integer_value(json_object_get(node, "size"))};

    if (time)
        (void)rfc3339_read(time, &f.modified_ms);
    return f;
}

/* restic prints the snapshot, and then a line for each node. Some versions include the parents of the path. */
static void read_nodes(struct lookup *l, struct bytes output)
{
    size_t len = strlen(l->path);

    for (size_t at = 0, end; at < output.len; at = end + 1) {
        const uint8_t *newline = memchr(output.data + at, '\n', output.len - at);

        end = newline ? (size_t)(newline - output.data) : output.len;
        json_t *node = json_loadb((const char *)output.data + at, end - at, 0, NULL);
        const char *path = json_string_value(json_object_get(node, "path"));

        if (path && strncmp(path, l->path, len) == 0 && (!path[len] || path[len] == '/')) {
            struct backup_file f = read_node(node, &l->job->mem);

            if (path[len])
                buf_append(&l->below, &f, sizeof(f));
            else
                l->found = f;
        }
        json_decref(node);
    }
}

static bool look_up(struct lookup *l, bool recursive)
{
    struct backup_job *job = l->job;

    if (job->order.parts_n == 1u + recursive)
        l->snapshot = restoring_choose(&l->restic, job);
    else
        backup_job_fail(job, "the request is incomplete");
    if (!l->snapshot)
        return false;
    l->path =
        arena_printf(&job->mem, "/" BYTES_FMT "%s" BYTES_FMT, BYTES_ARG(job->order.parts->name),
                     job->order.file.len ? "/" : "", BYTES_ARG(job->order.file));
    struct subprocess ls = {.argv =
                                (const char *[]){"ls", "--no-lock", "--json", l->snapshot->id,
                                                 l->path, recursive ? "--recursive" : NULL, NULL},
                            .timeout_us = recursive ? 0 : RESTIC_QUICK_US,
                            .output_max = recursive ? WALK_MAX_BYTES : 0};

    if (!restic_run(&l->restic, &ls))
        return false;
    read_nodes(l, ls.output);
    return l->found.name.len ||
           backup_job_fail(job,
                           "the backup %.*s of %s has no such file: `kith backups ls` lists others",
                           RESTIC_SHORT_ID, l->snapshot->id, rfc3339_text(l->snapshot->time_ms).s);
}

bool backup_files_list(struct backup_job *job, struct buf *out)
{
    struct lookup l = {.job = job};
    bool ok = look_up(&l, /* recursive= */ false);
    size_t count = l.below.len / sizeof(struct backup_file);
    struct backup_file_list list = {(const void *)l.below.data, (uint32_t)count};

    if (!bytes_equal_str(l.found.type, "dir"))
        list = (struct backup_file_list){&l.found, 1};
    if (ok && count <= BACKUP_FILE_LIST_FILES_MAX_ITEMS)
        backup_file_list_encode(out, &list);
    if (ok && (count > BACKUP_FILE_LIST_FILES_MAX_ITEMS || out->len > LIST_MAX_BYTES))
        ok = backup_job_fail(
            job, "the directory has %zu entries, which are too many to list: name one", count);
    buf_deinit(&l.below);
    return ok;
}

/* ---- restoring ---- */

static const char *make_include_flag(const char *path, struct arena *mem)
{
    struct buf flag = {0};

    buf_str(&flag, "--include=");
    for (; *path; path++) {
        if (strchr("*?[\\", *path))
            buf_byte(&flag, '\\');
        buf_byte(&flag, (uint8_t)*path);
    }
    const char *ret = arena_str(mem, buf_bytes(&flag));

    buf_deinit(&flag);
    return ret;
}

static bool download_path(struct lookup *l, const char *draft)
{
    struct backup_job *job = l->job;
    const struct backup_file *below = (const void *)l->below.data;
    struct holes_plan holes;

    if (!restoring_plan_holes(&holes, &l->restic, l->snapshot))
        return false;
    const char *argv[] = {"restore",
                          "--no-lock",
                          "--quiet",
                          "--verify",
                          "--target",
                          draft,
                          make_include_flag(l->path, &job->mem),
                          l->snapshot->id,
                          holes.flag,
                          NULL};
    uint64_t bytes = l->found.bytes;

    for (size_t k = 0; k < l->below.len / sizeof(*below); k++)
        bytes += below[k].bytes;
    if (holes.flag && bytes > holes.needed_bytes)
        bytes = holes.needed_bytes;
    if (!backup_job_check_space(job, draft, bytes, "the files") ||
        !restic_run(&l->restic, &(struct subprocess){.argv = argv}))
        return false;
    if (holes.must_dig)
        sparse_files_dig_holes(draft);
    return backup_job_sync(job, draft);
}

/* Returns the directory that holds `path`, or -1 with errno. */
static int open_parent(const char *root, const char *path, struct arena *mem)
{
    const char *slash = strrchr(path, '/');

    return beneath_open_in(root, slash ? arena_printf(mem, "%.*s", (int)(slash - path), path) : ".",
                           O_RDONLY | O_DIRECTORY, BENEATH_NO_LINKS);
}

/* Afterwards, the draft has the previous entry, if there was one. */
static bool exchange_entry(struct lookup *l, const char *draft, const char *data,
                           bool *ret_replaced)
{
    struct backup_job *job = l->job;
    const char *to = arena_str(&job->mem, job->order.file_to);
    int source = open_parent(draft, l->path + 1, &job->mem);
    int target = source >= 0 ? open_parent(data, to, &job->mem) : -1;
    bool ok = target >= 0;

    if (!ok && source >= 0 && errno == ENOENT)
        backup_job_fail(job, "its directory no longer exists: restore that, or use --as");
    else if (!ok)
        backup_job_fail(job, "cannot open its directory: %s",
                        errno == ELOOP ? "the path has a symbolic link" : strerror(errno));
    if (ok && renameat2(source, basename(l->path), target, basename(to), RENAME_NOREPLACE) != 0) {
        *ret_replaced = errno == EEXIST && renameat2(source, basename(l->path), target,
                                                     basename(to), RENAME_EXCHANGE) == 0;
        ok = *ret_replaced || backup_job_fail(job, "cannot replace it: %s", strerror(errno));
    }
    if (source >= 0)
        close(source);
    if (target >= 0)
        close(target);
    return ok && backup_job_sync(job, data);
}

/* Returns where the replaced entry is. It stays in the draft if it cannot be moved. */
static const char *keep_replaced(struct lookup *l, const char *draft)
{
    struct backup_job *job = l->job;
    const char *all = arena_printf(&job->mem, "%s/" REPLACED_FILES, job->root);
    const char *kept = arena_printf(&job->mem, "%s/%s", all, ulid_text(&job->order.request).s);
    const char *entry = arena_printf(&job->mem, "%s%s", draft, l->path);
    const char *moved =
        arena_printf(&job->mem, "%s/%s", kept, basename(arena_str(&job->mem, job->order.file_to)));
    struct subprocess move = {.argv = (const char *[]){"mv", "-T", "--", entry, moved, NULL}};

    if (!backup_job_mkdir(job, all) || !backup_job_mkdir(job, kept) ||
        subprocess_run(&move, &job->mem) != 0 || !backup_job_sync(job, kept))
        return entry;
    (void)backup_job_remove(job, draft);
    return moved;
}

/* The draft is beside the data, because btrfs renames only within a subvolume. */
static bool restore_path(struct lookup *l, struct buf *out)
{
    struct backup_job *job = l->job;
    const char *data = backup_job_source(job, &job->order.parts[1]);
    const char *draft = arena_printf(&job->mem, "%.*s/.%s" DRAFT, (int)(strrchr(data, '/') - data),
                                     data, ulid_text(&job->order.request).s);
    bool replaced = false;
    bool ok = backup_job_mkdir(job, draft) && download_path(l, draft) &&
              exchange_entry(l, draft, data, &replaced);
    const char *text =
        arena_printf(&job->mem, "restored from the backup %.*s of %s", RESTIC_SHORT_ID,
                     l->snapshot->id, rfc3339_text(l->snapshot->time_ms).s);

    if (replaced)
        text = arena_printf(&job->mem, "%s; its host keeps what was replaced in %s", text,
                            keep_replaced(l, draft));
    else
        (void)backup_job_remove(job, draft);
    done_encode(
        out, &(struct done){.text = wire_text_sanitize(&job->mem, bytes_str(text), DONE_TEXT_MAX)});
    return ok;
}

bool backup_files_restore(struct backup_job *job, struct buf *out)
{
    struct lookup l = {.job = job};
    bool ok = look_up(&l, /* recursive= */ true) && restore_path(&l, out);

    buf_deinit(&l.below);
    return ok;
}
