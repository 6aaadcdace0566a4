#include "daemon/store/store_internal.h"

#include "daemon/store/lock.h"
#include "lib/base/mem.h"
#include "lib/os/disk_usage.h"
#include "lib/os/file.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#define DATA_FILE "registry.mdb"
#define PID_FILE  "registry.pid"
#define REDO_FILE "registry.redo-"
#define ID_KEY    "kith-id"

int store_problem_of(int rc)
{
    switch (rc) {
    case 0:
        return 0;
    case MDB_INVALID:
    case MDB_CORRUPTED:
    case MDB_PAGE_NOTFOUND:
    case MDB_INCOMPATIBLE:
        return STORE_FOREIGN;
    case MDB_VERSION_MISMATCH:
        return STORE_VERSION;
    case EACCES:
    case EPERM:
    case EROFS:
        return STORE_PERMISSION;
    case ENOSPC:
    case EDQUOT:
    case EFBIG:
    case MDB_MAP_FULL:
        return STORE_FULL;
    default:
        return STORE_BROKEN;
    }
}

static const char *advice_for(int problem)
{
    switch ((enum store_problem)problem) {
    case STORE_FOREIGN:
        return "it is not Kith's, or is damaged: restore it, or move it away and let this host "
               "fetch everything from the others";
    case STORE_TORN:
        return "it is truncated or was partly restored: restore all of it, or move it away and let "
               "this host fetch everything from the others";
    case STORE_LOCKED:
        return "stop that one, or choose another directory with --data";
    case STORE_VERSION:
        return "a newer version wrote it: use that version or a newer one";
    case STORE_PERMISSION:
        return "make the directory writable for this user, or choose another one with --data";
    case STORE_FULL:
        return "free some disk space; failed writes are retried";
    case STORE_BROKEN:
        return "check the disk and the kernel log";
    }
    return "";
}

int store_format_error(const struct store *s, struct buf *why, int problem, const char *what)
{
    buf_reset(why);
    buf_printf(why, BYTES_FMT ": %s; %s", BYTES_ARG(buf_bytes(&s->path)), what,
               advice_for(problem));
    return problem;
}

static int format_rc_error(const struct store *s, struct buf *why, int rc)
{
    return store_format_error(s, why, store_problem_of(rc), mdb_strerror(rc));
}

static int set_last_error(struct store *s, int rc)
{
    return format_rc_error(s, &s->last_error, rc);
}

/* Rejects a file that ends before its last used page, because reading that page would raise SIGBUS. */
static int check_length(struct store *s, const char *path, struct buf *why)
{
    MDB_envinfo info;
    MDB_stat stat_;
    struct stat st;

    mdb_env_info(s->env, &info);
    mdb_env_stat(s->env, &stat_);
    if (stat(path, &st))
        return format_rc_error(s, why, errno);
    if ((uint64_t)st.st_size < (uint64_t)(info.me_last_pgno + 1) * stat_.ms_psize)
        return store_format_error(s, why, STORE_TORN, "shorter than its own index says");
    return 0;
}

static int put_metadata(struct store *s, MDB_txn *txn, const char *name, const void *data,
                        size_t len)
{
    MDB_val key = {strlen(name), (void *)(uintptr_t)name}, value = {len, (void *)(uintptr_t)data};

    return mdb_put(txn, s->metadata, &key, &value, 0);
}

/* Returns false if the key is absent, or its value is not `len` bytes long. */
static bool get_metadata(struct store *s, MDB_txn *txn, const char *name, void *ret, size_t len)
{
    MDB_val key = {strlen(name), (void *)(uintptr_t)name}, value;

    if (mdb_get(txn, s->metadata, &key, &value) || value.mv_size != len)
        return false;
    memcpy(ret, value.mv_data, len);
    return true;
}

/* Writes the format and a random id. Used for a new file, and for one in the format without a log. */
static int create_metadata(struct store *s, MDB_txn *txn)
{
    uint32_t format = STORE_FORMAT;

    while (getrandom(&s->id, sizeof(s->id), 0) != sizeof(s->id))
        ; /* interrupted before the kernel's entropy pool was ready */
    int rc = put_metadata(s, txn, STORE_FORMAT_KEY, &format, sizeof(format));

    return rc ? rc : put_metadata(s, txn, ID_KEY, &s->id, sizeof(s->id));
}

