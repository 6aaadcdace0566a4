#include "core/control/stacks/release_rows.h"

#include "core/control/catalog/versions.h"
#include "core/control/stacks/sources.h"

#include <string.h>

/* The low bits of a major version are 1 plus the stage, and are all set in a tombstone. The others count how often
 * another cluster has taken the row back to an earlier stage. */
#define STAGE_BITS UINT64_C(255)

struct bytes releases_key_prefix(struct bytes stack, struct arena *mem)
{
    return bytes_of(arena_str(mem, stack), stack.len + 1);
}

static void append_key(struct buf *out, const struct release_row *r)
{
    buf_append(out, r->stack.data, r->stack.len);
    buf_byte(out, 0);
    for (int shift = 56; shift >= 0; shift -= 8)
        buf_byte(out, (uint8_t)(~r->order >> shift));
    buf_append(out, r->id.b, sizeof(r->id.b));
}

static struct release_row *decode_release(const struct row *row, struct arena *mem)
{
    struct release_row *ret = arena_alloc(mem, sizeof(*ret));
    struct wire_error err;

    return row && !release_row_decode(ret, arena_bytes(mem, row->value), mem, &err) ? ret : NULL;
}

static enum release_stage stage_of(const struct row *row)
{
    return (enum release_stage)((row->version.major & STAGE_BITS) - 1);
}

struct release_tally {
    uint32_t live, unfinished, failed;
    bool limits_unfinished, keeps_failed;
};

/* Call for each release in order, the newest first. */
static bool is_next_protected(struct release_tally *count, enum release_stage stage)
{
    if (stage == RELEASE_STAGE_LIVE)
        return count->live++ < RELEASES_PROTECTED;
    /* A superseded release may have succeeded on the other side of a partition. */
    if (stage == RELEASE_STAGE_ROLLING)
        return count->live < RELEASES_PROTECTED &&
               count->unfinished++ < (count->limits_unfinished ? RELEASES_PROTECTED : RELEASES_MAX);
    /* So may one that has failed here, and that side may have rolled back to its versions. */
    return count->failed++ == 0 || (count->keeps_failed && count->live < RELEASES_PROTECTED &&
                                    count->failed <= RELEASES_PROTECTED);
}

/* With a `tally`, reads only the protected releases. */
static struct releases read_releases(const struct state *state, struct bytes stack,
                                     struct release_tally *tally, struct arena *mem)
{
    struct bytes prefix = releases_key_prefix(stack, mem);
    const struct row *row;
    uint32_t rows = 0;

    for (row = state_first(state, TABLE_ID_RELEASE, prefix); row;
         row = state_next(state, row, prefix))
        rows++;
    struct releases ret = {arena_array(mem, rows, sizeof(*ret.items)), 0};

    for (row = state_first(state, TABLE_ID_RELEASE, prefix); row;
         row = state_next(state, row, prefix)) {
        if (tally && !is_next_protected(tally, stage_of(row)))
            continue;
        const struct release_row *r = decode_release(row, mem);

        if (r)
            ret.items[ret.count++] = *r;
    }
    return ret;
}

struct releases releases_read(const struct state *state, struct bytes stack, struct arena *mem)
{
    return read_releases(state, stack, /* tally= */ NULL, mem);
}

struct releases releases_read_protected(const struct state *state, struct bytes stack,
                                        struct arena *mem)
{
    return read_releases(state, stack, &(struct release_tally){.limits_unfinished = true}, mem);
}

struct release_row *release_read_newest(const struct state *state, struct bytes stack,
                                        struct arena *mem)
{
    return decode_release(state_first(state, TABLE_ID_RELEASE, releases_key_prefix(stack, mem)),
                          mem);
}

struct release_row *release_read(const struct state *state, struct bytes stack,
                                 const struct ulid *command, struct arena *mem)
{
    struct bytes prefix = releases_key_prefix(stack, mem), id = ulid_bytes(command);
    const struct row *row = state_first(state, TABLE_ID_RELEASE, prefix);

    while (row && memcmp(row->key.data + row->key.len - id.len, id.data, id.len) != 0)
        row = state_next(state, row, prefix);
    return decode_release(row, mem);
}

