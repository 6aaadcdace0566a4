#include "core/control/catalog/spec_diff.h"

#include "core/control/catalog/graceful_stop.h"
#include "core/control/catalog/versions.h"
#include "core/control/catalog/volumes.h"

/* Whether they agree in every field that declares change = "restart". */
static bool restart_fields_equal(const struct wire_struct *type, const void *a, const void *b)
{
    for (const struct wire_field *f = type->fields; f < type->fields + type->fields_n; f++) {
        if (f->rule.change != WIRE_CHANGE_RESTART || wire_field_equal(f, a, b))
            continue;
        uint32_t count = wire_field_count(f, a);

        if (!f->sub || f->sub == &pair_struct || count != wire_field_count(f, b))
            return false;
        for (uint32_t i = 0; i < count; i++) {
            if (!restart_fields_equal(f->sub, wire_field_item(f, a, i), wire_field_item(f, b, i)))
                return false;
        }
    }
    return true;
}

bool spec_same_process(const struct service_spec *a, const struct service_spec *b)
{
    struct service_spec one = *a, other = *b;

    one.stop = graceful_stop_policy(a); /* an explicit default is not a change */
    other.stop = graceful_stop_policy(b);
    /* The bus key is derived from the name. */
    return restart_fields_equal(&service_spec_struct, &one, &other) &&
           (!a->bus.enabled || bytes_equal(a->name, b->name)) &&
           spec_syncs_postgres(a) == spec_syncs_postgres(b) &&
           (a->partition == PARTITION_QUORUM) == (b->partition == PARTITION_QUORUM);
}

static bool same_check(const struct check_spec *a, const struct check_spec *b)
{
    return a && b ? wire_equal(&check_spec_struct, a, b) : a == b;
}

bool spec_same_check(const struct service_spec *a, const struct service_spec *b)
{
    return same_check(&a->check, &b->check) && same_check(a->liveness, b->liveness);
}

static bool is_equivalent(const struct state *state, const struct ulid *service,
                          const struct ulid *one, const struct ulid *other, bool checks)
{
    struct arena mem = {0};
    const struct service_spec *a = version_spec(state, service, one, &mem);
    const struct service_spec *b = version_spec(state, service, other, &mem);
    bool same = a && b && spec_same_process(a, b) && (!checks || spec_same_check(a, b));

    arena_deinit(&mem);
    return same;
}

struct ulid version_oldest_equivalent(const struct state *state, const struct ulid *service,
                                      const struct ulid *spec, bool checks)
{
    struct ulid first = *spec, before;

    while (version_find_previous(state, service, &first, &before) &&
           is_equivalent(state, service, &before, spec, checks))
        first = before;
    return first;
}
