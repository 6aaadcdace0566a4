#include "daemon/store/store_internal.h"

#include "lib/base/mem.h"
#include "lib/os/file.h"

#include <assert.h>
#include <errno.h>
#include <malloc.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* An upper bound on the B-tree's depth. Each write copies one path from the root to a leaf. */
#define PATH_PAGES 8

void store_set_checkpoint_size(struct store *s, uint64_t bytes)
{
    s->checkpoint_bytes = bytes;
}

bool store_needs_checkpoint(const struct store *s)
{
    if (s->sealed)
        return true;
    return s->redo[s->active].end >= s->checkpoint_bytes ||
           (s->disk_full && s->last_entry > s->checkpointed);
}

bool store_has_sealed(const struct store *s)
{
    return s->sealed;
}

bool store_is_log_full(const struct store *s)
{
    return s->sealed && s->redo[s->active].end >= STORE_REDO_MAX;
}

void store_checkpoint_begin(struct store *s)
{
    assert(!s->read_txn);
    if (s->sealed)
        return;
    s->sealed = true;
    s->sealed_last = s->last_entry;
    s->active = !s->active;
    assert(s->redo[s->active].end == 0);
}

void store_checkpoint_end(struct store *s, int problem)
{
    if (problem)
        return;
    redo_rewind(&s->redo[!s->active]);
    atomic_store(&s->redo_bytes[!s->active], 0);
    s->sealed = false;
    s->disk_full = false;
    atomic_fetch_add(&s->checkpoints, 1);
}

/* ---- space ---- */

/* Returns an upper bound on the pages that the writes need, for their data and for the copied tree paths. */
static size_t estimate_pages(const struct store_write *writes, size_t writes_n, size_t page,
                             size_t used)
{
    size_t content = PATH_PAGES;

    for (size_t i = 0; i < writes_n; i++)
        content += 2 + (writes[i].key.len + writes[i].value.len) / page;
    return content + (writes_n < used ? writes_n : used) * PATH_PAGES;
}

/* Enlarges the map and the file before a transaction. The file is extended sparsely: LMDB does not write pages that
 * it allocated and freed again, but store_open() requires the file to reach its last page. */
static int reserve_space(struct store *s, const struct store_write *writes, size_t writes_n)
{
    char *path = bytes_to_str(buf_bytes(&s->path));
    MDB_envinfo info;
    MDB_stat stat_;
    struct stat st;

    mdb_env_info(s->env, &info);
    mdb_env_stat(s->env, &stat_);
    size_t used = info.me_last_pgno + 1;
    size_t need = (used + estimate_pages(writes, writes_n, stat_.ms_psize, used)) * stat_.ms_psize;
    size_t map = info.me_mapsize;

    while (map < need)
        map *= 2;
    int rc = map > info.me_mapsize ? mdb_env_set_mapsize(s->env, map) : 0;

    if (!rc && (stat(path, &st) || ((uint64_t)st.st_size < need && truncate(path, (off_t)need))))
        rc = errno;
    mem_free(path);
    return rc;
}

/* LMDB stores freed pages as lists of page numbers. Each list starts with its length. */
static uint64_t count_free_pages(MDB_txn *txn)
{
    MDB_cursor *cursor;
    MDB_val key, value;
    uint64_t pages = 0;

    if (mdb_cursor_open(txn, /* the free list's table */ 0, &cursor))
        return 0;
    while (mdb_cursor_get(cursor, &key, &value, MDB_NEXT) == 0) {
        size_t count = 0;

        if (value.mv_size >= sizeof(count))
            memcpy(&count, value.mv_data, sizeof(count));
        pages += count;
    }
    mdb_cursor_close(cursor);
    return pages;
}

void store_update_stats(struct store *s)
{
    MDB_envinfo info;
    MDB_stat stat_;
    MDB_txn *txn;

    mdb_env_info(s->env, &info);
    mdb_env_stat(s->env, &stat_);
    atomic_store(&s->map_bytes, info.me_mapsize);
    atomic_store(&s->file_bytes, (info.me_last_pgno + 1) * stat_.ms_psize);
    if (mdb_txn_begin(s->env, NULL, MDB_RDONLY, &txn))
        return;
    atomic_store(&s->free_pages, count_free_pages(txn));
    mdb_txn_abort(txn);
}

void store_stats(const struct store *s, struct store_stats *ret)
{
    *ret = (struct store_stats){
        .syncs = atomic_load(&s->syncs),
        .checkpoints = atomic_load(&s->checkpoints),
        .redo_bytes = atomic_load(&s->redo_bytes[0]) + atomic_load(&s->redo_bytes[1]),
        .file_bytes = atomic_load(&s->file_bytes),
        .map_bytes = atomic_load(&s->map_bytes),
        .free_pages = atomic_load(&s->free_pages),
    };
}

/* ---- checkpointing ---- */

