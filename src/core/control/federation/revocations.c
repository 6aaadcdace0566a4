#include "core/control/federation/revocations.h"

#include "core/wire/gen/trust.h"

uint32_t revocations_list_own(const struct turn *t, struct ulid *ret)
{
    struct admission_row admission;
    struct arena mem = {0};
    struct wire_error err;
    struct row row = {0};
    uint32_t n = 0;

    while (n < REVOCATIONS_MAX && state_walk(t->state, TABLE_ID_ADMISSION, &row)) {
        if (admission_row_decode(&admission, row.value, &mem, &err) == 0 && admission.revoked &&
            admission.kind == PRINCIPAL_KIND_NODE)
            ret[n++] = admission.id;
        arena_reset(&mem);
    }
    arena_deinit(&mem);
    return n;
}

bool revocations_has(const struct bridge *b, const struct ulid *node)
{
    uint32_t i = 0;

    while (i < b->row.revoked_n && !ulid_equal(&b->row.revoked[i], node))
        i++;
    return i < b->row.revoked_n;
}

void revocations_merge(struct context *c, struct turn *t, struct bytes bridge,
                       const struct ulid *nodes, uint32_t n)
{
    struct arena mem = {0};
    struct bridge b;

    if (n && bridge_rows_find(t, bridge, &b, &mem)) {
        struct ulid *list = arena_array(&mem, REVOCATIONS_MAX, sizeof(*list));
        uint32_t old_n = b.row.revoked_n;

        for (uint32_t i = 0; i < old_n; i++)
            list[i] = b.row.revoked[i];
        b.row.revoked = list;
        for (uint32_t i = 0; i < n && b.row.revoked_n < REVOCATIONS_MAX; i++) {
            if (!revocations_has(&b, &nodes[i]))
                list[b.row.revoked_n++] = nodes[i];
        }
        if (b.row.revoked_n > old_n)
            bridge_rows_put(c, t, &b);
    }
    arena_deinit(&mem);
}
