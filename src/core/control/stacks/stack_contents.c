#include "core/control/stacks/stack_contents.h"

#include "core/control/catalog/replicas.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/versions.h"
#include "core/control/common/image_rows.h"
#include "core/control/stacks/release_rows.h"
#include "core/wire/image_reference.h"
#include "lib/base/hlc.h"

#include <stdlib.h>
#include <string.h>

#define MISSING_NAMED_MAX 3u

/* ---- retention ---- */

struct stored_version {
    struct ulid id;
    uint64_t hlc;
    bool bad;
    uint32_t rank; /* the number of newer versions with the same value of `bad` */
};

struct version_history {
    const struct state *state;
    const struct service *service;   /* NULL while it has no row */
    struct stored_version *versions; /* newest first */
    size_t count;
    struct releases releases; /* the protected ones of its stack */
};

static int compare_newest_first(const void *a, const void *b)
{
    const struct stored_version *x = a, *y = b;

    if (x->hlc != y->hlc)
        return x->hlc > y->hlc ? -1 : 1;
    return ulid_compare(&y->id, &x->id);
}

static struct version_history load_history(const struct catalog *c, const struct state *state,
                                           const struct ulid *service, struct arena *mem)
{
    const struct service *s = catalog_get(c, service);
    struct version_history h = {.state = state, .service = s && s->has_row ? s : NULL};
    struct bytes prefix = ulid_bytes(service);
    uint32_t good_n = 0, bad_n = 0;
    size_t capacity = 1;

    for (const struct row *row = state_first(state, TABLE_ID_SPEC, prefix); row;
         row = state_next(state, row, prefix))
        capacity++;
    h.versions = arena_array(mem, capacity, sizeof(*h.versions));
    for (const struct row *row = state_first(state, TABLE_ID_SPEC, prefix); row;
         row = state_next(state, row, prefix)) {
        struct stored_version *v = &h.versions[h.count++];

        memcpy(v->id.b, row->key.data + prefix.len, sizeof(v->id.b));
        v->hlc = row->version.minor;
    }
    qsort(h.versions, h.count, sizeof(*h.versions), compare_newest_first);
    for (struct stored_version *v = h.versions; v < h.versions + h.count; v++) {
        struct version_row verdict;

        v->bad = version_read_verdict(state, service, &v->id, &verdict, mem) && verdict.bad;
        v->rank = v->bad ? bad_n++ : good_n++;
    }
    if (h.service && service_has_spec(h.service) && h.count > 1)
        h.releases = releases_read_protected(state, target_spec(c, h.service)->stack.name, mem);
    return h;
}

static bool is_in_use(const struct service *s, const struct ulid *version)
{
    struct ulid applied = service_applied_version(s);
    const struct instance *i;

    INSTANCES_FOREACH (i, service_instances(s)) {
        if (ulid_equal(instance_spec(i), version))
            return true;
    }
    return ulid_equal(version, &applied) || ulid_equal(version, &s->row.spec);
}

static bool is_protected(const struct version_history *h, const struct stored_version *v)
{
    if (!h->service || !service_has_spec(h->service))
        return true;
    return v->rank < (v->bad ? 1 : STACK_CONTENTS_GOOD_VERSIONS) || is_in_use(h->service, &v->id) ||
           releases_protect(&h->releases, &v->id);
}

bool stack_contents_is_protected(const struct catalog *c, const struct state *state,
                                 const struct ulid *service, const struct ulid *version)
{
    struct arena mem = {0};
    struct version_history h = load_history(c, state, service, &mem);
    bool ret = false;

    for (size_t k = 0; k < h.count && !ret; k++)
        ret = ulid_equal(&h.versions[k].id, version) && is_protected(&h, &h.versions[k]);
    arena_deinit(&mem);
    return ret;
}

static enum retention retention_of(const struct version_history *h, size_t index, kith_time wall_us)
{
    if (is_protected(h, &h->versions[index]))
        return RETENTION_PROTECTED;
    /* The newest version is protected, so this one has a successor. */
    kith_time replaced_us = hlc_wall_us(h->versions[index - 1].hlc);

    return wall_us - replaced_us < STACK_CONTENTS_UNDO_TIME ? RETENTION_RECLAIMABLE
                                                            : RETENTION_EXPIRED;
}

size_t stack_contents_list_surplus(const struct catalog *c, const struct turn *t,
                                   const struct ulid *service, struct ulid **ret, struct arena *mem)
{
    struct version_history h = load_history(c, t->state, service, mem);
    size_t count = 0;

    *ret = arena_array(mem, h.count + 1, sizeof(**ret));
    for (size_t k = STACK_CONTENTS_KEPT_VERSIONS; k < h.count; k++) {
        if (retention_of(&h, k, t->wall_us) == RETENTION_EXPIRED)
            (*ret)[count++] = h.versions[k].id;
    }
    return count;
}

/* ---- listing ---- */

void stack_contents_walk_service(const struct catalog *c, const struct turn *t,
                                 const struct ulid *service, stack_item_visitor *visit, void *arg)
{
    struct arena mem = {0}, scratch = {0};
    struct version_history h = load_history(c, t->state, service, &mem);
    /* A host of an earlier release rolls back without checking that the contents are there. */
    bool keeps_all = members_feature_level(c->members) < FEATURE_RETENTION;

    for (size_t k = 0; k < h.count; k++) {
        const struct stored_version *v = &h.versions[k];
        const struct service_spec *spec = version_spec(h.state, service, &v->id, &scratch);
        struct spec_items list = spec ? spec_items_list(spec, &scratch) : (struct spec_items){0};
        enum retention retention = retention_of(&h, k, t->wall_us);

        for (uint32_t j = 0; j < list.count; j++) {
            struct stack_item item = {list.items[j], h.service, v->id, v->hlc, retention, spec};

            if (keeps_all && !item.item.external)
                item.retention = RETENTION_PROTECTED;
            visit(arg, &item);
        }
        arena_reset(&scratch);
    }
    arena_deinit(&scratch);
    arena_deinit(&mem);
}