const struct release_row *releases_find_live(const struct releases *all)
{
    for (uint32_t k = 0; k < all->count; k++) {
        if (all->items[k].stage == RELEASE_STAGE_LIVE)
            return &all->items[k];
    }
    return NULL;
}

const char *releases_name(const struct releases *all, const struct release_row *r,
                          struct arena *mem)
{
    uint32_t uses = 0;

    for (const struct release_row *older = r; older < all->items + all->count; older++)
        uses += older->number == r->number;
    return uses > 1 ? arena_printf(mem, "%u.%u", r->number, uses)
                    : arena_printf(mem, "%u", r->number);
}

const struct release_row *releases_resolve(const struct releases *all, struct bytes word,
                                           struct arena *mem)
{
    struct ulid id;
    bool is_id = ulid_parse(&id, word) == 0;

    for (uint32_t k = 0; k < all->count; k++) {
        const struct release_row *r = &all->items[k];

        if (is_id ? ulid_equal(&r->id, &id) : bytes_equal_str(word, releases_name(all, r, mem)))
            return r;
    }
    return NULL;
}

const struct release_service *release_find_service(const struct release_row *r, struct bytes name)
{
    for (uint32_t k = 0; r && k < r->services_n; k++) {
        if (bytes_equal(r->services[k].name, name))
            return &r->services[k];
    }
    return NULL;
}

struct release_row *release_read_live(const struct state *state, struct bytes stack,
                                      struct arena *mem)
{
    struct bytes prefix = releases_key_prefix(stack, mem);
    const struct row *row = state_first(state, TABLE_ID_RELEASE, prefix);

    while (row && stage_of(row) != RELEASE_STAGE_LIVE)
        row = state_next(state, row, prefix);
    return decode_release(row, mem);
}

struct release_row *release_read_target(const struct state *state, struct bytes stack,
                                        struct arena *mem)
{
    struct release_row *newest = release_read_newest(state, stack, mem);

    if (!newest || newest->stage != RELEASE_STAGE_FAILED || !newest->fallback)
        return newest;
    return release_read_live(state, stack, mem);
}

static bool is_stray(const struct state *state, struct bytes stack, const struct service *s,
                     struct arena *mem)
{
    const struct release_row *target = release_read_target(state, stack, mem);
    const struct release_service *e = release_find_service(target, s->row.name);

    if (!target || (e && (e->role != RELEASE_ROLE_REMOVED || release_is_open(target))))
        return false;
    const struct release_row *author = release_read(state, stack, &s->row.command, mem);

    e = release_find_service(author, s->row.name);
    if (!e || author->fallback_order != target->order || ulid_is_zero(&e->previous_version))
        return author != NULL;
    /* A user may have added it between the target and the release that has failed. So may a concurrent release, of
     * which the author did not know yet. */
    const struct spec_row *found = version_read(state, &e->id, &e->previous_version, mem);

    return found && release_read(state, stack, &found->command, mem);
}

bool release_was_stopped_as_stray(const struct state *state, struct bytes stack,
                                  const struct service *s, struct arena *mem)
{
    const struct release_row *author =
        s->row.desired == DESIRED_STOPPED ? release_read(state, stack, &s->row.command, mem) : NULL;

    return author && !release_find_service(author, s->row.name);
}

bool release_is_stray(const struct catalog *c, const struct state *state, const struct service *s)
{
    const struct service_spec *spec = s ? target_spec(c, s) : NULL;
    struct arena mem = {0};
    bool stray = spec && !spec->container.attached && is_stray(state, spec->stack.name, s, &mem);

    arena_deinit(&mem);
    return stray;
}

static bool is_new(const struct release_service *e)
{
    return e->role == RELEASE_ROLE_DEPLOYED && ulid_is_zero(&e->previous_version);
}

static bool is_successor(const struct release_row *r, const struct release_service *orphan,
                         const struct release_service *e, const struct ulid *version)
{
    return orphan->role == RELEASE_ROLE_REMOVED && e->role == RELEASE_ROLE_DEPLOYED &&
           (ulid_is_zero(&e->previous_version) ||
            (version && release_is_open(r) && release_service_is_changed(e) &&
             ulid_equal(&e->version, version)));
}

