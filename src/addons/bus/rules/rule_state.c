/*
 * The checkpoint format of a running rule: a version, then LEB128 varints (zigzag-encoded if signed) and
 * length-prefixed strings.
 */
#include "addons/bus/rules/rule_run_internal.h"

#define VERSION 1
#define COUNTS  8

static uint64_t *counter_at(struct rule_counts *c, size_t i)
{
    uint64_t *const all[COUNTS] = {&c->received, &c->no_json, &c->no_key,     &c->matched,
                                   &c->results,  &c->late,    &c->wrong_time, &c->full};

    return all[i];
}

/* ---- writing ---- */

static void put_varint(struct buf *out, uint64_t n)
{
    for (; n > 127; n >>= 7)
        buf_byte(out, (uint8_t)(n | 128));
    buf_byte(out, (uint8_t)n);
}

static void put_signed(struct buf *out, int64_t n)
{
    put_varint(out, (uint64_t)n << 1 ^ (n < 0 ? UINT64_MAX : 0));
}

static void put_text(struct buf *out, struct bytes text)
{
    put_varint(out, text.len);
    buf_append(out, text.data, text.len);
}

static void put_value(struct buf *out, const struct value *v)
{
    /* A long number is stored as text, like a huge one. */
    enum value_kind kind = v->kind == VALUE_NUMBER && v->text.len ? VALUE_HUGE : v->kind;

    put_varint(out, (uint64_t)kind << 1 | v->truth);
    if (kind == VALUE_NUMBER) {
        put_signed(out, v->number.digits);
        put_signed(out, v->number.exponent);
    } else if (kind > VALUE_NUMBER) {
        put_text(out, v->text);
    }
}

static void put_origin(struct buf *out, struct origin o)
{
    put_varint(out, o.source);
    put_varint(out, o.seq);
}

static void put_message(struct buf *out, const struct held_message *m)
{
    put_origin(out, m->origin);
    put_signed(out, m->at_ms);
    put_varint(out, m->side);
    put_text(out, m->subject);
    put_text(out, m->payload);
}

static void put_pane(const struct panes *p, struct buf *out, const struct pane *pane)
{
    put_text(out, pane->key);
    put_signed(out, pane->start_ms);
    put_signed(out, pane->end_ms);
    put_origin(out, pane->origin);
    put_value(out, &pane->best);
    for (uint32_t i = 0; i < p->aggs_n; i++) {
        put_signed(out, pane->aggs[i].n);
        put_signed(out, pane->aggs[i].at_ms);
        put_value(out, &pane->aggs[i].value);
    }
    put_varint(out, pane->messages_n);
    for (const struct held_message *m = pane->messages; m; m = m->next)
        put_message(out, m);
}

void rule_run_save(struct rule_run *run, struct buf *out)
{
    size_t waiting = 0;

    put_varint(out, VERSION);
    put_varint(out, run->panes.aggs_n);
    put_signed(out, run->watermark_ms);
    put_varint(out, run->sources_n);
    for (uint32_t i = 0; i < run->sources_n; i++) {
        put_varint(out, run->sources[i].has_time);
        put_signed(out, run->sources[i].time_ms);
    }
    for (size_t i = 0; i < COUNTS; i++)
        put_varint(out, *counter_at(&run->counts, i));
    put_varint(out, run->panes.count);
    for (struct pane *pane = panes_first_by_key(&run->panes); pane; pane = panes_next(pane))
        put_pane(&run->panes, out, pane);
    for (struct held_message *m = panes_first_waiting(&run->panes); m; m = panes_waiting_next(m))
        waiting++;
    put_varint(out, waiting);
    for (struct held_message *m = panes_first_waiting(&run->panes); m; m = panes_waiting_next(m))
        put_message(out, m);
}

/* ---- reading: errors set the sticky flag `bad` ---- */

struct reader {
    struct bytes left;
    bool bad;
};

static uint64_t get_varint(struct reader *r)
{
    uint64_t ret = 0;

    for (unsigned shift = 0; shift < 64; shift += 7) {
        if (!r->left.len)
            break;
        uint8_t c = *r->left.data++;

        r->left.len--;
        ret |= (uint64_t)(c & 127) << shift;
        if (c < 128)
            return ret;
    }
    r->bad = true;
    r->left.len = 0;
    return 0;
}

static int64_t get_signed(struct reader *r)
{
    uint64_t n = get_varint(r);

    return (int64_t)(n >> 1 ^ (n & 1 ? UINT64_MAX : 0));
}

static uint64_t get_below(struct reader *r, uint64_t end)
{
    uint64_t n = get_varint(r);

    r->bad |= n >= end;
    return n < end ? n : 0;
}

