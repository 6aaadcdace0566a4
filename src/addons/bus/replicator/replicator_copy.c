/* The receiving end of a lane that copies a stream, or a realm's queue (replicator.h). */
#include "addons/bus/replicator/replicator_internal.h"
#include "addons/bus/wire/nats_frame.h"
#include "core/wire/text.h"
#include "lib/base/mem.h"

/* The sequence number in the original; the last header that is added. */
#define SEQUENCE "Kith-Sequence"
#define TIME     "Kith-Time"
#define LEFT_OUT "Kith-Left-Out"

bool replicator_original(struct parcel_letter *letter, const char *stream)
{
    struct bytes seq = nats_frame_header(letter->headers, SEQUENCE);
    size_t skip = bytes_str(stream).len + 1;

    if (!nats_number_read(&letter->seq, seq) || letter->subject.len <= skip)
        return false;
    size_t own = (size_t)(seq.data - letter->headers.data) + seq.len + 2;

    letter->time = nats_frame_header(letter->headers, TIME);
    own = own < letter->headers.len ? own : letter->headers.len;
    letter->headers = bytes_of(letter->headers.data + own, letter->headers.len - own);
    letter->subject = bytes_of(letter->subject.data + skip, letter->subject.len - skip);
    return true;
}

/* ---- the position of the copy ---- */

static void add_twin(struct copying *x, uint64_t there, uint64_t here)
{
    if (x->twins_n % REPLICATOR_BATCH_MAX == 0)
        x->twins = mem_grow(x->twins, x->twins_n + REPLICATOR_BATCH_MAX, sizeof(*x->twins));
    x->twins[x->twins_n++] = (struct twin){there, here};
}

/* Reads the position from the copy's last replicated message, skipping any that other publishers appended. */
static bool read_end(struct replicator *r, struct lane *l, const struct stream_info *is)
{
    struct parcel_letter letter;

    for (uint64_t seq = is->last_seq; is->messages && seq >= is->first_seq && seq; seq--) {
        if (!replicator_read(r, l->stream, seq - 1, 1, &letter))
            return false;
        if (replicator_original(&letter, l->stream)) {
            l->copying.seq = letter.seq;
            break;
        }
    }
    return true;
}

static bool read_twins(struct replicator *r, struct lane *l, const struct stream_info *is)
{
    struct parcel_letter letters[REPLICATOR_BATCH_MAX];
    struct arena outer = r->mem; /* Use a scratch arena: the copy may not fit into memory. */
    uint64_t seq = 0, count = 0;
    uint32_t n = 1;

    r->mem = (struct arena){0};
    while (count < is->messages && n) {
        n = replicator_read(r, l->stream, seq, REPLICATOR_BATCH_MAX, letters);
        for (uint32_t i = 0; i < n; i++) {
            seq = letters[i].seq;
            if (replicator_original(&letters[i], l->stream)) {
                add_twin(&l->copying, letters[i].seq, seq);
                l->copying.seq = letters[i].seq;
            }
        }
        count += n;
        arena_reset(&r->mem);
    }
    arena_deinit(&r->mem);
    r->mem = outer;
    return count >= is->messages;
}

static bool read_copy(struct replicator *r, struct lane *l, const struct stream_info *is)
{
    struct copying *x = &l->copying;

    if (x->read && x->last_seq == is->last_seq && bytes_equal_str(bytes_str(l->origin), is->origin))
        return true;
    lane_set_name(l->origin, bytes_str(is->origin));
    x->seq = 0;
    x->twins_n = 0;
    x->last_seq = is->last_seq;
    x->read = l->kind == PARCEL_LANE_STANDBY ? read_twins(r, l, is) : read_end(r, l, is);
    return x->read;
}

/* Ensures that a copy of exactly this source stream exists, and loads its position. Returns an error message, or
 * NULL. */