/* Loads the table `about`. An existing file must be Kith's, in a known format. */
static int load_metadata(struct store *s, MDB_txn *txn, bool fresh, struct buf *why)
{
    uint32_t format = 0;

    if (!fresh && !get_metadata(s, txn, STORE_FORMAT_KEY, &format, sizeof(format)))
        return store_format_error(s, why, STORE_FOREIGN, "an LMDB file of another program");
    if (format > STORE_FORMAT)
        return store_format_error(s, why, STORE_VERSION,
                                  "in a format that this version does not know");
    if (!get_metadata(s, txn, CHECKPOINT_KEY, &s->checkpointed, sizeof(s->checkpointed)))
        s->checkpointed = 0;
    if (get_metadata(s, txn, ID_KEY, &s->id, sizeof(s->id)))
        return 0;
    int rc = create_metadata(s, txn);

    return rc ? format_rc_error(s, why, rc) : 0;
}

static int open_table_handles(struct store *s, MDB_txn *txn, bool *ret_fresh)
{
    MDB_stat stat_;
    MDB_dbi names; /* LMDB's unnamed table, which lists the named tables */
    int rc = mdb_dbi_open(txn, NULL, 0, &names);

    assert(rc == 0);
    mdb_stat(txn, names, &stat_);
    *ret_fresh = stat_.ms_entries == 0;
    unsigned flags = *ret_fresh ? MDB_CREATE : 0;

    if ((rc = mdb_dbi_open(txn, "about", flags, &s->metadata)) == 0 &&
        (rc = mdb_dbi_open(txn, "record", flags, &s->record)) == 0)
        rc = mdb_dbi_open(txn, "local", flags, &s->local);
    return rc;
}

static int open_tables(struct store *s, struct buf *why)
{
    MDB_txn *txn;
    bool fresh;
    int rc = mdb_txn_begin(s->env, NULL, 0, &txn);

    if (rc)
        return format_rc_error(s, why, rc);
    rc = open_table_handles(s, txn, &fresh);
    int problem = rc == MDB_NOTFOUND
                      ? store_format_error(s, why, STORE_FOREIGN, "an LMDB file of another program")
                  : rc ? format_rc_error(s, why, rc)
                       : load_metadata(s, txn, fresh, why);

    if (problem) {
        mdb_txn_abort(txn);
        return problem;
    }
    rc = mdb_txn_commit(txn); /* writes nothing when nothing was changed */
    return rc ? format_rc_error(s, why, rc) : 0;
}

int store_open_env(struct store *s, struct buf *why)
{
    char *path = bytes_to_str(buf_bytes(&s->path));
    int dead, problem = 0;
    int rc = mdb_env_create(&s->env);

    assert(rc == 0);
    mdb_env_set_maxdbs(s->env, 3);
    mdb_env_set_mapsize(s->env, STORE_MAP_BYTES); /* LMDB uses the file's size if that is larger. */
    rc = mdb_env_open(s->env, path, MDB_NOSUBDIR | MDB_NOTLS, 0600);
    if (rc) {
        problem = format_rc_error(s, why, rc);
    } else {
        mdb_reader_check(s->env, &dead);
        problem = check_length(s, path, why);
    }
    mem_free(path);
    problem = problem ? problem : open_tables(s, why);
    if (!problem)
        store_update_stats(s);
    return problem;
}

/* ---- opening the log ---- */

/* Determines which log file is active and whether the other is sealed. Returns STORE_TORN if entries are missing. */
static int recover_log_state(struct store *s, const struct redo_content *c)
{
    unsigned newer = c[1].last > c[0].last, older = !newer;

    s->active = newer;
    s->redo[newer].end = c[newer].last ? c[newer].end : 0;
    s->sealed = c[older].last != 0;
    s->sealed_last = c[older].last;
    s->last_entry = c[newer].last > s->checkpointed ? c[newer].last : s->checkpointed;
    uint64_t first = s->sealed ? c[older].first : c[newer].first;

    if (first > s->checkpointed + 1 || (s->sealed && c[newer].first != s->sealed_last + 1))
        return store_format_error(s, &s->last_error, STORE_TORN, "older than its log");
    atomic_store(&s->redo_bytes[newer], s->redo[newer].end);
    atomic_store(&s->redo_bytes[older], s->sealed ? c[older].end : 0);
    return 0;
}