static struct bytes get_text(struct reader *r)
{
    size_t len = get_below(r, r->left.len + 1);
    struct bytes ret = bytes_of(r->left.data, len);

    if (len > r->left.len) /* The bound above still included the length prefix. */
        return (struct bytes){0};
    r->left.data += len;
    r->left.len -= len;
    return ret;
}

static bool is_json_container(struct bytes json, struct arena *mem)
{
    struct value v;

    return json_parse_value(&v, json, mem) == json.len &&
           (v.kind == VALUE_LIST || v.kind == VALUE_OBJECT) && v.text.len == json.len;
}

static struct value get_value(struct reader *r, struct arena *mem)
{
    uint64_t kind = get_below(r, VALUE_HUGE * 2 + 2);
    struct value ret = {.kind = (enum value_kind)(kind >> 1), .truth = kind & 1};

    if (ret.kind == VALUE_NUMBER) {
        ret.number.digits = get_signed(r);
        ret.number.exponent = (int32_t)get_signed(r);
        r->bad |= ret.number.digits > DECIMAL_DIGITS_MAX ||
                  ret.number.digits < -DECIMAL_DIGITS_MAX ||
                  ret.number.exponent > DECIMAL_EXPONENT_MAX ||
                  ret.number.exponent < -DECIMAL_EXPONENT_MAX;
    } else if (ret.kind == VALUE_HUGE) {
        struct bytes text = get_text(r);

        r->bad |= json_parse_value(&ret, text, mem) != text.len ||
                  (ret.kind != VALUE_NUMBER && ret.kind != VALUE_HUGE);
    } else if (ret.kind > VALUE_NUMBER) {
        ret.text = get_text(r);
        r->bad |= ret.kind != VALUE_TEXT && !is_json_container(ret.text, mem);
    }
    return ret;
}

static struct origin get_origin(const struct rule_run *run, struct reader *r)
{
    uint32_t source = (uint32_t)get_below(r, run->sources_n);

    return (struct origin){source, get_varint(r)};
}

static struct held_message get_message(const struct rule_run *run, struct reader *r)
{
    struct held_message m = {.origin = get_origin(run, r)};

    m.at_ms = get_signed(r);
    m.side = (uint32_t)get_below(r, 2);
    m.subject = get_text(r);
    m.payload = get_text(r);
    return m;
}

/* Panes must be in ascending order. `last` is the previous pane, and is returned if this one's header is invalid. */
static struct pane *get_pane(struct rule_run *run, struct reader *r, struct pane *last)
{
    struct pane header = {.key = get_text(r)};

    header.start_ms = get_signed(r);
    header.end_ms = get_signed(r);
    header.origin = get_origin(run, r);
    r->bad |= last && panes_compare(last, &header) >= 0;
    if (r->bad)
        return last;
    struct pane *pane =
        panes_add(&run->panes, header.key, header.start_ms, header.end_ms, header.origin);
    struct value v = get_value(r, &run->mem);

    panes_set_value(&run->panes, &pane->best, &v);
    for (uint32_t i = 0; i < run->panes.aggs_n; i++) {
        pane->aggs[i].n = get_signed(r);
        pane->aggs[i].at_ms = get_signed(r);
        v = get_value(r, &run->mem);
        panes_set_value(&run->panes, &pane->aggs[i].value, &v);
    }
    for (uint64_t n = get_below(r, RULE_HELD_MAX + 1); n && !r->bad; n--) {
        struct held_message m = get_message(run, r);

        pane_add_message(&run->panes, pane, &m);
    }
    r->bad |= run->rule->mode == RULE_PATTERN && !pane->messages;
    return pane;
}

int rule_run_load(struct rule_run *run, struct bytes in, int64_t now_ms)
{
    struct reader r = {.left = in};
    struct pane *last = NULL;

    if (get_varint(&r) != VERSION || get_varint(&r) != run->panes.aggs_n)
        return 1;
    run->watermark_ms = get_signed(&r);
    if (get_varint(&r) != run->sources_n)
        return 1;
    for (uint32_t i = 0; i < run->sources_n; i++) {
        run->sources[i].has_time = get_below(&r, 2);
        run->sources[i].time_ms = get_signed(&r);
        run->sources[i].received_ms = now_ms;
    }
    for (size_t i = 0; i < COUNTS; i++)
        *counter_at(&run->counts, i) = get_varint(&r);
    for (uint64_t n = get_varint(&r); n && !r.bad; n--)
        last = get_pane(run, &r, last);
    for (uint64_t n = get_varint(&r); n && !r.bad; n--) {
        struct held_message m = get_message(run, &r);

        panes_add_waiting(&run->panes, &m);
    }
    return r.bad || r.left.len;
}
