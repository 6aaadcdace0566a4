#include "api/http/issuer_cache.h"

#include "api/http/worker.h"
#include "api/oidc/issuer.h"
#include "lib/base/mem.h"
#include "lib/base/name_syntax.h"
#include "lib/os/file.h"
#include "lib/os/log.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SAVED_MAX (5u * LOGIN_ROW_KEYS_MAX) /* two key sets as JSON strings, and a URL */

struct entry {
    struct entry *next;
    struct buf name, url, row_keys; /* copied from the issuer's row */
    bool refresh;
    struct buf keys, problem;
    json_t *metadata;
    struct worker *fetch; /* its data is a struct fetch; NULL if none is running */
    kith_time started_us, fetched_us, expires_us;
};

struct issuer_cache {
    struct buf dir;
    struct entry *entries;
};

struct fetch {
    struct arena mem;
    const char *url, *row_keys, *known_keys;
    const char *dir, *path; /* `path` is NULL if the keys cannot be saved */
    bool with_keys;
    json_t *metadata;
    struct buf keys, problem;
    long max_age_s;
};

/* ---- saved keys ---- */

/* NULL: the name is not safe in a path. `kith` creates no such issuer. */
static const char *make_keys_path(const struct issuer_cache *c, struct bytes name,
                                  struct arena *mem)
{
    return label_is_valid(name) ? arena_printf(mem, "%s/" BYTES_FMT ".json",
                                               arena_str(mem, buf_bytes(&c->dir)), BYTES_ARG(name))
                                : NULL;
}

static void save_keys(struct fetch *f)
{
    json_t *saved =
        json_pack("{ss ss ss}", "url", f->url, "applied", f->row_keys, "keys", buf_cstr(&f->keys));
    char *text = json_dumps(saved, JSON_COMPACT);
    int r = file_make_directory(f->dir, 0700);

    if (r == 0 && text)
        r = file_write(f->path, bytes_str(text), 0600);
    if (r != 0)
        log_line(LOG_WARN_, "cannot save an issuer's keys in %s: %s", f->path, strerror(-r));
    free(text);
    json_decref(saved);
}

/* Saved keys are used only if the row still has the URL and keys that it had when they were fetched. */
static void load_keys(const struct issuer_cache *c, struct entry *e)
{
    struct arena mem = {0};
    struct buf text = {0};
    const char *path = e->refresh ? make_keys_path(c, buf_bytes(&e->name), &mem) : NULL;
    json_t *saved = path && file_read(&text, path, SAVED_MAX) == 0
                        ? json_loads(buf_cstr(&text), 0, /* error= */ NULL)
                        : NULL;
    bool current = saved && bytes_equal_str(buf_bytes(&e->url), oidc_get_string(saved, "url")) &&
                   bytes_equal_str(buf_bytes(&e->row_keys), oidc_get_string(saved, "applied"));

    buf_str(&e->keys, current ? oidc_get_string(saved, "keys") : buf_cstr(&e->row_keys));
    json_decref(saved);
    buf_deinit(&text);
    arena_deinit(&mem);
}

/* ---- fetches ---- */

static void run_fetch(void *data)
{
    struct fetch *f = data;

    f->metadata = oidc_discover(f->url, &f->problem);
    if (f->metadata && f->with_keys &&
        oidc_fetch_keys(&f->keys, f->metadata, &f->max_age_s, &f->problem) && f->path &&
        !bytes_equal_str(buf_bytes(&f->keys), f->known_keys))
        save_keys(f);
}

static void destroy_fetch(void *data)
{
    struct fetch *f = data;

    json_decref(f->metadata);
    buf_deinit(&f->keys);
    buf_deinit(&f->problem);
    arena_deinit(&f->mem);
}

static void replace_text(struct buf *text, struct bytes with)
{
    buf_reset(text);
    buf_append(text, with.data, with.len);
}

