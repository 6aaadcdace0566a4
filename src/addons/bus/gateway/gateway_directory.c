#include "addons/bus/gateway/gateway_directory.h"

#include "core/auth/bearer.h"
#include "core/wire/handlers.h"
#include "lib/base/mem.h"

/* ---- versions ---- */

struct declared_version *declared_version_new(struct bytes encoded)
{
    struct declared_version *v = mem_alloc(sizeof(*v));
    const struct gateway_version *d = &v->declared;
    struct wire_error err;

    v->refs = 1;
    if (gateway_version_decode(&v->declared, arena_bytes(&v->mem, encoded), &v->mem, &err)) {
        declared_version_unref(v);
        return NULL;
    }
    v->handlers = arena_array(&v->mem, d->handlers_n, sizeof(*v->handlers));
    for (uint32_t i = 0; i < d->handlers_n; i++) {
        struct function_spec f = handler_as_function(d->stack.name, &d->handlers[i], &v->mem);

        v->handlers[i] = (struct declared_handler){v, &d->handlers[i],
                                                   function_book_add(&v->book, d->service, &f)};
    }
    for (uint32_t i = 0; i < d->functions_n; i++)
        function_book_add(&v->book, d->service, &d->functions[i]);
    return v;
}

struct declared_version *declared_version_ref(struct declared_version *v)
{
    v->refs++;
    return v;
}

void declared_version_unref(struct declared_version *v)
{
    if (--v->refs)
        return;
    function_book_deinit(&v->book);
    arena_deinit(&v->mem);
    mem_free(v);
}

bool version_id_equal(const struct gateway_version_id *a, const struct gateway_version_id *b)
{
    return ulid_equal(&a->service, &b->service) && ulid_equal(&a->spec, &b->spec);
}

static struct declared_version *find_version(struct declared_version *const *all, size_t n,
                                             const struct gateway_version_id *id)
{
    for (size_t i = 0; i < n; i++) {
        if (version_id_equal(&all[i]->declared.id, id))
            return all[i];
    }
    return NULL;
}

struct declared_version *directory_find_version(const struct directory *d,
                                                const struct gateway_version_id *id)
{
    return d ? find_version(d->versions, d->versions_n, id) : NULL;
}

/* ---- snapshots ---- */

static void keep_version(struct directory *d, const struct gateway_version_id *id,
                         const struct directory *previous, struct declared_version *const *added,
                         size_t added_n)
{
    struct declared_version *v = directory_find_version(previous, id);

    if (!v)
        v = find_version(added, added_n, id);
    if (v && !directory_find_version(d, id))
        d->versions[d->versions_n++] = declared_version_ref(v);
}

static void index_service(struct directory *d, const struct gateway_service *s)
{
    const struct declared_version *v = directory_find_version(d, &s->version);

    for (size_t i = 0; v && i < v->book.count; i++) {
        bool is_handler = i < v->declared.handlers_n;

        if (is_handler)
            d->entries[d->entries_n++] = (struct directory_entry){&v->handlers[i], s};
        if (is_handler && v->handlers[i].spec->kind != HANDLER_KIND_FUNCTION)
            continue;
        v->book.all[i]->needs_range = !s->should_run;
        d->functions.all[d->functions.count++] = v->book.all[i];
    }
}

/* Calls without a range stay with the lowest major version. An update of one service moves them to its new one. */
static void mark_higher_majors(struct directory *d)
{
    for (size_t i = 0; i < d->functions.count; i++) {
        struct known_function *f = d->functions.all[i];
        const struct known_function *lowest = function_book_find(&d->functions, f->spec.name);

        f->needs_range |= !lowest->needs_range && !bytes_equal(lowest->service, f->service) &&
                          lowest->version.parts[0] < f->version.parts[0];
    }
}

static void index_services(struct directory *d)
{
    size_t count = 0;

    for (uint32_t i = 0; i < d->plan.services_n; i++) {
        const struct declared_version *v = directory_find_version(d, &d->plan.services[i].version);

        count += v ? v->book.count : 0;
    }
    d->entries = arena_array(&d->mem, count, sizeof(*d->entries));
    d->functions.all = arena_array(&d->mem, count, sizeof(struct known_function *));
    for (uint32_t i = 0; i < d->plan.services_n; i++)
        index_service(d, &d->plan.services[i]);
    mark_higher_majors(d);
}

struct directory *directory_new(struct bytes encoded, const struct directory *previous,
                                struct declared_version *const *added, size_t added_n)
{
    struct directory *d = mem_alloc(sizeof(*d));
    const struct gateway_plan *plan = &d->plan;
    struct wire_error err;

    d->refs = 1;
    if (gateway_plan_decode(&d->plan, arena_bytes(&d->mem, encoded), &d->mem, &err)) {
        directory_unref(d);
        return NULL;
    }
    d->versions = arena_array(&d->mem, plan->services_n + plan->instances_n,
                              sizeof(struct declared_version *));
    for (uint32_t i = 0; i < plan->services_n; i++)
        keep_version(d, &plan->services[i].version, previous, added, added_n);
    for (uint32_t i = 0; i < plan->instances_n; i++)
        keep_version(d, &plan->instances[i].version, previous, added, added_n);
    index_services(d);
    return d;
}

struct directory *directory_ref(struct directory *d)
{
    d->refs++;
    return d;
}

void directory_unref(struct directory *d)
{
    if (!d || --d->refs)
        return;
    for (size_t i = 0; i < d->versions_n; i++)
        declared_version_unref(d->versions[i]);
    arena_deinit(&d->mem);
    mem_free(d);
}

const struct gateway_instance *directory_find_caller(const struct directory *d, uint32_t source,
                                                     struct bytes token)
{
    struct key32 hash;

    if (token.len && bearer_hash_text(&hash, token, &d->plan.cluster) != BEARER_GOOD)
        return NULL;
    for (uint32_t i = 0; i < d->plan.instances_n; i++) {
        const struct gateway_instance *c = &d->plan.instances[i];

        if (token.len ? keys_equal(&hash, &c->token_hash) : source && c->source == source)
            return c;
    }
    return NULL;
}