/* It may be the successor from a superseded release. */
static bool is_unreleased_orphan(const struct release_service *e)
{
    return e->role == RELEASE_ROLE_REMOVED && ulid_is_zero(&e->previous_version);
}

bool release_separates(const struct state *state, const struct service_spec *running,
                       struct bytes starting, const struct ulid *version)
{
    struct arena mem = {0};
    const struct release_row *r = release_read_newest(state, running->stack.name, &mem);
    const struct release_service *from = release_find_service(r, running->name);
    const struct release_service *to = release_find_service(r, starting);
    bool separates =
        r && from && to &&
        (is_successor(r, from, to, version) || is_successor(r, to, from, /* version= */ NULL) ||
         (release_is_open(r) && (is_unreleased_orphan(from) || is_unreleased_orphan(to))));

    arena_deinit(&mem);
    return separates;
}

/* A service of `r` that writes data of `spec`, and is removed or else new. */
static const struct release_service *find_counterpart(const struct state *state,
                                                      const struct release_row *r,
                                                      const struct service_spec *spec, bool removed,
                                                      struct arena *mem)
{
    for (const struct release_service *e = r->services; e < r->services + r->services_n; e++) {
        if (removed ? e->role != RELEASE_ROLE_REMOVED : !is_new(e))
            continue;
        const struct service_spec *other = version_spec(state, &e->id, &e->version, mem);

        if (other && containers_write_same_data(&spec->container, &other->container))
            return e;
    }
    return NULL;
}

const struct release_service *release_find_predecessor(const struct state *state,
                                                       const struct service_spec *spec,
                                                       struct arena *mem)
{
    const struct release_row *r =
        spec->container.mounts_n ? release_read_newest(state, spec->stack.name, mem) : NULL;
    const struct release_service *e = release_find_service(r, spec->name);

    return e && release_is_open(r) && is_new(e)
               ? find_counterpart(state, r, spec, /* removed= */ true, mem)
               : NULL;
}

bool release_hands_data_to(const struct state *state, const struct service_spec *spec)
{
    if (!spec->container.mounts_n || !spec->stack.name.len)
        return false;
    struct arena mem = {0};
    const struct release_row *r = release_read_newest(state, spec->stack.name, &mem);
    const struct release_service *e = release_find_service(r, spec->name);
    bool is_handed = e && release_is_withdrawn(r) && e->role == RELEASE_ROLE_REMOVED
                         ? find_counterpart(state, r, spec, /* removed= */ false, &mem) != NULL
                         : release_find_predecessor(state, spec, &mem) != NULL;

    arena_deinit(&mem);
    return is_handed;
}

static uint64_t major_of(const struct state *state, struct bytes key, enum release_stage stage)
{
    return (state_major(state, TABLE_ID_RELEASE, key) & ~STAGE_BITS) + 1 + (uint64_t)stage;
}

void release_overwrite(struct context *c, struct turn *t, const struct release_row *r,
                       struct bytes encoded)
{
    struct buf key = {0};

    append_key(&key, r);
    uint64_t major = major_of(t->state, buf_bytes(&key), r->stage);

    if (major < state_major(t->state, TABLE_ID_RELEASE, buf_bytes(&key)))
        major += STAGE_BITS + 1;
    (void)context_put(c, t, TABLE_ID_RELEASE, buf_bytes(&key), encoded, major);
    buf_deinit(&key);
}

void release_delete_row(struct context *c, struct turn *t, struct bytes key)
{
    (void)context_delete(c, t, TABLE_ID_RELEASE, key,
                         state_major(t->state, TABLE_ID_RELEASE, key) | STAGE_BITS);
}

void release_put(struct context *c, struct turn *t, const struct release_row *r)
{
    struct buf key = {0}, value = {0};

    append_key(&key, r);
    release_row_encode(&value, r);
    (void)context_put(c, t, TABLE_ID_RELEASE, buf_bytes(&key), buf_bytes(&value),
                      major_of(t->state, buf_bytes(&key), r->stage));
    buf_deinit(&key);
    buf_deinit(&value);
}