/* The log files own the space. That of a spare file, once deleted, would go to whatever fills the disk. */
static void reserve_space(struct store *s, const char *dir)
{
    enum { DISK_DIVISOR = 256 };
    struct disk_space disk = disk_measure(dir);
    uint64_t share = disk.total / DISK_DIVISOR;
    uint64_t bytes = share < STORE_CHECKPOINT_BYTES ? share : STORE_CHECKPOINT_BYTES;

    for (unsigned i = 0; i < 2 && disk_has_space(disk, 2 * bytes); i++)
        redo_reserve(&s->redo[i], bytes);
}

static int open_redo(struct store *s, const char *dir)
{
    struct redo_content content[2] = {0};
    struct buf path = {0};
    int r = 0;

    for (unsigned i = 0; i < 2; i++) {
        buf_reset(&path);
        buf_printf(&path, "%s/" REDO_FILE "%u", dir, i);
        if (!r)
            r = redo_open(&s->redo[i], buf_cstr(&path));
        if (!r)
            r = redo_read(&s->redo[i], s->id, s->checkpointed, &content[i]);
    }
    if (!r)
        reserve_space(s, dir);
    if (!r)
        r = file_sync_directory_of(buf_cstr(&path)); /* the files may be new */
    int problem = r ? set_last_error(s, -r) : recover_log_state(s, content);

    redo_content_deinit(&content[0]);
    redo_content_deinit(&content[1]);
    buf_deinit(&path);
    return problem;
}

static int take_lock(struct store *s, const char *dir)
{
    struct buf path = {0}, what = {0};
    long pid = 0;

    buf_printf(&path, "%s/" PID_FILE, dir);
    int r = lock_take(&s->lock_fd, buf_cstr(&path), &pid);

    buf_deinit(&path);
    if (r == 0)
        return 0;
    s->lock_fd = -1;
    if (r < 0)
        return set_last_error(s, -r);
    buf_printf(&what, "another kithd has this data directory open (process %ld)", pid);
    r = store_format_error(s, &s->last_error, STORE_LOCKED, buf_cstr(&what));
    buf_deinit(&what);
    return r;
}

int store_open(struct store **ret, const char *dir, struct buf *why)
{
    struct store *s = mem_alloc(sizeof(*s));
    int r = file_make_directory(dir, 0700);

    s->lock_fd = s->redo[0].fd = s->redo[1].fd = -1;
    s->checkpoint_bytes = STORE_CHECKPOINT_BYTES;
    buf_printf(&s->path, "%s/" DATA_FILE, dir);
    int problem = r ? set_last_error(s, -r) : take_lock(s, dir);

    if (!problem)
        problem = store_open_env(s, &s->last_error);
    if (!problem)
        problem = open_redo(s, dir);
    *ret = problem ? NULL : s;
    if (problem) {
        buf_str(why, store_last_error(s));
        store_close(s);
    }
    return problem;
}

void store_close(struct store *s)
{
    store_load_end(s);
    if (s->env)
        mdb_env_close(s->env);
    redo_close(&s->redo[0]);
    redo_close(&s->redo[1]);
    if (s->lock_fd >= 0)
        close(s->lock_fd);
    buf_deinit(&s->path);
    buf_deinit(&s->last_error);
    mem_free(s);
}

/* ---- loading ---- */

static struct bytes bytes_from_val(MDB_val v)
{
    return bytes_of(v.mv_data, v.mv_size);
}

/* The log's writes, which override the file's rows. Both are sorted by key. */
struct overlay {
    struct store_write *writes;
    size_t count, at;
};

struct loader {
    struct store *s;
    struct overlay overlay;
    size_t records_n, locals_n;
};

static void add_loaded_row(struct loader *l, bool local, struct bytes key, struct bytes value)
{
    if (!value.len)
        return;
    if (local)
        l->s->locals[l->locals_n++] = (struct local_row){.name = key, .value = value};
    else
        l->s->records[l->records_n++] = value;
}

/* Adds the log's rows up to and including `key`, or all remaining rows of the table if `key` is NULL. Returns true
 * if the log overrides `key`. */
