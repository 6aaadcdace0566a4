#include "core/control/access/quotas.h"

#include "core/control/catalog/service_status.h"
#include "core/wire/gen/batch.h"
#include "core/wire/gen/operation.h"

struct usage {
    uint64_t keys;
    int64_t bytes;
};

static int64_t key_row_size(const struct row *row, struct arena *mem)
{
    struct key_row key = {0};
    struct wire_error err;

    (void)key_row_decode(&key, row->value, mem, &err);
    return (int64_t)(row->key.len + key.value.len);
}

/* ---- keys ---- */

static bool is_first_op_on_key(const struct change_keys *request, uint32_t at)
{
    uint32_t i = 0;

    while (i < at && !bytes_equal(request->ops[i].key, request->ops[at].key))
        i++;
    return i == at;
}

/* An upper bound: deletions and repeated writes within the transaction are not subtracted. */
static struct usage estimate_growth(const struct turn *t, const struct change_keys *request,
                                    struct arena *mem)
{
    struct usage added = {0};

    for (uint32_t i = 0; i < request->ops_n; i++) {
        const struct key_op *op = &request->ops[i];

        if (op->kind != KEY_OP_KIND_SET && op->kind != KEY_OP_KIND_CAS &&
            op->kind != KEY_OP_KIND_LOCK && op->kind != KEY_OP_KIND_UNLOCK)
            continue;
        const struct row *stored = state_get(t->state, TABLE_ID_KEY, op->key);

        added.keys += !stored;
        added.bytes += (int64_t)(op->key.len + op->value.len);
        if (stored && is_first_op_on_key(request, i))
            added.bytes -= key_row_size(stored, mem);
    }
    return added;
}

/* Lists the keys and prefixes that the principal's rules allow it to write. They may overlap. */
static uint32_t list_writable_scopes(const struct authority_subject *who,
                                     struct access_object **ret, struct arena *mem)
{
    uint32_t capacity = 0, n = 0;

    for (uint32_t i = 0; i < who->roles_n; i++)
        capacity += who->roles[i].row ? who->roles[i].row->rules_n : 0;
    *ret = arena_array(mem, capacity, sizeof(**ret));
    for (uint32_t i = 0; i < who->roles_n; i++) {
        const struct role_row *role = who->roles[i].row;

        for (uint32_t k = 0; role && k < role->rules_n; k++) {
            const struct access_rule *rule = &role->rules[k];

            if (rule->permission >= ACCESS_PERMISSION_WRITE && rule->object.kind == OBJECT_KIND_KEY)
                (*ret)[n++] = rule->object;
            else if (rule->permission >= ACCESS_PERMISSION_WRITE &&
                     rule->object.kind == OBJECT_KIND_ANY)
                (*ret)[n++] = authority_wildcard(OBJECT_KIND_KEY);
        }
    }
    return n;
}

static bool has_key(const struct access_object *scope, struct bytes key)
{
    return scope->prefix ? bytes_starts(key, scope->name) : bytes_equal(key, scope->name);
}

/* Each key is counted only in the first scope that contains it. */
static struct usage measure_usage(const struct turn *t, const struct authority_subject *who,
                                  struct arena *mem)
{
    struct access_object *scopes;
    uint32_t n = list_writable_scopes(who, &scopes, mem);
    struct usage used = {0};

    for (uint32_t i = 0; i < n; i++) {
        const struct row *row = state_first(t->state, TABLE_ID_KEY, scopes[i].name);

        for (; row && has_key(&scopes[i], row->key);
             row = state_next(t->state, row, scopes[i].name)) {
            uint32_t first = 0;

            while (!has_key(&scopes[first], row->key))
                first++;
            if (first < i || !authority_allows(who, ACCESS_PERMISSION_WRITE,
                                               authority_object(OBJECT_KIND_KEY, row->key),
                                               /* why= */ NULL))
                continue;
            used.keys++;
            used.bytes += who->limits.bytes ? key_row_size(row, mem) : 0;
        }
    }
    return used;
}

