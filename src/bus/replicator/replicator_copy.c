/* The end of a lane that fills a copy, of a stream or of a realm's queue (bus_shovel.h). */
#include "base/mem.h"
#include "bus/replicator/bus_shovel.h"
#include "wire/text.h"

#include <stdio.h>
#include <string.h>

#define SEQUENCE "Kith-Sequence" /* of the original; the last one of the headers that are added */
#define TIME     "Kith-Time"
#define LEFT_OUT "Kith-Left-Out"
#define SILENT   "the message bus does not answer"

bool shovel_original(struct parcel_letter *letter, const char *stream)
{
    struct bytes seq = nats_frame_header(letter->headers, SEQUENCE);
    size_t skip = strlen(stream) + 1;

    if (!nats_number_read(&letter->seq, seq) || letter->subject.len <= skip)
        return false;
    size_t own = (size_t)(seq.data - letter->headers.data) + seq.len + 2;

    letter->time = nats_frame_header(letter->headers, TIME);
    own = own < letter->headers.len ? own : letter->headers.len;
    letter->headers = bytes_of(letter->headers.data + own, letter->headers.len - own);
    letter->subject = bytes_of(letter->subject.data + skip, letter->subject.len - skip);
    return true;
}

/* ---- how far it is ---- */

static void add_twin(struct copying *x, uint64_t there, uint64_t here)
{
    if (x->twins_n % SHOVEL_LETTERS == 0)
        x->twins = mem_grow(x->twins, x->twins_n + SHOVEL_LETTERS, sizeof(*x->twins));
    x->twins[x->twins_n++] = (struct twin){there, here};
}

/* Of a stream's copy the last message tells, unless somebody else has put some behind it. */
static bool read_end(struct shovel *s, struct lane *l, const struct stream_info *is)
{
    struct parcel_letter letter;

    for (uint64_t seq = is->last_seq; is->messages && seq >= is->first_seq && seq; seq--) {
        if (!shovel_read(s, l->stream, seq - 1, 1, &letter))
            return false;
        if (shovel_original(&letter, l->stream)) {
            l->copying.seq = letter.seq;
            break;
        }
    }
    return true;
}

static bool read_twins(struct shovel *s, struct lane *l, const struct stream_info *is)
{
    struct parcel_letter letters[SHOVEL_LETTERS];
    struct arena outer = s->mem; /* there may be more than fits into memory */
    uint64_t seq = 0, count = 0;
    uint32_t n = 1;

    s->mem = (struct arena){0};
    while (count < is->messages && n) {
        n = shovel_read(s, l->stream, seq, SHOVEL_LETTERS, letters);
        for (uint32_t i = 0; i < n; i++) {
            seq = letters[i].seq;
            if (shovel_original(&letters[i], l->stream)) {
                add_twin(&l->copying, letters[i].seq, seq);
                l->copying.seq = letters[i].seq;
            }
        }
        count += n;
        arena_reset(&s->mem);
    }
    arena_deinit(&s->mem);
    s->mem = outer;
    return count >= is->messages;
}

static bool read_copy(struct shovel *s, struct lane *l, const struct stream_info *is)
{
    struct copying *x = &l->copying;

    if (x->read && x->last_seq == is->last_seq && strcmp(l->origin, is->origin) == 0)
        return true;
    snprintf(l->origin, sizeof(l->origin), "%s", is->origin);
    x->seq = 0;
    x->twins_n = 0;
    x->last_seq = is->last_seq;
    x->read = l->kind == PARCEL_LANE_STANDBY ? read_twins(s, l, is) : read_end(s, l, is);
    return x->read;
}

/* Returns why the copy of this very original is not there; NULL: it is. */
static const char *find_copy(struct shovel *s, struct lane *l, const struct bridge_parcel *parcel)
{
    const char *origin = arena_str(&s->mem, parcel->origin);
    struct stream_info is;
    int r = shovel_info(s, l->stream, &is);

    if (r == BUS_WRONG || is.parked)
        return SILENT;
    if (r == 0 && (!is.ours || is.kind != l->kind))
        return "another stream or queue already has the name of its copy";
    /* A queue that ends before its copy has lost the end of its store, and gives out these numbers again. */
    bool ahead = l->kind == PARCEL_LANE_STANDBY && parcel->shape && parcel->seq < l->copying.seq;
    bool same = r == 0 && strcmp(is.origin, origin) == 0 && !ahead;

    if (!same && !parcel->shape)
        return "its copy must be recreated";
    if (parcel->shape &&
        ((r == 0 && !same && !shovel_do(s, l, "STREAM.DELETE", l->stream, NULL)) ||
         (l->kind == PARCEL_LANE_STANDBY && !shovel_keep_shape(s, l, parcel->shape)) ||
         !shovel_shape(s, l, same ? &is : NULL, parcel->shape, origin)))
        return "its copy cannot be set up";
    l->copying.read = l->copying.read && same;
    return (!same && shovel_info(s, l->stream, &is)) || !read_copy(s, l, &is) ? SILENT : NULL;
}