static bool merge_overlay(struct loader *l, bool local, const struct bytes *key)
{
    struct store_write until = {.local = local, .key = key ? *key : (struct bytes){0}};

    for (; l->overlay.at < l->overlay.count; l->overlay.at++) {
        const struct store_write *w = &l->overlay.writes[l->overlay.at];
        int order = key ? redo_compare(w, &until) : w->local != local;

        if (order > 0)
            return false;
        add_loaded_row(l, local, w->key, w->value);
        if (key && order == 0) {
            l->overlay.at++;
            return true;
        }
    }
    return false;
}

static int load_table(struct loader *l, MDB_dbi dbi, size_t count)
{
    bool local = dbi == l->s->local;
    MDB_cursor *cursor;
    MDB_val key, value;
    int rc = mdb_cursor_open(l->s->read_txn, dbi, &cursor);

    if (rc)
        return rc;
    for (; count > 0 && (rc = mdb_cursor_get(cursor, &key, &value, MDB_NEXT)) == 0; count--) {
        struct bytes name = bytes_from_val(key);

        if (!merge_overlay(l, local, &name))
            add_loaded_row(l, local, name, bytes_from_val(value));
    }
    mdb_cursor_close(cursor);
    (void)merge_overlay(l, local, NULL);
    return rc;
}

/* Starts a read transaction and reads the log. Returns 0, an LMDB error code or an errno. */
static int begin_reading(struct store *s)
{
    int rc = mdb_txn_begin(s->env, NULL, MDB_RDONLY, &s->read_txn);

    if (rc)
        s->read_txn = NULL;
    if (!rc && s->sealed)
        rc = -redo_read(&s->redo[!s->active], s->id, s->checkpointed, &s->loaded[0]);
    if (!rc)
        rc = -redo_read(&s->redo[s->active], s->id, s->checkpointed, &s->loaded[1]);
    return rc;
}

int store_load(struct store *s, struct store_content *ret)
{
    struct loader l = {.s = s};
    MDB_stat records, locals;

    assert(!s->read_txn);
    *ret = (struct store_content){0};
    int rc = begin_reading(s);

    if (rc) {
        store_load_end(s);
        return store_format_error(s, &s->last_error, STORE_BROKEN, mdb_strerror(rc));
    }
    l.overlay.count = redo_merge_writes(s->loaded, 2, &l.overlay.writes);
    mdb_stat(s->read_txn, s->record, &records);
    mdb_stat(s->read_txn, s->local, &locals);
    s->records = mem_alloc((records.ms_entries + l.overlay.count + 1) * sizeof(*s->records));
    s->locals = mem_alloc((locals.ms_entries + l.overlay.count + 1) * sizeof(*s->locals));
    rc = load_table(&l, s->record, records.ms_entries);
    if (!rc)
        rc = load_table(&l, s->local, locals.ms_entries);
    mem_free(l.overlay.writes);
    if (rc) {
        store_load_end(s);
        return store_format_error(s, &s->last_error, STORE_BROKEN, mdb_strerror(rc));
    }
    *ret = (struct store_content){s->records, l.records_n, s->locals, l.locals_n};
    return 0;
}

void store_load_end(struct store *s)
{
    if (s->read_txn)
        mdb_txn_abort(s->read_txn);
    mem_free(s->records);
    mem_free(s->locals);
    redo_content_deinit(&s->loaded[0]);
    redo_content_deinit(&s->loaded[1]);
    s->read_txn = NULL;
    s->records = NULL;
    s->locals = NULL;
}

/* ---- writing ---- */

int store_write(struct store *s, const struct effect_store *const *batches, size_t batches_n)
{
    struct redo *r = &s->redo[s->active];

    assert(!s->read_txn);
    if (r->end >= STORE_REDO_MAX)
        return store_format_error(s, &s->last_error, STORE_FULL,
                                  "the write-ahead log is full and cannot be checkpointed");
    int rc = -redo_append(r, s->id, s->last_entry + 1, batches, batches_n);

    s->disk_full = store_problem_of(rc) == STORE_FULL;
    if (rc)
        return set_last_error(s, rc);
    s->last_entry++;
    atomic_store(&s->redo_bytes[s->active], r->end);
    atomic_fetch_add(&s->syncs, 1);
    return 0;
}

const char *store_last_error(struct store *s)
{
    return buf_cstr(&s->last_error);
}
