#include "core/control/storage/image_catalog.h"

#include "core/control/catalog/service_status.h"
#include "core/control/catalog/versions.h"
#include "core/control/storage/pushed_tags.h"
#include "core/wire/image_reference.h"
#include "core/wire/text.h"

#include <stdlib.h>

bool image_catalog_row_has_image(const struct row *spec)
{
    struct arena mem = {0};
    struct spec_row row;
    struct wire_error err;
    bool ret = spec->value.len && spec_row_decode(&row, spec->value, &mem, &err) == 0 &&
               row.spec.container.image.len;

    arena_deinit(&mem);
    return ret;
}

/* ---- hosts ---- */

/* Iterates once around the ring of other live members, starting after this host. Returns NULL at the end. */
static const struct member *next_other_host(const struct context *c, const struct member *m)
{
    const struct members *members = c->catalog.members;

    for (m = m ? m : members_get(members, &c->self); m;) {
        m = members_next(members, m);
        m = m ? m : members_first(members);
        if (ulid_equal(&m->id, &c->self))
            break;
        if (node_is_alive(&c->catalog, &m->id) && member_uri(m, ADDR_ROLE_BULK).len)
            return m;
    }
    return NULL;
}

static struct image_host host_of(const struct context *c, const struct member *m)
{
    return (struct image_host){
        .node = m->id,
        .name = wire_text_clip(node_name(&c->catalog, &m->id), IMAGE_HOST_NAME_MAX),
        .uri = member_uri(m, ADDR_ROLE_BULK)};
}

uint32_t image_catalog_list_peers(const struct context *c, struct image_host *ret, uint32_t max)
{
    uint32_t n = 0;

    for (const struct member *m = next_other_host(c, NULL); m && n < max; m = next_other_host(c, m))
        ret[n++] = host_of(c, m);
    return n;
}

/* ---- images ---- */

struct listing {
    const struct turn *turn;
    struct image_usage *items;
    uint32_t count;
    struct arena *mem;
};

static void add_version(struct listing *l, const struct service *s, const struct ulid *version)
{
    struct arena mem = {0};
    const struct service_spec *spec = version_spec(l->turn->state, &s->id, version, &mem);

    if (spec && spec->container.image.len)
        l->items[l->count++] =
            (struct image_usage){.reference = image_reference_of(&spec->container, l->mem),
                                 .is_current = ulid_equal(version, &s->row.spec),
                                 .service = s};
    arena_deinit(&mem);
}

static void add_service(struct listing *l, const struct service *s)
{
    struct ulid applied = service_applied_version(s), previous;

    add_version(l, s, &s->row.spec);
    if (!ulid_equal(&applied, &s->row.spec))
        add_version(l, s, &applied);
    if (version_find_previous(l->turn->state, &s->id, &s->row.spec, &previous))
        add_version(l, s, &previous);
}

/* Among equal references, a current image sorts first. */
static int compare_images(const void *a, const void *b)
{
    const struct image_usage *x = a, *y = b;
    int order = bytes_compare(x->reference, y->reference);

    return order ? order : (int)y->is_current - (int)x->is_current;
}

static void sort_unique(struct listing *l)
{
    uint32_t n = 0;

    qsort(l->items, l->count, sizeof(*l->items), compare_images);
    for (uint32_t k = 0; k < l->count && n < IMAGE_CATALOG_IMAGES_MAX_ITEMS; k++) {
        if (!n || !bytes_equal(l->items[n - 1].reference, l->items[k].reference))
            l->items[n++] = l->items[k];
    }
    l->count = n;
}

/* ---- holders ---- */

static int compare_to_reference(const void *reference, const void *image)
{
    return bytes_compare(*(const struct bytes *)reference,
                         ((const struct image_usage *)image)->reference);
}

/* Returns NULL if the row's image is not in the listing. */
static struct image_usage *image_of(const struct listing *l, const struct row *row)
{
    struct arena mem = {0};
    struct image_row decoded;
    struct wire_error err;
    struct image_usage *ret = image_row_decode(&decoded, row->value, &mem, &err)
                                  ? NULL
                                  : bsearch(&decoded.reference, l->items, l->count,
                                            sizeof(*l->items), compare_to_reference);

    arena_deinit(&mem);
    return ret;
}

/* Records the images that member `m` has, or this host if `m` is NULL. */
static void record_holder(const struct listing *l, const struct context *c, const struct member *m)
{
    struct bytes node = ulid_bytes(m ? &m->id : &c->self);

    for (const struct row *row = state_first(l->turn->state, TABLE_ID_IMAGE, node); row;
         row = state_next(l->turn->state, row, node)) {
        struct image_usage *image = image_of(l, row);

        if (image && !m)
            image->is_local = true;
        else if (image && image->hosts && image->holder_count < IMAGE_CATALOG_HOLDERS_MAX)
            image->hosts[image->holder_count++] = host_of(c, m);
    }
}

/* Appends the other hosts after the holders, because any host may have the OCI layout in its file system. Returns
 * the total count. */
static uint32_t add_other_hosts(const struct context *c, struct image_usage *image)
{
    uint32_t n = image->holder_count;

    for (const struct member *m = next_other_host(c, NULL); m && n < IMAGE_ENTRY_HOSTS_MAX_ITEMS;
         m = next_other_host(c, m)) {
        uint32_t k = 0;

        while (k < image->holder_count && !ulid_equal(&image->hosts[k].node, &m->id))
            k++;
        if (k == image->holder_count)
            image->hosts[n++] = host_of(c, m);
    }
    return n;
}

static struct image_entry *build_entries(const struct listing *l, const struct context *c)
{
    struct image_entry *entries = arena_array(l->mem, l->count + 1, sizeof(*entries));
    bool can_share = members_feature_level(c->catalog.members) >= FEATURE_IMAGES;

    for (uint32_t k = 0; can_share && k < l->count; k++) {
        struct image_usage *image = &l->items[k];
        uint32_t max = image_reference_is_layout(image->reference) ? IMAGE_ENTRY_HOSTS_MAX_ITEMS
                                                                   : IMAGE_CATALOG_HOLDERS_MAX;

        if (image_reference_digest(image->reference).len)
            image->hosts = arena_array(l->mem, max, sizeof(*image->hosts));
    }
    record_holder(l, c, NULL);
    for (const struct member *m = next_other_host(c, NULL); m; m = next_other_host(c, m))
        record_holder(l, c, m);
    for (uint32_t k = 0; k < l->count; k++) {
        struct image_usage *image = &l->items[k];

        entries[k] = (struct image_entry){image->reference, image->hosts, image->holder_count};
        if (image->hosts && image_reference_is_layout(image->reference))
            entries[k].hosts_n = add_other_hosts(c, image);
    }
    return entries;
}

struct image_usage_list image_catalog_make(const struct context *c, const struct turn *t,
                                           const struct ulid *services, size_t count,
                                           struct arena *mem)
{
    struct pushed_references pushed = pushed_tags_list_kept(t->state, services, count, mem);
    struct listing l = {t, arena_array(mem, 3 * count + pushed.count + 1, sizeof(*l.items)), 0,
                        mem};

    for (size_t k = 0; k < pushed.count; k++)
        l.items[l.count++] = (struct image_usage){.reference = pushed.items[k]};
    for (size_t k = 0; k < count; k++) {
        const struct service *s = catalog_get(&c->catalog, &services[k]);

        if (s && s->has_row)
            add_service(&l, s);
    }
    sort_unique(&l);
    return (struct image_usage_list){{build_entries(&l, c), l.count}, l.items};
}
