#include "core/control/catalog/stack_holds.h"

#include "core/control/catalog/service_status.h"
#include "core/state/hash.h"
#include "lib/base/hlc.h"

#define HASH_LEN sizeof(uint64_t)

/* A name is too long for the keys of this table, and one hash too short. */
struct backup_key stack_holds_key(struct bytes stack)
{
    struct backup_key key = {.b = {BACKUP_KEY_STACK_HOLD}, .len = 1 + 3 * HASH_LEN};
    uint64_t hash = hash64(stack);

    for (size_t k = 0; k < HASH_LEN; k++)
        key.b[1 + k] = (uint8_t)(hash >> (8 * k));
    return key;
}

static bool has_any_hold(const struct state *state)
{
    static const uint8_t prefix = BACKUP_KEY_STACK_HOLD;

    return state_first(state, TABLE_ID_BACKUP, bytes_of(&prefix, 1)) != NULL;
}

struct stack_hold_row stack_holds_get(const struct state *state, struct bytes stack)
{
    struct stack_hold_row hold;
    struct wire_error err;
    struct row row;

    if (!stack.len || !has_any_hold(state))
        return (struct stack_hold_row){0};
    struct backup_key key = stack_holds_key(stack);

    return state_get_into(state, TABLE_ID_BACKUP, bytes_of(key.b, key.len), &row) &&
                   stack_hold_row_decode(&hold, row.value, /* mem= */ NULL, &err) == 0 &&
                   bytes_equal(hold.stack, stack)
               ? hold
               : (struct stack_hold_row){0};
}

int stack_holds_put(struct state *state, const struct stack_hold_row *hold)
{
    struct backup_key key = stack_holds_key(hold->stack);
    struct buf value = {0};

    if (hold->hold == STACK_HOLD_NONE)
        return stack_holds_get(state, hold->stack).hold
                   ? state_delete(state, TABLE_ID_BACKUP, bytes_of(key.b, key.len), /* major= */ 0)
                   : 0;
    stack_hold_row_encode(&value, hold);
    int r = state_put(state, TABLE_ID_BACKUP, bytes_of(key.b, key.len), buf_bytes(&value),
                      /* major= */ 0, /* expires_ms= */ 0);

    buf_deinit(&value);
    return r;
}

bool stack_holds_is_row(const struct row *row)
{
    return row->table == TABLE_ID_BACKUP && row->key.data[0] == BACKUP_KEY_STACK_HOLD;
}

bool stack_holds_cover(const struct state *state, const struct service_spec *spec)
{
    return spec && stack_holds_get(state, spec->stack.name).hold != STACK_HOLD_NONE;
}

bool stack_holds_is_importing(const struct catalog *c, struct bytes volume)
{
    if (!has_any_hold(c->state))
        return false;
    struct arena mem = {0};
    struct volume_group group = volumes_group(c, volume, &mem);
    const struct volume *v = volumes_find(&c->volumes, volume);
    bool found = v && stack_holds_get(c->state, v->stack).hold == STACK_HOLD_IMPORTING;

    for (uint32_t k = 0; k < group.services_n; k++) {
        const struct service_spec *spec = target_spec(c, group.services[k]);

        found |= spec && stack_holds_get(c->state, spec->stack.name).hold == STACK_HOLD_IMPORTING;
    }
    arena_deinit(&mem);
    return found;
}

const char *stack_holds_wait_reason(const struct state *state, const struct service_spec *spec)
{
    enum stack_hold hold = stack_holds_get(state, spec->stack.name).hold;
    bool is_scheduled = spec->job.kind != JOB_KIND_NONE && spec->job.kind != JOB_KIND_ONCE;

    if (hold == STACK_HOLD_IMPORTING || (hold == STACK_HOLD_VERIFYING && is_scheduled))
        return "waits for `kith import docker`. If that has ended, repeat it, or run `kith import cancel STACK`";
    if (hold == STACK_HOLD_EXPORTING)
        return "waits for `kith export docker`. If that has ended, repeat it, or run `kith export cancel STACK`";
    if (hold == STACK_HOLD_EXPORTED)
        return "waits for `kith export docker`, and Docker may be serving already. If that has ended, repeat it";
    return NULL;
}

const char *stack_holds_refuse_release(const struct state *state, struct bytes stack,
                                       struct arena *mem)
{
    enum stack_hold hold = stack_holds_get(state, stack).hold;

    if (hold != STACK_HOLD_EXPORTING && hold != STACK_HOLD_EXPORTED)
        return NULL;
    return arena_printf(
        mem,
        "an export to Docker keeps the stack stopped%s. If it was interrupted, repeat `kith export docker " BYTES_FMT
        "`, or run `kith export cancel " BYTES_FMT "`",
        hold == STACK_HOLD_EXPORTED ? ", and Docker may be serving already" : "", BYTES_ARG(stack),
        BYTES_ARG(stack));
}

static bool has_running_dependent(const struct catalog *c, struct bytes name)
{
    const struct service *s;

    SERVICES_FOREACH(s, c)
    {
        const struct service_spec *spec = service_count_running(c, s) ? serving_spec(c, s) : NULL;

        for (uint32_t k = 0; spec && k < spec->depends_on_n; k++) {
            if (bytes_equal(spec->depends_on[k].service, name) && stack_holds_cover(c->state, spec))
                return true;
        }
    }
    return false;
}

/* An application may still write to its database while it stops. */
const char *stack_holds_stop_reason(const struct catalog *c, const struct service_spec *spec)
{
    enum stack_hold hold = stack_holds_get(c->state, spec->stack.name).hold;

    if (hold == STACK_HOLD_NONE || hold == STACK_HOLD_VERIFYING ||
        has_running_dependent(c, spec->name))
        return NULL;
    return "its stack moves to Docker";
}

kith_time stack_holds_last_stopped_us(const struct turn *t, struct bytes stack)
{
    struct backup_key key = stack_holds_key(stack);
    const struct row *row = state_first_any(t->state, TABLE_ID_BACKUP, bytes_of(key.b, key.len));
    enum stack_hold hold = stack_holds_get(t->state, stack).hold;

    if (!row)
        return 0;
    return hold == STACK_HOLD_NONE || hold == STACK_HOLD_VERIFYING
               ? t->now_us - (t->wall_us - hlc_wall_us(row->version.minor))
               : t->now_us;
}