static int apply_write(struct store *s, MDB_txn *txn, const struct store_write *w)
{
    MDB_val key = {w->key.len, (void *)(uintptr_t)w->key.data};
    MDB_val value = {w->value.len, (void *)(uintptr_t)w->value.data};
    MDB_dbi dbi = w->local ? s->local : s->record;

    if (w->value.len)
        return mdb_put(txn, dbi, &key, &value, 0);
    int rc = mdb_del(txn, dbi, &key, NULL);

    return rc == MDB_NOTFOUND ? 0 : rc;
}

static int put_checkpoint_number(struct store *s, MDB_txn *txn, uint64_t number)
{
    MDB_val key = {sizeof(CHECKPOINT_KEY) - 1, (void *)(uintptr_t)CHECKPOINT_KEY},
            value = {sizeof(number), &number};

    return mdb_put(txn, s->metadata, &key, &value, 0);
}

static int commit_writes(struct store *s, const struct store_write *writes, size_t writes_n,
                         uint64_t number)
{
    MDB_txn *txn;
    int rc = reserve_space(s, writes, writes_n);

    if (!rc)
        rc = mdb_txn_begin(s->env, NULL, 0, &txn);
    if (rc)
        return rc;
    for (size_t i = 0; i < writes_n && !rc; i++)
        rc = apply_write(s, txn, &writes[i]);
    if (!rc)
        rc = put_checkpoint_number(s, txn, number);
    if (!rc)
        return mdb_txn_commit(txn); /* frees txn, also when it fails */
    mdb_txn_abort(txn);
    return rc;
}

/* LMDB reports a short write on a full disk as EIO. */
static int format_checkpoint_error(const struct store *s, int rc, struct buf *why)
{
    if (rc == EIO)
        return store_format_error(s, why, STORE_FULL,
                                  "incomplete write: the disk is full or failing");
    int problem = store_problem_of(rc);

    if (problem == STORE_FOREIGN || problem == STORE_VERSION)
        problem = STORE_BROKEN;
    return store_format_error(s, why, problem, mdb_strerror(rc));
}

/* After a failed commit LMDB may refuse everything (MDB_PANIC) until it is opened again. */
static int reopen_env(struct store *s, struct buf *why)
{
    if (s->env)
        mdb_env_close(s->env);
    s->env = NULL;
    int problem = store_open_env(s, why);

    s->needs_reopen = problem != 0;
    return problem == 0 || problem == STORE_FULL || problem == STORE_PERMISSION ? problem
                                                                                : STORE_BROKEN;
}

/* LMDB keeps the page buffers of its largest transaction for reuse: 50 MB after 60,000 rows. Only closing the
 * environment frees them, so it is reopened after a checkpoint of this many rows. */
#define LARGE_CHECKPOINT_ROWS 4096u

static void release_page_buffers(struct store *s)
{
    struct buf why = {0};

    (void)reopen_env(s, &why); /* on failure, the next checkpoint retries and reports the error */
    buf_deinit(&why);
    malloc_trim(/* pad= */ 0); /* such a burst also leaves free memory elsewhere in the heap */
}

int store_checkpoint(struct store *s, struct buf *why)
{
    struct redo_content content = {0};
    struct store_write *writes = NULL;
    size_t n = 0;
    int problem = s->needs_reopen || !s->env ? reopen_env(s, why) : 0;

    if (problem)
        return problem;
    int rc = -redo_read(&s->redo[!s->active], s->id, s->checkpointed, &content);

    if (!rc && s->sealed_last > s->checkpointed) {
        n = redo_merge_writes(&content, 1, &writes);
        rc = content.last == s->sealed_last ? commit_writes(s, writes, n, content.last) : EBADMSG;
        s->needs_reopen = rc != 0;
    }
    if (rc) {
        problem = format_checkpoint_error(s, rc, why);
    } else {
        s->checkpointed = s->sealed_last > s->checkpointed ? s->sealed_last : s->checkpointed;
        store_update_stats(s);
    }
    mem_free(writes);
    redo_content_deinit(&content);
    if (!problem && n >= LARGE_CHECKPOINT_ROWS)
        release_page_buffers(s);
    return problem;
}

/* ---- backups ---- */

int store_copy(struct store *s, const char *path, struct buf *why)
{
    struct buf temporary = {0};
    int problem = s->needs_reopen || !s->env ? reopen_env(s, why) : 0;

    if (problem)
        return problem;
    buf_printf(&temporary, "%s.%ld.new", path, (long)getpid());
    unlink(buf_cstr(&temporary));
    FILE *file = fopen(buf_cstr(&temporary), "wxe");
    int rc = file ? mdb_env_copyfd2(s->env, fileno(file), MDB_CP_COMPACT) : errno;

    if (!rc && (fchmod(fileno(file), 0600) || fsync(fileno(file))))
        rc = errno;
    if (file)
        fclose(file);
    if (!rc)
        rc = -file_replace(buf_cstr(&temporary), path);
    if (rc) {
        unlink(buf_cstr(&temporary));
        buf_reset(why);
        buf_printf(why, "%s: %s", path, mdb_strerror(rc));
        problem = store_problem_of(rc);
    }
    buf_deinit(&temporary);
    return problem;
}