static const char *find_copy(struct replicator *r, struct lane *l,
                             const struct bridge_parcel *parcel)
{
    const char *origin = arena_str(&r->mem, parcel->origin);
    struct stream_info is;
    int status = replicator_info(r, l->stream, &is);

    if (status == LOOKUP_UNKNOWN || is.parked)
        return BUS_SILENT;
    if (status == 0 && (!is.ours || is.kind != l->kind))
        return "another stream or queue already has the name of its copy";
    /* A source queue that ends before its copy has lost the tail of its store, and will reuse those sequence
     * numbers. */
    bool ahead = l->kind == PARCEL_LANE_STANDBY && parcel->shape && parcel->seq < l->copying.seq;
    bool same = status == 0 && bytes_equal_str(bytes_str(is.origin), origin) && !ahead;

    if (!same && !parcel->shape)
        return "its copy must be recreated";
    if (parcel->shape &&
        ((status == 0 && !same && !replicator_delete(r, l, l->stream)) ||
         (l->kind == PARCEL_LANE_STANDBY && !replicator_keep_shape(r, l, parcel->shape)) ||
         !replicator_shape(r, l, same ? &is : NULL, parcel->shape, origin)))
        return "its copy cannot be set up";
    l->copying.read = l->copying.read && same;
    return (!same && replicator_info(r, l->stream, &is)) || !read_copy(r, l, &is) ? BUS_SILENT
                                                                                  : NULL;
}

/* ---- appending and removing ---- */

/* Text from another cluster must be validated, because it goes into a line of the NATS protocol. */
static bool is_subject(struct bytes text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] <= ' ' || (text.data[i] == '.' && (!i || text.data[i - 1] == '.')))
            return false;
    }
    return text.len && text.data[text.len - 1] != '.';
}

/* The first message is deduplicated by id, because an expected last sequence of 0 cannot be expressed. */
static struct nats_message copy_of(struct replicator *r, const struct lane *l,
                                   const struct parcel_letter *letter, uint64_t last_seq)
{
    struct bytes subject = is_subject(letter->subject) ? letter->subject : bytes_str("_");
    struct nats_message ret = {
        .subject = bytes_str(arena_printf(&r->mem, "%s." BYTES_FMT, l->stream, BYTES_ARG(subject))),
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
    if (letter->left_out || !replicator_fits(r, ret, /* limit= */ 0)) {
        headers.len = added;
        buf_printf(&headers, LEFT_OUT ": %llu\r\n",
                   (unsigned long long)letter->left_out + letter->payload.len);
        ret.payload = (struct bytes){0};
    }
    ret.headers = arena_bytes(&r->mem, buf_bytes(&headers));
    buf_deinit(&headers);
    return ret;
}

static const char *append(struct replicator *r, struct lane *l, const struct bridge_parcel *parcel)
{
    struct nats_message messages[REPLICATOR_BATCH_MAX];
    enum publish_outcome outcomes[REPLICATOR_BATCH_MAX];
    uint64_t seqs[REPLICATOR_BATCH_MAX];
    struct copying *x = &l->copying;
    uint32_t n = 0;

    if (parcel->seq > x->seq) /* There is a gap. The receipt reports the position. */
        return NULL;
    for (uint32_t i = 0; i < parcel->letters_n; i++) {
        if (parcel->letters[i].seq <= (n ? seqs[n - 1] : x->seq))
            continue;
        seqs[n] = parcel->letters[i].seq;
        messages[n] = copy_of(r, l, &parcel->letters[i], x->last_seq + n);
        n++;
    }
    const char *why = n ? replicator_store(r, messages, n, outcomes) : NULL;

    for (uint32_t i = 0; i < n && outcomes[i] == PUBLISH_STORED; i++) {
        x->seq = seqs[i];
        x->last_seq++;
        if (l->kind == PARCEL_LANE_STANDBY)
            add_twin(x, x->seq, x->last_seq);
    }
    x->read = !why;
    return why;
}

static void remove_gone(struct replicator *r, struct lane *l, const struct bridge_parcel *parcel)
{
    struct copying *x = &l->copying;
    uint64_t *seqs = arena_array(&r->mem, x->twins_n, sizeof(*seqs));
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
    x->read = replicator_remove(r, l->stream, seqs, n) && x->read;
}

void replicator_take_copy(struct replicator *r, struct lane *l, const struct bridge_parcel *parcel)
{
    const char *why = find_copy(r, l, parcel);

    if (why) { /* Without a receipt the sender queries again, and includes the configuration. */
        replicator_trouble(r, l, why);
        return;
    }
    why = append(r, l, parcel);
    if (parcel->gone_n)
        remove_gone(r, l, parcel);
    replicator_trouble(r, l, why);
    replicator_post(r, l,
                    (struct bridge_parcel){.number = parcel->number,
                                           .origin = parcel->origin,
                                           .seq = l->copying.seq,
                                           .why = wire_text_make(&r->mem, bytes_str(why ? why : ""),
                                                                 BRIDGE_PARCEL_WHY_MAX)});
}