static const char *check_key_quotas(const struct turn *t, struct bytes payload,
                                    const struct authority_subject *who, struct arena *mem)
{
    const struct access_limits *limits = &who->limits;
    struct change_keys request;
    struct wire_error err;

    if (change_keys_decode(&request, payload, mem, &err))
        return NULL;
    struct usage added = estimate_growth(t, &request, mem);
    bool by_keys = limits->keys && added.keys, by_bytes = limits->bytes && added.bytes > 0;
    struct usage used = by_keys || by_bytes ? measure_usage(t, who, mem) : (struct usage){0};

    if (by_keys && used.keys + added.keys > limits->keys)
        return arena_printf(
            mem, "the roles of this token allow %u keys, and there are %llu: delete some",
            (unsigned)limits->keys, (unsigned long long)used.keys);
    if (by_bytes && (uint64_t)(used.bytes + added.bytes) > limits->bytes)
        return arena_printf(
            mem,
            "the roles of this token allow %llu bytes of keys and values, and this would make %lld",
            (unsigned long long)limits->bytes, (long long)used.bytes + added.bytes);
    return NULL;
}

/* ---- services ---- */

static uint32_t count_new_services(const struct catalog *catalog, const struct service_spec *specs,
                                   uint32_t n)
{
    uint32_t added = 0;

    for (uint32_t i = 0; i < n; i++) {
        const struct service *s = catalog_find_current(catalog, specs[i].name);

        added += !s || !service_exists(catalog, s);
    }
    return added;
}

/* An upper bound: services that a batch removes or applies twice are not subtracted. */
static uint32_t count_created(const struct catalog *catalog, const struct incoming *in,
                              struct arena *mem)
{
    struct start_rehearsal rehearsal;
    struct submit_batch batch;
    struct apply apply;
    struct wire_error err;
    uint32_t added = 0;

    if (in->envelope->kind == WIRE_APPLY)
        return apply_decode(&apply, in->payload, mem, &err)
                   ? 0
                   : count_new_services(catalog, apply.specs, apply.specs_n);
    if (in->envelope->kind == WIRE_START_REHEARSAL)
        return start_rehearsal_decode(&rehearsal, in->payload, mem, &err)
                   ? 0
                   : count_new_services(catalog, rehearsal.specs, rehearsal.specs_n);
    if (submit_batch_decode(&batch, in->payload, mem, &err))
        return 0;
    for (uint32_t i = 0; i < batch.steps_n; i++)
        added += count_new_services(catalog, batch.steps[i].specs, batch.steps[i].specs_n);
    return added;
}

static const char *check_service_quota(const struct catalog *catalog, const struct incoming *in,
                                       const struct authority_subject *who, struct arena *mem)
{
    uint32_t added = count_created(catalog, in, mem), used = 0;
    const struct service *s;

    if (!added)
        return NULL;
    SERVICES_FOREACH(s, catalog)
    {
        used += service_exists(catalog, s) &&
                authority_allows(who, ACCESS_PERMISSION_RUN,
                                 authority_object(OBJECT_KIND_SERVICE, s->row.name),
                                 /* why= */ NULL);
    }
    if (used + added <= who->limits.services)
        return NULL;
    return arena_printf(mem, "the roles of this token allow %u services, and this would make %u",
                        (unsigned)who->limits.services, (unsigned)(used + added));
}

const char *quotas_check(const struct context *c, const struct turn *t, const struct incoming *in,
                         const struct authority_subject *who, struct arena *mem)
{
    if (in->envelope->kind == WIRE_CHANGE_KEYS && (who->limits.keys || who->limits.bytes))
        return check_key_quotas(t, in->payload, who, mem);
    if ((in->envelope->kind == WIRE_APPLY || in->envelope->kind == WIRE_SUBMIT_BATCH ||
         in->envelope->kind == WIRE_START_REHEARSAL) &&
        who->limits.services)
        return check_service_quota(&c->catalog, in, who, mem);
    return NULL;
}