/* ---- what comes and goes ---- */

/* What another cluster says goes into a line of NATS's protocol. */
static bool is_subject(struct bytes text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] <= ' ' || (text.data[i] == '.' && (!i || text.data[i - 1] == '.')))
            return false;
    }
    return text.len && text.data[text.len - 1] != '.';
}

/* The id is for the first message: that a stream ends at 0 cannot be asked for. */
static struct nats_message copy_of(struct shovel *s, const struct lane *l,
                                   const struct parcel_letter *letter, uint64_t last_seq)
{
    struct bytes subject = is_subject(letter->subject) ? letter->subject : bytes_str("_");
    struct nats_message ret = {
        .subject = bytes_str(arena_printf(&s->mem, "%s." BYTES_FMT, l->stream, BYTES_ARG(subject))),
        .payload = letter->payload};
    struct buf headers = {0};

    if (last_seq)
        buf_printf(&headers, "Nats-Expected-Last-Sequence: %llu\r\n", (unsigned long long)last_seq);
    else
        buf_str(&headers, "Nats-Msg-Id: first\r\n");
    if (is_subject(letter->time))
        buf_printf(&headers, TIME ": " BYTES_FMT "\r\n", BYTES_ARG(letter->time));
    buf_printf(&headers, SEQUENCE ": %llu\r\n", (unsigned long long)letter->seq);
    size_t added = headers.len;

    bus_headers_copy(&headers, letter->headers);
    ret.headers = buf_bytes(&headers);
    if (letter->left_out || !shovel_fits(s, ret, /* limit= */ 0)) {
        headers.len = added;
        buf_printf(&headers, LEFT_OUT ": %llu\r\n",
                   (unsigned long long)letter->left_out + letter->payload.len);
        ret.payload = (struct bytes){0};
    }
    ret.headers = arena_bytes(&s->mem, buf_bytes(&headers));
    buf_deinit(&headers);
    return ret;
}

static const char *append(struct shovel *s, struct lane *l, const struct bridge_parcel *parcel)
{
    struct nats_message messages[SHOVEL_LETTERS];
    enum outcome outcomes[SHOVEL_LETTERS];
    uint64_t seqs[SHOVEL_LETTERS];
    struct copying *x = &l->copying;
    uint32_t n = 0;

    if (parcel->seq > x->seq) /* some before these are missing: the receipt says so */
        return NULL;
    for (uint32_t i = 0; i < parcel->letters_n; i++) {
        if (parcel->letters[i].seq <= (n ? seqs[n - 1] : x->seq))
            continue;
        seqs[n] = parcel->letters[i].seq;
        messages[n] = copy_of(s, l, &parcel->letters[i], x->last_seq + n);
        n++;
    }
    const char *why = n ? shovel_store(s, messages, n, outcomes) : NULL;

    for (uint32_t i = 0; i < n && outcomes[i] == OUTCOME_KEPT; i++) {
        x->seq = seqs[i];
        x->last_seq++;
        if (l->kind == PARCEL_LANE_STANDBY)
            add_twin(x, x->seq, x->last_seq);
    }
    x->read = !why;
    return why;
}

static void remove_gone(struct shovel *s, struct lane *l, const struct bridge_parcel *parcel)
{
    struct copying *x = &l->copying;
    uint64_t *seqs = arena_array(&s->mem, x->twins_n, sizeof(*seqs));
    size_t n = 0, left = 0;
    uint32_t run = 0;

    for (size_t i = 0; i < x->twins_n; i++) {
        while (run + 1 < parcel->gone_n && parcel->gone[run + 1] < x->twins[i].there)
            run += 2;
        if (run + 1 < parcel->gone_n && parcel->gone[run] <= x->twins[i].there)
            seqs[n++] = x->twins[i].here;
        else
            x->twins[left++] = x->twins[i];
    }
    x->twins_n = left;
    x->read = shovel_remove(s, l->stream, seqs, n) && x->read;
}

void shovel_take_copy(struct shovel *s, struct lane *l, const struct bridge_parcel *parcel)
{
    const char *why = find_copy(s, l, parcel);

    if (why) { /* without a receipt its home asks again, and says how to set it up */
        shovel_trouble(l, why);
        return;
    }
    why = append(s, l, parcel);
    if (parcel->gone_n)
        remove_gone(s, l, parcel);
    shovel_trouble(l, why);
    shovel_post(s, l,
                (struct bridge_parcel){.number = parcel->number,
                                       .origin = parcel->origin,
                                       .seq = l->copying.seq,
                                       .why = wire_text_make(&s->mem, bytes_str(why ? why : ""),
                                                             BRIDGE_PARCEL_WHY_MAX)});
}
