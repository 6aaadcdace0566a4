#include "core/control/requests/find_instance.h"

#include "core/control/catalog/service_status.h"

#include <string.h>

/* Also stores the first running instance in *ret. */
static uint32_t count_running(const struct context *c, const struct service *s,
                              const struct instance **ret)
{
    uint32_t count = 0;
    struct instance *i;

    *ret = NULL;
    INSTANCES_FOREACH (i, service_instances(s)) {
        if (instance_is_running(&c->catalog, i) && !count++)
            *ret = i;
    }
    return count;
}

/* During an update or a move, one slot has two instances. Its placement then decides, as for SERVICE/SLOT. */
static const struct instance *find_only_instance(const struct context *c, const struct service *s)
{
    const struct instance *found;
    struct instance *i;

    if (count_running(c, s, &found) == 0)
        return NULL;
    struct slot slot = instance_slot(found);

    INSTANCES_FOREACH (i, service_instances(s)) {
        struct slot other = instance_slot(i);

        if (!instance_is_running(&c->catalog, i))
            continue;
        if (slot_compare(&slot, &other) != 0)
            return NULL;
        if (instance_is_placed(&c->catalog, i))
            found = i;
    }
    return found;
}

/* Case-insensitive, as Crockford's base32 is. `text` is in upper case. */
static bool has_id_prefix(const char *text, struct bytes prefix)
{
    for (size_t k = 0; k < prefix.len; k++) {
        uint8_t ch = prefix.data[k];

        if (ch >= 'a' && ch <= 'z')
            ch = (uint8_t)(ch - 'a' + 'A');
        if ((uint8_t)text[k] != ch)
            return false;
    }
    return true;
}

static size_t find_slash(struct bytes what)
{
    size_t at = 0;

    while (at < what.len && what.data[at] != '/')
        at++;
    return at;
}

/* Resolves SERVICE/SLOT. */
static const struct instance *find_by_slot(const struct context *c, struct bytes what)
{
    size_t at = find_slash(what);
    const struct service *s =
        at < what.len ? catalog_find(&c->catalog, bytes_of(what.data, at)) : NULL;
    struct placement *p;
    struct buf text = {0};

    TREE_FOREACH_FROM(p, placement_tree, s ? service_first_placement(s) : NULL)
    {
        buf_reset(&text);
        slot_print(&text, &p->slot);
        if (bytes_equal(buf_bytes(&text), bytes_of(what.data + at + 1, what.len - at - 1)))
            break;
    }
    buf_deinit(&text);
    if (!p)
        return NULL;
    const struct instance *placed = catalog_placed_instance(&c->catalog, p);

    /* A placement names its new instance before that instance's host has reported it. */
    return placed ? placed : slot_best_instance(&c->catalog, s, &p->slot);
}

const struct instance *find_instance(const struct context *c, struct bytes what)
{
    const struct service *s = catalog_find(&c->catalog, what);
    const struct instance *found = NULL;
    struct instance *i;

    if (s)
        return find_only_instance(c, s);
    if (what.len && memchr(what.data, '/', what.len))
        return find_by_slot(c, what);
    if (!what.len || what.len > ULID_TEXT_LEN)
        return NULL;
    INSTANCES_FOREACH (i, &c->catalog.instances) {
        if (!has_id_prefix(ulid_text(instance_id(i)).s, what))
            continue;
        if (found && !ulid_equal(instance_id(found), instance_id(i)))
            return NULL;
        found = i;
    }
    return found;
}

static bool has_process(const struct catalog *c, const struct instance *i)
{
    struct arena mem = {0};
    bool ret = instance_is_running(c, i) && instance_decode(i, &mem)->pid != 0;

    arena_deinit(&mem);
    return ret;
}

const struct instance *find_instance_for_exec(const struct context *c, struct bytes what)
{
    const struct instance *found = find_instance(c, what);
    bool by_id = find_slash(what) == what.len && !catalog_find(&c->catalog, what);

    if (!found || by_id || has_process(&c->catalog, found))
        return found;
    struct slot slot = instance_slot(found);
    struct instance *i;

    INSTANCES_FOREACH (i, service_instances(found->service)) {
        if (instance_is_in_slot(i, &slot) && has_process(&c->catalog, i) &&
            !instance_is_healthy(&c->catalog, found))
            found = i;
    }
    return found;
}

/* Returns an instance that was last reported as running by a host that is no longer alive, or NULL. */
static const struct instance *find_unreachable(const struct context *c, const struct service *s)
{
    struct instance *i;

    INSTANCES_FOREACH (i, service_instances(s)) {
        if (instance_state_has_process((enum instance_state)i->state) &&
            instance_is_placed(&c->catalog, i) && !node_is_alive(&c->catalog, instance_node(i)))
            return i;
    }
    return NULL;
}

static const char *format_service_error(const struct context *c, const struct service *s,
                                        struct bytes name, struct arena *mem)
{
    const struct instance *first;
    uint32_t count = count_running(c, s, &first);
    struct buf slot = {0};

    if (!count && (first = find_unreachable(c, s)) != NULL)
        return arena_printf(mem, BYTES_FMT ": its host, " BYTES_FMT ", is unreachable",
                            BYTES_ARG(name),
                            BYTES_ARG(node_name(&c->catalog, instance_node(first))));
    if (!count)
        return arena_printf(mem,
                            "no instance of " BYTES_FMT " is running: `kith why " BYTES_FMT
                            "` shows the reason",
                            BYTES_ARG(name), BYTES_ARG(name));
    slot_print(&slot, &(struct slot[]){instance_slot(first)}[0]);
    const char *ret =
        arena_printf(mem, BYTES_FMT " has %u instances: specify one, such as " BYTES_FMT "/%s",
                     BYTES_ARG(name), count, BYTES_ARG(name), buf_cstr(&slot));

    buf_deinit(&slot);
    return ret;
}

const char *find_instance_error_text(const struct context *c, struct bytes what, struct arena *mem)
{
    size_t at = find_slash(what);
    struct bytes name = bytes_of(what.data, at);
    const struct service *s = catalog_find(&c->catalog, name);

    if (s && at == what.len)
        return format_service_error(c, s, name, mem);
    if (s)
        return arena_printf(mem, BYTES_FMT " has no slot " BYTES_FMT " on any host",
                            BYTES_ARG(name),
                            BYTES_ARG(bytes_of(what.data + at + 1, what.len - at - 1)));
    if (at < what.len)
        return arena_printf(mem, "there is no service " BYTES_FMT, BYTES_ARG(name));
    return arena_printf(
        mem, "there is no service " BYTES_FMT ", and no unique instance id with that prefix",
        BYTES_ARG(what));
}
