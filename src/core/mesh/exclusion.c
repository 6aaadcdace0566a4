#include "core/mesh/exclusion.h"

#include "lib/base/mem.h"

#include <string.h>

struct search {
    struct mesh *mesh;
    exclusion_check *check;
    void *arg;
    struct mesh_service **list;
    uint32_t count;
    uint32_t included;  /* length of the prefix of `list` that is in mesh.services */
    struct buf message; /* of the last refusal */
};

/* Services that HAProxy has already accepted come first: of two that conflict, the changed one is excluded. */
static void list_services(struct search *search)
{
    struct mesh_service *s;

    TREE_FOREACH (s, mesh_services, &search->mesh->services)
        search->included++;
    search->list = mem_alloc((search->included + 1) * sizeof(struct mesh_service *));
    for (int changed = 0; changed <= 1; changed++) {
        TREE_FOREACH (s, mesh_services, &search->mesh->services) {
            if (s->loaded != changed)
                search->list[search->count++] = s;
        }
    }
}

static void include_first(struct search *search, uint32_t count)
{
    for (; search->included > count; search->included--)
        TREE_REMOVE(mesh_services, &search->mesh->services, search->list[search->included - 1]);
    for (; search->included < count; search->included++)
        TREE_INSERT(mesh_services, &search->mesh->services, search->list[search->included]);
}

static enum exclusion_verdict check_first(struct search *search, uint32_t count)
{
    struct buf message = {0};

    include_first(search, count);
    enum exclusion_verdict verdict = search->check(search->arg, &message);

    if (verdict == EXCLUSION_REFUSED) {
        buf_reset(&search->message);
        buf_str(&search->message, message.len ? buf_cstr(&message) : "no reason was given");
    }
    buf_deinit(&message);
    return verdict;
}

/* The first *good services are accepted, and all together are not. Advances *good to the first refused one. */
static bool bisect_services(struct search *search, uint32_t *good)
{
    for (uint32_t bad = search->count; bad - *good > 1;) {
        uint32_t middle = *good + (bad - *good) / 2;
        enum exclusion_verdict verdict = check_first(search, middle);

        if (verdict == EXCLUSION_UNKNOWN)
            return false;
        if (verdict == EXCLUSION_ACCEPTED)
            *good = middle;
        else
            bad = middle;
    }
    return true;
}

static void exclude_service(struct search *search, uint32_t index)
{
    struct mesh_service *s = search->list[index];

    include_first(search, index);
    search->count--;
    memmove(&search->list[index], &search->list[index + 1],
            (search->count - index) * sizeof(struct mesh_service *));
    s->refusal = arena_bytes(&s->mem, buf_bytes(&search->message));
    s->configured = s->loaded = false;
    for (uint32_t i = 0; i < s->servers_n; i++)
        s->servers[i].applied = MESH_SERVER_ABSENT;
    TREE_INSERT(mesh_services, &search->mesh->excluded, s);
}

uint32_t exclusion_search(struct mesh *m, exclusion_check *check, void *arg)
{
    struct search search = {.mesh = m, .check = check, .arg = arg};
    uint32_t found = 0, good = 0;

    list_services(&search);
    while (found < EXCLUSION_MAX && good < search.count &&
           check_first(&search, search.count) == EXCLUSION_REFUSED &&
           (found || check_first(&search, 0) == EXCLUSION_ACCEPTED) &&
           bisect_services(&search, &good)) {
        exclude_service(&search, good);
        found++;
    }
    include_first(&search, search.count);
    mem_free(search.list);
    buf_deinit(&search.message);
    return found;
}

void exclusion_clear(struct mesh *m)
{
    struct mesh_service *s, *next;

    TREE_FOREACH_SAFE(s, mesh_services, &m->excluded, next)
    {
        TREE_REMOVE(mesh_services, &m->excluded, s);
        s->refusal = (struct bytes){0};
        TREE_INSERT(mesh_services, &m->services, s);
        m->needs_reload = true;
    }
}
