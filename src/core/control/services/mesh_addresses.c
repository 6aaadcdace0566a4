#include "core/control/services/mesh_addresses.h"

#include "core/state/hash.h"
#include "core/wire/ingress_names.h"
#include "lib/base/default_ports.h"
#include "lib/base/mem.h"
#include "lib/base/tree.h"

#include <string.h>

#define ROW_PREFIX "mesh/"

struct numbered {
    struct bytes name; /* owned */
    uint16_t number;
    bool saved, listening;
    TREE_ENTRY(numbered) by_name;
};

static int compare_numbered(const struct numbered *a, const struct numbered *b)
{
    return bytes_compare(a->name, b->name);
}

TREE_DEFINE(numbered_tree, numbered, by_name, compare_numbered)

struct mesh_addresses {
    struct numbered_tree names;
    uint8_t used[(MESH_NUMBERS + 1) / 8 + 1]; /* bitmap of assigned numbers */
    uint32_t count, unsaved;
    bool mesh_failed; /* the mesh has failed, and will not listen at any address */
};

struct mesh_addresses *mesh_addresses_new(void)
{
    return mem_alloc(sizeof(struct mesh_addresses));
}

void mesh_addresses_free(struct mesh_addresses *m)
{
    struct numbered *n, *next;

    if (!m)
        return;
    TREE_FOREACH_SAFE(n, numbered_tree, &m->names, next)
    {
        TREE_REMOVE(numbered_tree, &m->names, n);
        mem_free((void *)(uintptr_t)n->name.data);
        mem_free(n);
    }
    mem_free(m);
}

static bool is_used(const struct mesh_addresses *m, uint32_t number)
{
    return m->used[number / 8] >> number % 8 & 1;
}

static struct numbered *add_name(struct mesh_addresses *m, struct bytes name, uint16_t number)
{
    struct numbered *n = mem_alloc(sizeof(*n));
    uint8_t *copy = mem_alloc(name.len + 1);

    memcpy(copy, name.data, name.len);
    *n = (struct numbered){.name = bytes_of(copy, name.len), .number = number};
    TREE_INSERT(numbered_tree, &m->names, n);
    m->used[number / 8] |= (uint8_t)(1u << number % 8);
    m->count++;
    return n;
}

static struct numbered *find_name(const struct mesh_addresses *m, struct bytes name)
{
    struct numbered key = {.name = name};

    return TREE_FIND(numbered_tree, (struct numbered_tree *)(uintptr_t)&m->names, &key);
}

void mesh_addresses_load(struct mesh_addresses *m, const struct event_start *start)
{
    struct bytes prefix = bytes_str(ROW_PREFIX);

    for (size_t i = 0; i < start->local_rows_n; i++) {
        struct bytes name = start->local_rows[i].name, value = start->local_rows[i].value;

        if (!bytes_starts(name, prefix) || value.len != 2)
            continue;
        uint16_t number = (uint16_t)(value.data[0] << 8 | value.data[1]);

        name = bytes_of(name.data + prefix.len, name.len - prefix.len);
        if (number >= 1 && number <= MESH_NUMBERS && !find_name(m, name))
            add_name(m, name, number)->saved = true;
    }
}

uint16_t mesh_ensure_number(struct mesh_addresses *m, struct bytes name)
{
    const struct numbered *existing = find_name(m, name);
    uint32_t number = (uint32_t)(hash64(name) % MESH_NUMBERS) + 1;

    if (existing)
        return existing->number;
    if (m->count == MESH_NUMBERS)
        return 0;
    while (is_used(m, number))
        number = number % MESH_NUMBERS + 1;
    m->unsaved++;
    return add_name(m, name, (uint16_t)number)->number;
}

static uint16_t caller_number(struct mesh_addresses *m, struct bytes caller, struct bytes service)
{
    struct buf name = {0};

    buf_printf(&name, BYTES_FMT "%c" BYTES_FMT, BYTES_ARG(service), MESH_CALLER_SEPARATOR,
               BYTES_ARG(caller));
    struct numbered *general = find_name(m, buf_bytes(&name)) ? NULL : find_name(m, service);

    if (general) /* the mesh does not listen at the new address yet */
        general->listening = false;
    uint16_t number = mesh_ensure_number(m, buf_bytes(&name));

    buf_deinit(&name);
    return number;
}

uint16_t mesh_number_for_caller(struct mesh_addresses *m, const struct service_spec *service,
                                struct bytes caller)
{
    for (uint32_t i = 0; i < service->mesh.allow_n; i++) {
        if (bytes_equal(service->mesh.allow[i], caller))
            return caller_number(m, caller, service->name);
    }
    return mesh_ensure_number(m, service->name);
}

static bool may_call(const struct mesh_spec *spec, struct bytes caller)
{
    uint32_t i = 0;

    while (i < spec->allow_n && !bytes_equal(spec->allow[i], caller))
        i++;
    return i < spec->allow_n || bytes_equal_str(caller, MESH_INGRESS_CALLER);
}

/* Callers that are no longer on the allow list keep their address, because running instances were started with it.
 * If the list was removed, they also keep their name, because other hosts may still enforce the list. */