static bool is_in_stack(const struct catalog *c, const struct ulid *service, struct bytes stack)
{
    const struct service *s = catalog_get(c, service);
    const struct service_spec *spec = s ? target_spec(c, s) : NULL;

    return spec && bytes_equal(spec->stack.name, stack);
}

void stack_contents_walk(const struct catalog *c, const struct turn *t, struct bytes stack,
                         stack_item_visitor *visit, void *arg)
{
    struct ulid service = {0};

    for (struct row row = {0}; state_walk(t->state, TABLE_ID_SPEC, &row);) {
        if (bytes_starts(row.key, ulid_bytes(&service)))
            continue;
        memcpy(service.b, row.key.data, sizeof(service.b));
        if (!stack.len || is_in_stack(c, &service, stack))
            stack_contents_walk_service(c, t, &service, visit, arg);
    }
}

/* ---- missing items ---- */

bool stack_contents_find_partner(const struct catalog *c, const struct stack_item *use,
                                 struct ulid *ret)
{
    if (use->service)
        return replicas_find_partner(c, use->service, ret);
    struct arena mem = {0};
    struct realm realm;
    bool found = realm_rows_find_service(c->state, use->spec->name, &realm, &mem) &&
                 realm.row.interval_ms && !realm.row.active &&
                 replicas_find_realm_partner(c, &realm, ret);

    arena_deinit(&mem);
    return found;
}

static bool host_has_item(const struct state *state, const struct ulid *node,
                          const struct spec_item *item, struct arena *mem)
{
    if (item->kind == SPEC_ITEM_IMAGE)
        return image_rows_has(state, node, item->id);
    return state_get(state, TABLE_ID_STORED, stored_row_make_key(node, item->id, mem)) != NULL;
}

static bool is_on_live_host(const struct catalog *c, const struct state *state,
                            const struct spec_item *item, struct arena *mem)
{
    for (const struct member *m = members_first(c->members); m; m = members_next(c->members, m)) {
        if ((node_is_alive(c, &m->id) || node_is_restarting(c, &m->id)) &&
            host_has_item(state, &m->id, item, mem))
            return true;
    }
    return false;
}

struct ulid stack_contents_find_host(const struct catalog *c, const struct spec_item *item)
{
    const struct member *m = members_first(c->members);
    struct arena mem = {0};

    while (m && !(node_is_alive(c, &m->id) && host_has_item(c->state, &m->id, item, &mem)))
        m = members_next(c->members, m);
    arena_deinit(&mem);
    return m ? m->id : (struct ulid){0};
}

static bool is_missing(const struct catalog *c, const struct state *state,
                       const struct spec_item *item, struct arena *mem)
{
    switch (item->kind) {
    case SPEC_ITEM_IMAGE:
    case SPEC_ITEM_FILES:
        return !item->external && !is_on_live_host(c, state, item, mem);
    case SPEC_ITEM_SEED:
        return !volumes_find(&c->volumes, item->mount->volume) &&
               !is_on_live_host(c, state, item, mem);
    case SPEC_ITEM_SECRET:
    case SPEC_ITEM_KEY:
        return !state_get(state, TABLE_ID_SECRET, item->id);
    case SPEC_ITEM_VOLUME:
        return item->external && !volumes_find(&c->volumes, item->id);
    case SPEC_ITEM_LOGIN:
    case SPEC_ITEM_SLOT_DATA:
    case SPEC_ITEM_NETWORK:
        break;
    }
    return false;
}

static void describe_item(struct buf *out, const struct spec_item *item)
{
    if (item->kind == SPEC_ITEM_IMAGE)
        buf_printf(out,
                   "the image " BYTES_FMT
                   ", which no live host has: send it again with `kith images push`, "
                   "or deploy that version from its source",
                   BYTES_ARG(image_reference_without_owner(item->id)));
    else if (item->kind == SPEC_ITEM_SECRET)
        buf_printf(
            out, "the secret " BYTES_FMT ", which was removed: run `kith secret set " BYTES_FMT "`",
            BYTES_ARG(item->id), BYTES_ARG(item->id));
    else if (item->kind == SPEC_ITEM_VOLUME)
        buf_printf(out,
                   "the external volume " BYTES_FMT
                   ", which was removed: run `kith volume create " BYTES_FMT "`",
                   BYTES_ARG(item->id), BYTES_ARG(item->id));
    else if (item->kind == SPEC_ITEM_KEY)
        buf_str(
            out,
            "the key of its environment, which was removed: deploy that version from its source");
    else
        buf_printf(out,
                   "the files for " BYTES_FMT
                   ", which no live host has: deploy that version from its source",
                   BYTES_ARG(item->mount ? item->mount->target : item->id));
}

bool stack_contents_describe_missing(const struct catalog *c, const struct state *state,
                                     const struct service_spec *spec, struct buf *why)
{
    struct arena mem = {0};
    struct spec_items list = spec_items_list(spec, &mem);
    uint32_t missing_n = 0;

    for (uint32_t k = 0; k < list.count && missing_n < MISSING_NAMED_MAX; k++) {
        if (!is_missing(c, state, &list.items[k], &mem))
            continue;
        if (missing_n++)
            buf_str(why, ". It also needs ");
        else
            buf_printf(why, "that version of " BYTES_FMT " needs ", BYTES_ARG(spec->name));
        describe_item(why, &list.items[k]);
    }
    arena_deinit(&mem);
    return missing_n > 0;
}