static void collect_fetch(struct entry *e)
{
    struct fetch *f = e->fetch ? worker_result(e->fetch) : NULL;

    if (!f)
        return;
    if (f->problem.len && !bytes_equal(buf_bytes(&f->problem), buf_bytes(&e->problem)))
        log_line(LOG_WARN_, "cannot refresh the issuer %s, so its known keys stay in use: %s",
                 buf_cstr(&e->name), buf_cstr(&f->problem));
    replace_text(&e->problem, buf_bytes(&f->problem));
    if (f->keys.len && !bytes_equal(buf_bytes(&f->keys), buf_bytes(&e->keys))) {
        log_line(LOG_INFO_, "the issuer %s has changed its keys", buf_cstr(&e->name));
        replace_text(&e->keys, buf_bytes(&f->keys));
    }
    if (f->metadata) {
        json_decref(e->metadata);
        e->metadata = json_incref(f->metadata);
    }
    kith_time age_us = f->problem.len                                  ? ISSUER_RETRY_US
                       : f->max_age_s >= ISSUER_MAX_AGE_US / KITH_SEC  ? ISSUER_MAX_AGE_US
                       : f->max_age_s > ISSUER_FETCH_GAP_US / KITH_SEC ? f->max_age_s * KITH_SEC
                                                                       : ISSUER_FETCH_GAP_US;

    e->fetched_us = e->started_us;
    e->expires_us = e->started_us + age_us;
    worker_release(e->fetch);
    e->fetch = NULL;
}

/* ---- entries ---- */

static struct entry **find_entry_link(struct issuer_cache *c, struct bytes name)
{
    struct entry **link = &c->entries;

    while (*link && !bytes_equal(buf_bytes(&(*link)->name), name))
        link = &(*link)->next;
    return link;
}

static void remove_entry(struct entry **link)
{
    struct entry *e = *link;

    *link = e->next;
    worker_release(e->fetch);
    json_decref(e->metadata);
    buf_deinit(&e->name);
    buf_deinit(&e->url);
    buf_deinit(&e->row_keys);
    buf_deinit(&e->keys);
    buf_deinit(&e->problem);
    mem_free(e);
}

static struct entry *get_or_create_entry(struct issuer_cache *c, const struct login_row *row)
{
    struct entry **link = find_entry_link(c, row->name), *e = *link;

    if (e && e->refresh == row->refresh && bytes_equal(buf_bytes(&e->url), row->issuer) &&
        bytes_equal(buf_bytes(&e->row_keys), row->keys)) {
        collect_fetch(e);
        return e;
    }
    if (e)
        remove_entry(link);
    e = mem_alloc(sizeof(*e));
    e->next = c->entries;
    c->entries = e;
    e->refresh = row->refresh;
    replace_text(&e->name, row->name);
    replace_text(&e->url, row->issuer);
    replace_text(&e->row_keys, row->keys);
    load_keys(c, e);
    return e;
}

struct issuer_cache *issuer_cache_new(const char *data_directory)
{
    struct issuer_cache *c = mem_alloc(sizeof(*c));

    buf_printf(&c->dir, "%s/" ISSUER_CACHE_DIR, data_directory);
    return c;
}

void issuer_cache_free(struct issuer_cache *c)
{
    while (c->entries)
        remove_entry(&c->entries);
    buf_deinit(&c->dir);
    mem_free(c);
}

struct issuer_state issuer_cache_get(struct issuer_cache *c, const struct login_row *row)
{
    const struct entry *e = get_or_create_entry(c, row);

    return (struct issuer_state){.keys = buf_bytes(&e->keys),
                                 .metadata = e->metadata,
                                 .problem = buf_bytes(&e->problem),
                                 .fetched_us = e->fetched_us,
                                 .expires_us = e->expires_us};
}

void issuer_cache_refresh(struct issuer_cache *c, const struct login_row *row, kith_time now_us)
{
    struct entry *e = get_or_create_entry(c, row);

    if (e->fetch || (e->started_us && now_us < e->started_us + ISSUER_FETCH_GAP_US))
        return;
    struct fetch *f = mem_alloc(sizeof(*f));

    f->url = arena_str(&f->mem, row->issuer);
    f->row_keys = arena_str(&f->mem, row->keys);
    f->known_keys = arena_str(&f->mem, buf_bytes(&e->keys));
    f->dir = arena_str(&f->mem, buf_bytes(&c->dir));
    f->path = make_keys_path(c, row->name, &f->mem);
    f->with_keys = row->refresh;
    f->max_age_s = ISSUER_MAX_AGE_US / KITH_SEC;
    e->started_us = now_us;
    e->fetch = worker_spawn(f, run_fetch, destroy_fetch);
}

void issuer_cache_forget(struct issuer_cache *c, struct bytes name)
{
    struct entry **link = find_entry_link(c, name);
    struct arena mem = {0};
    const char *path = make_keys_path(c, name, &mem);

    if (*link)
        remove_entry(link);
    if (path)
        (void)unlink(path);
    arena_deinit(&mem);
}
