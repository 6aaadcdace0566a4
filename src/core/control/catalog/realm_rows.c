#include "core/control/catalog/realm_rows.h"

#include "core/auth/rolebook.h"
#include "core/control/catalog/patterns.h"
#include "core/control/catalog/restore_drill.h"
#include "lib/base/rehearsal_names.h"

static bool read_row(const struct row *row, struct realm *ret, struct arena *mem)
{
    struct wire_error err;

    ret->name = arena_bytes(mem, row->key);
    return realm_row_decode(&ret->row, arena_bytes(mem, row->value), mem, &err) == 0;
}

bool realm_rows_next(const struct state *state, struct row *row, struct realm *ret,
                     struct arena *mem)
{
    while (state_walk(state, TABLE_ID_REALM, row)) {
        if (read_row(row, ret, mem))
            return true;
    }
    return false;
}

bool realm_rows_find(const struct state *state, struct bytes name, struct realm *ret,
                     struct arena *mem)
{
    struct row row;

    return name.len && name.len <= STATE_KEY_MAX &&
           state_get_into(state, TABLE_ID_REALM, name, &row) && read_row(&row, ret, mem);
}

bool realm_rows_find_service(const struct state *state, struct bytes service, struct realm *ret,
                             struct arena *mem)
{
    for (struct row row = {0}; realm_rows_next(state, &row, ret, mem);) {
        if (realm_has_service(&ret->row, service))
            return true;
    }
    return false;
}

bool realm_is_drill_service(const struct realm_row *r, struct bytes service)
{
    const size_t prefix = sizeof(REALM_DRILL_SERVICES) - 1;

    return r->test_until_ms && bytes_starts(service, bytes_str(REALM_DRILL_SERVICES)) &&
           patterns_match(r->services, r->services_n,
                          bytes_of(service.data + prefix, service.len - prefix));
}

bool realm_has_service(const struct realm_row *r, struct bytes service)
{
    return patterns_match(r->services, r->services_n, service) &&
           !realm_is_drill_service(r, service) && !rehearsal_name_matches(service) &&
           !(r->interval_ms && restore_drill_is_scratch_name(service));
}

static bool test_stack(const struct realm_row *r, struct bytes stack,
                       bool (*test_service)(const struct realm_row *, struct bytes))
{
    struct buf prefix = {0};

    buf_printf(&prefix, BYTES_FMT "-", BYTES_ARG(stack));
    bool result = stack.len && test_service(r, buf_bytes(&prefix));

    buf_deinit(&prefix);
    return result;
}

bool realm_has_stack(const struct realm_row *r, struct bytes stack)
{
    return test_stack(r, stack, realm_has_service);
}

bool realm_is_drill_stack(const struct realm_row *r, struct bytes stack)
{
    return test_stack(r, stack, realm_is_drill_service);
}

bool realm_is_drill_ending(const struct realm_row *r, int64_t now_ms)
{
    return r->test_until_ms && (r->active || r->restricted || now_ms >= r->test_until_ms);
}

bool realm_has_role(const struct realm_row *r, struct bytes role)
{
    return patterns_match(r->roles, r->roles_n, role) &&
           !bytes_equal_str(role, ROLEBOOK_ANONYMOUS) &&
           !bytes_starts(role, bytes_str(ROLEBOOK_BRIDGE));
}

/* An active cluster does not run the realm while it hands over to the other cluster, still lacks that cluster's last
 * writes or volumes, or has no majority of the votes. */
bool realm_is_active_here(const struct realm_row *r)
{
    return r->active && !r->handing_over && !r->catching_up && !r->awaits_volumes &&
           !r->quorum_lost;
}

static bool find_standby(const struct state *state,
                         bool (*has)(const struct realm_row *, struct bytes), struct bytes name,
                         struct realm *ret, struct arena *mem)
{
    struct row row = {0};

    while (realm_rows_next(state, &row, ret, mem)) {
        if (!realm_is_active_here(&ret->row) && has(&ret->row, name))
            return true;
    }
    return false;
}

bool realm_is_standby_service(const struct state *state, struct bytes service, struct realm *ret,
                              struct arena *mem)
{
    return find_standby(state, realm_has_service, service, ret, mem);
}

bool realm_is_standby_role(const struct state *state, struct bytes role, struct realm *ret,
                           struct arena *mem)
{
    return find_standby(state, realm_has_role, role, ret, mem);
}

const char *realm_why_stack_is_read_only(const struct state *state, struct bytes stack,
                                         struct arena *mem)
{
    struct realm realm;

    if (!find_standby(state, realm_has_stack, stack, &realm, mem))
        return NULL;
    return arena_printf(mem,
                        "the stack " BYTES_FMT " belongs to the realm " BYTES_FMT
                        ", which runs in " BYTES_FMT
                        ": change it there, or see `kith realm takeover` and `kith realm rm`",
                        BYTES_ARG(stack), BYTES_ARG(realm.name), BYTES_ARG(realm.row.bridge));
}

uint64_t realm_fence_offset(const struct state *state, struct bytes service)
{
    struct arena mem = {0};
    struct row row = {0};
    struct realm realm;
    uint64_t highest = 0;

    while (realm_rows_next(state, &row, &realm, &mem)) {
        if (realm_has_service(&realm.row, service) && realm.row.fence > highest)
            highest = realm.row.fence;
    }
    arena_deinit(&mem);
    return highest;
}

static bool has_key_under(const struct realm_row *r, struct bytes tree)
{
    uint32_t i = 0;

    while (i < r->keys_n && !bytes_starts(r->keys[i], tree))
        i++;
    return i < r->keys_n;
}

bool realm_is_standby_key(const struct state *state, struct bytes key, bool tree, struct realm *ret,
                          struct arena *mem)
{
    struct row row = {0};

    while (realm_rows_next(state, &row, ret, mem)) {
        if (!realm_is_active_here(&ret->row) &&
            (prefixes_match(ret->row.keys, ret->row.keys_n, key) ||
             (tree && has_key_under(&ret->row, key))))
            return true;
    }
    return false;
}