/* ---- retention ---- */

bool releases_protect(const struct releases *all, const struct ulid *version)
{
    struct release_tally count = {.keeps_failed = true};

    for (uint32_t k = 0; k < all->count; k++) {
        const struct release_row *r = &all->items[k];
        bool may_revert = k == 0;

        if (!is_next_protected(&count, r->stage))
            continue;
        for (uint32_t j = 0; j < r->services_n; j++) {
            const struct release_service *e = &r->services[j];

            if ((e->role != RELEASE_ROLE_REMOVED && ulid_equal(&e->version, version)) ||
                (may_revert && ulid_equal(&e->previous_version, version)))
                return true;
        }
    }
    return false;
}

bool release_protects_spec_row(const struct state *state, const struct row *row)
{
    struct arena mem = {0};
    struct releases all = {0};
    struct spec_row decoded;
    struct wire_error err;
    struct ulid version;

    memcpy(version.b, row->key.data + sizeof(version.b), sizeof(version.b));
    if (!spec_row_decode(&decoded, row->value, &mem, &err) && decoded.spec.stack.name.len)
        all = read_releases(state, decoded.spec.stack.name,
                            &(struct release_tally){.keeps_failed = true}, &mem);
    bool is_protected = releases_protect(&all, &version);

    arena_deinit(&mem);
    return is_protected;
}

static void delete_unused_version(struct context *c, struct turn *t, const struct releases *kept,
                                  const struct ulid *service, const struct ulid *version)
{
    struct ulid key[2] = {*service, *version};
    struct row row;

    if (!state_get(t->state, TABLE_ID_SERVICE, ulid_bytes(service)) &&
        state_get_into(t->state, TABLE_ID_SPEC, bytes_of(key, sizeof(key)), &row) &&
        !releases_protect(kept, version))
        (void)context_delete(c, t, TABLE_ID_SPEC, bytes_of(key, sizeof(key)),
                             row.version.major + 1);
}

static void delete_unused_versions(struct context *c, struct turn *t, const struct releases *kept,
                                   const struct release_row *r)
{
    for (uint32_t k = 0; k < r->services_n; k++) {
        const struct release_service *e = &r->services[k];

        delete_unused_version(c, t, kept, &e->id, &e->version);
        delete_unused_version(c, t, kept, &e->id, &e->previous_version);
    }
}

static void delete_release(struct context *c, struct turn *t, const struct release_row *r)
{
    struct buf key = {0};

    append_key(&key, r);
    release_delete_row(c, t, buf_bytes(&key));
    sources_delete(c, t, r);
    buf_deinit(&key);
}

void releases_prune(struct context *c, struct turn *t, struct bytes stack)
{
    struct arena mem = {0};
    struct releases all = releases_read(t->state, stack, &mem);
    struct releases kept = {arena_array(&mem, all.count, sizeof(*kept.items)), 0};
    struct release_tally count = {0};

    for (uint32_t k = 0; k < all.count; k++) {
        const struct release_row *r = &all.items[k];

        if (is_next_protected(&count, r->stage) ||
            (k < RELEASES_MAX && hlc_wall_us(r->hlc) + RELEASE_KEEP_TIME >= t->wall_us))
            kept.items[kept.count++] = *r;
        else
            delete_release(c, t, r);
    }
    count = (struct release_tally){0};
    for (uint32_t k = 0; k < all.count; k++) {
        if (!is_next_protected(&count, all.items[k].stage))
            delete_unused_versions(c, t, &kept, &all.items[k]);
    }
    arena_deinit(&mem);
}

void releases_delete_all(struct context *c, struct turn *t, struct bytes stack)
{
    struct arena mem = {0};
    struct releases all = releases_read(t->state, stack, &mem);

    for (uint32_t k = 0; k < all.count; k++) {
        delete_unused_versions(c, t, &(struct releases){0}, &all.items[k]);
        delete_release(c, t, &all.items[k]);
    }
    arena_deinit(&mem);
}
