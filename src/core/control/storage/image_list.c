#include "core/control/storage/image_list.h"

#include "core/auth/authority.h"
#include "core/control/catalog/service_status.h"
#include "core/control/common/reply.h"
#include "core/wire/image_reference.h"

#include <stdlib.h>

/* One fact about an image: a host has it, a service uses it, or the catalog keeps it. */
struct image_fact {
    struct bytes reference;
    struct bytes host, service;
    uint64_t bytes;
    bool in_catalog;
};

static void add_fact(struct buf *all, struct image_fact fact)
{
    buf_append(all, &fact, sizeof(fact));
}

static void add_hosts(struct buf *all, const struct context *c, const struct turn *t,
                      struct arena *mem)
{
    for (struct row row = {0}; state_walk(t->state, TABLE_ID_IMAGE, &row);) {
        const struct ulid *node = (const struct ulid *)row.key.data;
        struct image_row decoded;
        struct wire_error err;

        if (node_is_alive(&c->catalog, node) &&
            image_row_decode(&decoded, arena_bytes(mem, row.value), mem, &err) == 0)
            add_fact(all, (struct image_fact){.reference = decoded.reference,
                                              .host = node_name(&c->catalog, node),
                                              .bytes = decoded.bytes});
    }
}

static void add_services(struct buf *all, const struct context *c, struct arena *mem)
{
    const struct service *s;

    SERVICES_FOREACH(s, &c->catalog)
    {
        const struct service_spec *spec =
            service_exists(&c->catalog, s) ? target_spec(&c->catalog, s) : NULL;

        if (spec && spec->container.image.len)
            add_fact(all,
                     (struct image_fact){.reference = image_reference_of(&spec->container, mem),
                                         .service = s->row.name});
    }
}

static int compare_facts(const void *a, const void *b)
{
    const struct image_fact *x = a, *y = b;
    int order = bytes_compare(image_reference_strip_login(x->reference),
                              image_reference_strip_login(y->reference));

    if (!order)
        order = bytes_compare(x->host, y->host);
    return order ? order : bytes_compare(x->service, y->service);
}

/* Merges the leading facts about the same image into *ret. Returns how many it consumed. */
static size_t merge_facts(struct image_info *ret, const struct image_fact *all, size_t n,
                          struct arena *mem)
{
    struct bytes reference = image_reference_strip_login(all[0].reference);
    size_t count = 0;

    while (count < n && bytes_equal(image_reference_strip_login(all[count].reference), reference))
        count++;
    struct bytes *hosts = arena_array(mem, count, sizeof(*hosts));
    struct bytes *services = arena_array(mem, count, sizeof(*services));

    *ret = (struct image_info){.image = image_reference_name(reference),
                               .digest = image_reference_digest(reference),
                               .hosts = hosts,
                               .services = services};
    for (const struct image_fact *fact = all; fact < all + count; fact++) {
        bool new_host = fact->host.len && (fact == all || !bytes_equal(fact->host, fact[-1].host));

        ret->referenced |= fact->in_catalog;
        ret->bytes = fact->bytes > ret->bytes ? fact->bytes : ret->bytes;
        ret->copies += new_host;
        if (new_host && ret->hosts_n < IMAGE_INFO_HOSTS_MAX_ITEMS)
            hosts[ret->hosts_n++] = fact->host;
        if (fact->service.len && ret->services_n < IMAGE_INFO_SERVICES_MAX_ITEMS)
            services[ret->services_n++] = fact->service;
    }
    return count;
}

static bool may_see(const struct authority_subject *who, struct access_object object)
{
    return !who || authority_allows(who, ACCESS_PERMISSION_SEE, object, /* why= */ NULL);
}

/* Omits the services that the caller may not see. Returns false if it may not see the image. */
static bool filter_image(struct image_info *image, const struct authority_subject *who,
                         struct arena *mem)
{
    if (may_see(who, authority_wildcard(OBJECT_KIND_SERVICE)))
        return true;
    struct bytes *visible = arena_array(mem, image->services_n, sizeof(*visible));
    uint32_t n = 0;

    for (uint32_t k = 0; k < image->services_n; k++) {
        if (may_see(who, authority_object(OBJECT_KIND_SERVICE, image->services[k])))
            visible[n++] = image->services[k];
    }
    image->services = visible;
    image->services_n = n;
    return n > 0;
}

void image_list_respond(const struct context *c, struct turn *t, const struct incoming *in,
                        const struct image_usage_list *kept)
{
    struct arena mem = {0};
    struct buf all = {0}, out = {0};

    add_hosts(&all, c, t, &mem);
    add_services(&all, c, &mem);
    for (uint32_t k = 0; k < kept->catalog.images_n; k++) {
        if (kept->items[k].retention == RETENTION_PROTECTED)
            add_fact(&all, (struct image_fact){.reference = kept->items[k].reference,
                                               .in_catalog = true});
    }
    struct image_fact *facts = (struct image_fact *)all.data;
    size_t n = all.len / sizeof(*facts);
    struct image_info *images = arena_array(&mem, n, sizeof(*images));
    struct image_list list = {.images = images};

    if (n)
        qsort(facts, n, sizeof(*facts), compare_facts);
    for (size_t at = 0; at < n && list.images_n < IMAGE_LIST_IMAGES_MAX_ITEMS;) {
        at += merge_facts(&images[list.images_n], facts + at, n - at, &mem);
        list.images_n += filter_image(&images[list.images_n], in->permissions, &mem);
    }
    image_list_encode(&out, &list);
    reply_send(t, in, WIRE_IMAGE_LIST, &out);
    buf_deinit(&all);
    buf_deinit(&out);
    arena_deinit(&mem);
}
