#include "core/control/catalog/restore_holds.h"

#include "core/state/hash.h"
#include "lib/base/hlc.h"

#define HASH_LEN sizeof(uint64_t)

static struct bytes all_holds(void)
{
    static const uint8_t prefix = BACKUP_KEY_HOLD;

    return bytes_of(&prefix, 1);
}

/* Names are too long for the keys of this table. */
static struct backup_key make_key(const struct restore_hold *hold)
{
    const uint64_t hashes[] = {hash64(hold->stack), hash64(hold->service), hash64(hold->slot)};
    struct backup_key key = {.b = {BACKUP_KEY_HOLD}, .len = 1 + sizeof(hashes)};

    for (size_t k = 0; k < sizeof(hashes); k++)
        key.b[1 + k] = (uint8_t)(hashes[k / HASH_LEN] >> (8 * (k % HASH_LEN)));
    return key;
}

int restore_holds_put(struct state *state, const struct restore_hold *hold)
{
    struct backup_key key = make_key(hold);
    struct buf value = {0};

    restore_hold_encode(&value, hold);
    int r = state_put(state, TABLE_ID_BACKUP, bytes_of(key.b, key.len), buf_bytes(&value),
                      /* major= */ 0, /* expires_ms= */ 0);

    buf_deinit(&value);
    return r;
}

int restore_holds_release(struct state *state, const struct restore_hold *hold)
{
    struct backup_key key = make_key(hold);
    struct bytes prefix = bytes_of(key.b, key.len - (hold->slot.len ? 0 : HASH_LEN));
    struct arena mem = {0};
    int r = 0;

    for (const struct row *row;
         r == 0 && (row = state_first(state, TABLE_ID_BACKUP, prefix)) != NULL;)
        r = state_delete(state, TABLE_ID_BACKUP, arena_bytes(&mem, row->key), /* major= */ 0);
    arena_deinit(&mem);
    return r;
}

static bool has_hold(const struct state *state, struct restore_hold hold)
{
    struct backup_key key = make_key(&hold);

    return state_get_into(state, TABLE_ID_BACKUP, bytes_of(key.b, key.len), &(struct row){0});
}

bool restore_holds_cover(const struct state *state, const struct service_spec *spec,
                         const struct slot *slot)
{
    struct buf name = {0};

    if (!spec || !state_first(state, TABLE_ID_BACKUP, all_holds()))
        return false;
    slot_print(&name, slot);
    bool is_held =
        has_hold(state, (struct restore_hold){.stack = spec->stack.name}) ||
        has_hold(state, (struct restore_hold){.service = spec->name, .slot = buf_bytes(&name)});

    buf_deinit(&name);
    return is_held;
}

static const char *describe_hold(const struct state *state, const struct service_spec *spec,
                                 struct arena *mem)
{
    bool of_stack = has_hold(state, (struct restore_hold){.stack = spec->stack.name});
    const char *target = of_stack ? arena_printf(mem, "-p " BYTES_FMT, BYTES_ARG(spec->stack.name))
                                  : arena_str(mem, spec->name);

    return arena_printf(
        mem,
        "waits for a restore. If that has failed, `kith restore %s --lost` repeats it, and "
        "`kith instance skip-restore %s` starts on the present data",
        target, target);
}

const char *restore_holds_wait_reason(const struct catalog *c, const struct service_spec *spec,
                                      const struct slot *slot, struct arena *mem)
{
    if (!state_first(c->state, TABLE_ID_BACKUP, all_holds()))
        return NULL;
    if (restore_holds_cover(c->state, spec, slot))
        return describe_hold(c->state, spec, mem);
    const struct mount_spec *m = volumes_next_mount(spec, NULL);
    struct volume_group group = m ? volumes_group(c, m->volume, mem) : (struct volume_group){0};
    const struct slot first = slot_ordinal(0); /* its backups have the volumes */

    for (uint32_t k = 0; k < group.services_n; k++) {
        const struct service_spec *other = startable_spec(c, group.services[k]);

        if (restore_holds_cover(c->state, other, &first))
            return describe_hold(c->state, other, mem);
    }
    return NULL;
}

kith_time restore_holds_last_held_us(const struct turn *t, struct bytes stack)
{
    struct backup_key key = make_key(&(struct restore_hold){.stack = stack});
    const struct row *row = state_first_any(t->state, TABLE_ID_BACKUP, bytes_of(key.b, key.len));

    if (!row)
        return 0;
    return row->flags & ROW_TOMBSTONE ? t->now_us - (t->wall_us - hlc_wall_us(row->version.minor))
                                      : t->now_us;
}
