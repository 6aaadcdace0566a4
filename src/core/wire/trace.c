#include "core/wire/trace.h"

#include "core/wire/frame.h"
#include "core/wire/print.h"

static void append_number(struct buf *out, uint64_t v)
{
    for (int shift = 56; shift >= 0; shift -= 8)
        buf_byte(out, (uint8_t)(v >> shift));
}

/* ---- events ---- */

void event_print(struct buf *out, const struct event *event)
{
    buf_printf(out, "%lld %s ", (long long)event->now_us, event_kinds[event->kind].name);
    wire_print(out, event_kinds[event->kind].table, &event->start);
    if (event->kind == EVENT_START)
        buf_printf(out, " %zu records, %zu local rows", event->start.records_n,
                   event->start.local_rows_n);
    if (event->kind == EVENT_FRAME) {
        buf_byte(out, ' ');
        frame_print(out, event->frame.frame);
    }
}

/* ---- effects ---- */

static void print_frame(struct buf *out, const struct effect *effect)
{
    switch (effect->kind) {
    case EFFECT_SEND:
        buf_printf(out, BYTES_FMT " ", BYTES_ARG(effect->send.uri));
        frame_print(out, effect->send.frame);
        break;
    case EFFECT_REPLY:
        buf_printf(out, "%llu ", (unsigned long long)effect->reply.route);
        frame_print(out, effect->reply.frame);
        break;
    default:
        frame_print(out, effect->publish);
    }
}

void effect_print(struct buf *out, const struct effect *effect)
{
    buf_str(out, effect_kinds[effect->kind].name);
    if (effect->wait != 0)
        buf_printf(out, " (after store %llu)", (unsigned long long)effect->wait);
    buf_byte(out, ' ');
    if (effect->kind <= EFFECT_PUBLISH)
        print_frame(out, effect);
    else
        wire_print(out, effect_kinds[effect->kind].table, &effect->send);
}

void effect_encode(struct buf *out, const struct effect *effect)
{
    buf_byte(out, (uint8_t)effect->kind);
    append_number(out, effect->wait);
    wire_encode_unchecked(out, effect_kinds[effect->kind].table, &effect->send);
}
