#include "core/control/catalog/service_names.h"

#include "core/control/catalog/catalog.h"

#include <string.h>

static int compare_name(const void *element, const void *key)
{
    return bytes_compare(content_key(element), *(const struct bytes *)key);
}

static const struct sorted_list_ops by_name = {.compare = compare_name};

/* Extracts the service id from a name row. This is a hot path, so the encoding that kithd writes is parsed without
 * the codec. */
static bool read_service_id(struct bytes value, struct ulid *ret)
{
    /* MessagePack for {1: 16 bytes}. */
    static const uint8_t head[] = {0x81, 0x01, 0xc4, sizeof(ret->b)};
    struct name_row row;
    struct arena mem = {0};
    struct wire_error err;

    /* With `renamed` the map has two entries, and otherwise starts the same. */
    if (value.len >= sizeof(head) + sizeof(ret->b) &&
        (value.data[0] == 0x81 || value.data[0] == 0x82) &&
        memcmp(value.data + 1, head + 1, sizeof(head) - 1) == 0) {
        memcpy(ret->b, value.data + sizeof(head), sizeof(ret->b));
        return true;
    }
    bool decoded = !name_row_decode(&row, value, &mem, &err);

    if (decoded)
        *ret = row.service;
    arena_deinit(&mem);
    return decoded;
}

/* Returns the name's row or NULL, and sets *ret to its position or insertion point. */
static struct content *find_name_row(const struct sorted_list *names, struct bytes name,
                                     struct sorted_list_pos *ret)
{
    *ret = sorted_list_seek(names, &by_name, &name);
    struct content *n = sorted_list_at(names, *ret);

    return n && bytes_equal(content_key(n), name) ? n : NULL;
}

bool service_names_find(const struct sorted_list *names, struct bytes name, struct ulid *ret)
{
    struct sorted_list_pos pos;
    const struct content *n = find_name_row(names, name, &pos);

    return n && read_service_id(content_value(n), ret);
}

static void update_list(struct sorted_list *names, const struct row *row, bool belongs)
{
    struct sorted_list_pos pos;
    struct content *previous = find_name_row(names, row->key, &pos);
    struct ulid id;

    if (!belongs) {
        if (!previous)
            return;
        sorted_list_remove(names, &by_name, pos);
        content_release(previous);
    } else if (read_service_id(row->value, &id)) {
        struct content *now = content_reference(content_of(row));

        if (previous)
            sorted_list_replace(names, &by_name, pos, now);
        else
            sorted_list_insert(names, &by_name, pos, now);
        content_release(previous);
    }
}

void service_names_apply_row(struct catalog *c, const struct row *row)
{
    bool exists = !(row->flags & ROW_TOMBSTONE);
    struct name_row decoded;
    struct wire_error err;

    update_list(&c->names, row, exists);
    update_list(&c->renamed, row,
                exists && !name_row_decode(&decoded, row->value, &c->scratch, &err) &&
                    decoded.renamed);
}

void service_names_deinit(struct sorted_list *names)
{
    struct content *n;

    INSTANCES_FOREACH (n, names)
        content_release(n);
    sorted_list_deinit(names);
}

bool service_names_next(const struct catalog *c, const struct ulid *service, struct bytes *name)
{
    const struct sorted_list *all = &c->renamed;
    const struct content *n;
    struct ulid id;

    if (!all->count)
        return false;
    for (struct sorted_list_pos pos = sorted_list_seek(all, &by_name, name);
         (n = sorted_list_at(all, pos)) != NULL; pos = sorted_list_next(all, pos)) {
        if (!bytes_equal(content_key(n), *name) && read_service_id(content_value(n), &id) &&
            ulid_equal(&id, service)) {
            *name = content_key(n);
            return true;
        }
    }
    return false;
}

/* ---- for catalog.h ---- */

struct service *catalog_find(const struct catalog *c, struct bytes name)
{
    struct ulid id;
    struct service *s = service_names_find(&c->names, name, &id) ? catalog_get(c, &id) : NULL;

    return s && s->has_row ? s : NULL;
}

struct service *catalog_find_current(const struct catalog *c, struct bytes name)
{
    struct service *s = catalog_find(c, name);

    return s && bytes_equal(s->row.name, name) ? s : NULL;
}

struct service *catalog_resolve(const struct catalog *c, struct bytes word)
{
    struct service *s = catalog_find(c, word);
    struct ulid id;

    if (!s && ulid_parse(&id, word) == 0)
        s = catalog_get(c, &id);
    return s && s->has_row ? s : NULL;
}

bool service_is_alias(const struct catalog *c, const struct service *s)
{
    struct ulid id;

    return service_names_find(&c->names, s->row.name, &id) && !ulid_equal(&id, &s->id);
}