static uint32_t add_previous_callers(const struct mesh_addresses *m,
                                     const struct service_spec *service, struct pair *list,
                                     struct arena *mem)
{
    struct buf prefix = {0}, text = {0};
    uint32_t n = 0;

    buf_printf(&prefix, BYTES_FMT "%c", BYTES_ARG(service->name), MESH_CALLER_SEPARATOR);
    struct numbered first = {.name = buf_bytes(&prefix)};
    const struct numbered *at =
        TREE_FROM(numbered_tree, (struct numbered_tree *)(uintptr_t)&m->names, &first);

    for (; at && n < MESH_PREVIOUS_MAX && bytes_starts(at->name, first.name);
         at = TREE_NEXT(numbered_tree, /* tree= */ NULL, (struct numbered *)(uintptr_t)at)) {
        struct bytes caller = bytes_of(at->name.data + prefix.len, at->name.len - prefix.len);
        struct pair *one = &list[n];

        if (may_call(&service->mesh, caller))
            continue;
        buf_reset(&text);
        mesh_address_print(&text, at->number);
        *one = (struct pair){.value = arena_bytes(mem, buf_bytes(&text))};
        if (!service->mesh.allow_n)
            one->key = arena_bytes(mem, caller);
        n++;
    }
    buf_deinit(&prefix);
    buf_deinit(&text);
    return n;
}

const struct pair *mesh_list_callers(struct mesh_addresses *m, const struct service_spec *service,
                                     uint32_t *ret_n, struct arena *mem)
{
    const struct mesh_spec *spec = &service->mesh;
    struct pair *list =
        arena_array(mem, (size_t)spec->allow_n + 1 + MESH_PREVIOUS_MAX, sizeof(*list));
    struct buf text = {0};

    *ret_n = 0;
    for (uint32_t i = 0; i <= spec->allow_n; i++) {
        struct bytes caller = i < spec->allow_n ? spec->allow[i] : bytes_str(MESH_INGRESS_CALLER);

        if (i == spec->allow_n && !ingress_routes_count(spec))
            break;
        buf_reset(&text);
        mesh_address_print(&text, caller_number(m, caller, service->name));
        list[(*ret_n)++] = (struct pair){caller, arena_bytes(mem, buf_bytes(&text))};
    }
    buf_deinit(&text);
    *ret_n += add_previous_callers(m, service, list + *ret_n, mem);
    return list;
}

bool mesh_addresses_on_status(struct mesh_addresses *m, const struct mesh_status *status)
{
    bool mesh_failed = status->problem.len && !status->still_serving,
         became_ready = mesh_failed && !m->mesh_failed;

    m->mesh_failed = mesh_failed;
    for (uint32_t i = 0; i < status->services_n; i++) {
        struct numbered *n = find_name(m, status->services[i].service);

        if (!n)
            continue;
        became_ready = became_ready || (status->services[i].listening && !n->listening);
        n->listening = status->services[i].listening;
    }
    return became_ready;
}

bool mesh_address_is_ready(const struct mesh_addresses *m, struct bytes service)
{
    const struct numbered *n = find_name(m, service);

    return m->mesh_failed || (n && n->listening);
}

void mesh_address_print(struct buf *out, uint16_t number)
{
    if (number)
        buf_printf(out, "127.77.%u.%u:%d", number >> 8, number & 0xff, PORT_MESH);
}

struct bytes mesh_address_of(struct mesh_addresses *m, struct bytes name, struct arena *mem)
{
    struct buf text = {0};

    mesh_address_print(&text, mesh_ensure_number(m, name));
    struct bytes address = arena_bytes(mem, buf_bytes(&text));

    buf_deinit(&text);
    return address;
}

bool mesh_has_number(const struct mesh_addresses *m, struct bytes name)
{
    return find_name(m, name) != NULL;
}

bool mesh_addresses_has_unsaved(const struct mesh_addresses *m)
{
    return m->unsaved > 0;
}

struct bytes mesh_addresses_next(const struct mesh_addresses *m, struct bytes name)
{
    const struct numbered *n = name.len ? find_name(m, name) : NULL;

    n = n ? TREE_NEXT(numbered_tree, /* tree= */ NULL, (struct numbered *)(uintptr_t)n)
          : TREE_FIRST(numbered_tree, (struct numbered_tree *)(uintptr_t)&m->names);
    return n ? n->name : (struct bytes){0};
}

void mesh_addresses_save(struct mesh_addresses *m, struct state *state)
{
    struct numbered *n;

    if (!m->unsaved)
        return;
    TREE_FOREACH (n, numbered_tree, &m->names) {
        const uint8_t value[] = {(uint8_t)(n->number >> 8), (uint8_t)n->number};
        struct buf name = {0};

        if (n->saved)
            continue;
        buf_str(&name, ROW_PREFIX);
        buf_append(&name, n->name.data, n->name.len);
        state_put_local(state, buf_bytes(&name), bytes_of(value, sizeof(value)));
        n->saved = true;
        buf_deinit(&name);
    }
    m->unsaved = 0;
}
