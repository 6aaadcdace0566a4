#include "core/state/turn.h"

#include "core/state/cluster_time.h"
#include "core/wire/text.h"

#include <stdarg.h>

struct ulid turn_ulid(struct turn *t)
{
    struct ulid id;
    kith_time wall_us = t->wall_us > 0 ? t->wall_us : 0;

    /* If this millisecond's ids are exhausted, use the next millisecond. */
    while (ulid_next(t->ulids, &id, wall_us, t->rng) != 0)
        wall_us += KITH_MS;
    return id;
}

struct ulid turn_present_ulid(struct turn *t)
{
    struct ulid id = turn_ulid(t);
    kith_time now_us = cluster_time_now(t->state);

    if (ulid_ms(&id) > now_us / KITH_MS)
        (void)ulid_next(&(struct ulid_source){0}, &id, now_us, t->rng);
    return id;
}

void turn_reply(struct turn *t, const struct incoming *in, enum wire_kind kind,
                struct bytes payload, uint64_t wait)
{
    if (in->route == 0)
        return;
    uint64_t before = effects_wait(t->out, wait);
    struct buf filtered = {0};

    if (in->filter && in->filter(in->permissions, kind, payload, &filtered))
        payload = buf_bytes(&filtered);
    post_reply(t->post, t->out, in->route, kind, payload, in->envelope->correlation);
    buf_deinit(&filtered);
    effects_wait(t->out, before);
}

void turn_fail(struct turn *t, const struct incoming *in, enum fail_code code, const char *format,
               ...)
{
    struct buf payload = {0};
    struct arena mem = {0};
    va_list args;

    va_start(args, format);
    struct failed failed = {
        .code = code,
        .text = wire_text_format(&mem, FAILED_TEXT_MAX, format, args),
    };
    va_end(args);
    failed_encode(&payload, &failed);
    turn_reply(t, in, WIRE_FAILED, buf_bytes(&payload), 0);
    buf_deinit(&payload);
    arena_deinit(&mem);
}
