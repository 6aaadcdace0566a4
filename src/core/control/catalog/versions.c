#include "core/control/catalog/versions.h"

#include "lib/base/hlc.h"
#include "lib/calendar/civil.h"

#include <string.h>

void version_append_key(struct buf *out, const struct ulid *service, const struct ulid *spec)
{
    buf_append(out, service->b, sizeof(service->b));
    buf_append(out, spec->b, sizeof(spec->b));
}

bool version_find_failed(const struct state *state, struct bytes id, struct failed_instance *ret)
{
    struct row row = {0};
    struct version_row decoded;
    struct arena mem = {0};
    struct wire_error err;
    bool found = false;

    if (ulid_parse(&ret->id, id) != 0 || ulid_is_zero(&ret->id))
        return false;
    while (!found && state_walk(state, TABLE_ID_VERSION, &row))
        found = version_row_decode(&decoded, row.value, &mem, &err) == 0 &&
                ulid_equal(&decoded.instance, &ret->id);
    if (found) {
        ret->node = decoded.node;
        memcpy(ret->service.b, row.key.data, sizeof(ret->service.b));
    }
    arena_deinit(&mem);
    return found;
}

bool version_read_verdict(const struct state *state, const struct ulid *service,
                          const struct ulid *spec, struct version_row *ret, struct arena *mem)
{
    struct ulid key[2] = {*service, *spec};
    struct wire_error err;
    struct row row;

    return state_get_into(state, TABLE_ID_VERSION, bytes_of(key, sizeof(key)), &row) &&
           version_row_decode(ret, row.value, mem, &err) == 0;
}

static bool is_bad(const struct state *state, const struct ulid *service, const struct ulid *spec)
{
    struct arena mem = {0};
    struct version_row row;
    bool bad = version_read_verdict(state, service, spec, &row, &mem) && row.bad;

    arena_deinit(&mem);
    return bad;
}

/* A row's minor version is the HLC timestamp of its write, which orders the specifications. Those of two hosts may be
 * equal, and then the keys decide. */
bool version_find_previous(const struct state *state, const struct ulid *service,
                           const struct ulid *spec, struct ulid *ret)
{
    struct ulid key[2] = {*service, *spec}, id;
    struct bytes key_prefix = ulid_bytes(service);
    uint64_t newest = 0;
    struct row start;

    if (!state_get_into(state, TABLE_ID_SPEC, bytes_of(key, sizeof(key)), &start))
        return false;
    for (const struct row *row = state_first(state, TABLE_ID_SPEC, key_prefix); row;
         row = state_next(state, row, key_prefix)) {
        if (row->version.minor > start.version.minor || row->version.minor < newest)
            continue;
        memcpy(id.b, row->key.data + sizeof(id.b), sizeof(id.b));
        if ((row->version.minor == start.version.minor && ulid_compare(&id, &key[1]) >= 0) ||
            is_bad(state, service, &id))
            continue;
        newest = row->version.minor;
        *ret = id;
    }
    return newest != 0;
}

struct ulid version_in_effect(const struct state *state, const struct ulid *service,
                              const struct ulid *applied)
{
    struct ulid before;

    return is_bad(state, service, applied) &&
                   version_find_previous(state, service, applied, &before)
               ? before
               : *applied;
}

const struct spec_row *version_read(const struct state *state, const struct ulid *service,
                                    const struct ulid *spec, struct arena *mem)
{
    uint8_t key[2 * sizeof(service->b)];
    struct spec_row *value = arena_alloc(mem, sizeof(*value));
    struct wire_error err;

    memcpy(key, service->b, sizeof(service->b));
    memcpy(key + sizeof(service->b), spec->b, sizeof(spec->b));
    const struct row *row = state_get(state, TABLE_ID_SPEC, bytes_of(key, sizeof(key)));

    if (!row || spec_row_decode(value, arena_bytes(mem, row->value), mem, &err))
        return NULL;
    return value;
}

const struct service_spec *version_spec(const struct state *state, const struct ulid *service,
                                        const struct ulid *spec, struct arena *mem)
{
    const struct spec_row *row = version_read(state, service, spec, mem);

    return row ? &row->spec : NULL;
}

struct ulid version_command(const struct state *state, const struct ulid *service,
                            const struct ulid *spec)
{
    struct ulid key[2] = {*service, *spec};
    struct arena mem = {0};
    struct spec_row decoded;
    struct wire_error err;
    struct row row;
    bool found = state_get_into(state, TABLE_ID_SPEC, bytes_of(key, sizeof(key)), &row) &&
                 !spec_row_decode(&decoded, row.value, &mem, &err);

    arena_deinit(&mem);
    return found ? decoded.command : (struct ulid){0};
}

struct ulid version_snapshot(const struct state *state, const struct ulid *service,
                             const struct ulid *spec)
{
    struct ulid key[2] = {*service, *spec};
    struct arena mem = {0};
    struct spec_row decoded;
    struct wire_error err;
    struct row row;
    bool found = state_get_into(state, TABLE_ID_SPEC, bytes_of(key, sizeof(key)), &row) &&
                 !spec_row_decode(&decoded, row.value, &mem, &err);

    arena_deinit(&mem);
    return found ? decoded.snapshot : (struct ulid){0};
}

struct last_change version_last_change(const struct state *state, const struct ulid *service)
{
    const struct row *service_row = state_get_any(state, TABLE_ID_SERVICE, ulid_bytes(service));
    const struct row *count = state_get_any(state, TABLE_ID_COUNT, ulid_bytes(service));
    struct last_change ret = {0};
    struct arena mem = {0};
    struct service_row decoded;
    struct count_row counts;
    struct wire_error err;

    if (count && (!service_row || count->version.minor > service_row->version.minor)) {
        ret.hlc = count->version.minor;
        if (!count_row_decode(&counts, count->value, &mem, &err))
            ret.command = counts.command;
    } else if (service_row) {
        ret.hlc = service_row->version.minor;
        if (!service_row_decode(&decoded, service_row->value, &mem, &err))
            ret.command = decoded.command;
    }
    arena_deinit(&mem);
    return ret;
}

kith_time version_applied_us(const struct state *state, const struct ulid *service,
                             const struct ulid *spec)
{
    struct ulid key[2] = {*service, *spec};
    const struct row *row = state_get(state, TABLE_ID_SPEC, bytes_of(key, sizeof(key)));

    return row ? hlc_wall_us(row->version.minor) : 0;
}

void version_describe(struct buf *out, const struct state *state, const struct ulid *service,
                      const struct ulid *spec)
{
    kith_time at_us = version_applied_us(state, service, spec);

    if (at_us) {
        buf_str(out, "the version of ");
        civil_print(out, at_us / KITH_MS);
    } else {
        buf_str(out, "a version that is not known here");
    }
}
