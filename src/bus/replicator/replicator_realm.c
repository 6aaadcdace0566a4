/* The queue of a realm in the cluster that has taken over (bus_shovel.h). */
#include "bus/replicator/bus_shovel.h"
#include "cmd/kith/ask.h"
#include "state/hash.h"

/* Only the cluster that was active knows exactly what is not done: it is waited for so long while the bridge is up. */
#define PATIENT_US (15 * KITH_SEC)
#define LOOK_US    (500 * KITH_MS)

const char *shovel_standby_name(struct shovel *s, const struct lane *l)
{
    return arena_printf(&s->mem, "%s@%s" BUS_STANDBY, l->name, l->bridge);
}

/* ---- notes ---- */

static const char *key_of(struct shovel *s, const char *what, const char *queue)
{
    return arena_printf(&s->mem, "%s.%016llx", what, (unsigned long long)hash64(bytes_str(queue)));
}

static bool set_note(struct shovel *s, const char *key, struct bytes value)
{
    struct bytes is;

    return shovel_note_read(s, key, &is) &&
           (bytes_equal(is, value) || shovel_note_write(s, key, value));
}

bool shovel_keep_shape(struct shovel *s, const struct lane *l, const struct parcel_shape *shape)
{
    struct buf out = {0};

    parcel_shape_encode(&out, shape);
    bool done = set_note(s, key_of(s, "shape", l->name), buf_bytes(&out));

    buf_deinit(&out);
    return done;
}

bool shovel_mark(struct shovel *s, const char *queue, bool on)
{
    return set_note(s, key_of(s, "realm", queue), bytes_str(on ? "yes" : ""));
}

bool shovel_is_marked(struct shovel *s, struct lane *l)
{
    struct bytes mark;

    if (l->marked || !shovel_note_read(s, key_of(s, "realm", l->name), &mark))
        return l->marked;
    l->marked = mark.len > 0;
    shovel_trouble(
        l, l->marked ? NULL
                     : "this cluster has its own queue of this name, which a takeover would fill");
    return l->marked;
}

/* ---- taking over ---- */

/* As the active cluster had it. */
static bool make_queue(struct shovel *s, struct lane *l)
{
    struct parcel_shape shape;
    struct wire_error err;
    struct bytes value;

    return shovel_note_read(s, key_of(s, "shape", l->name), &value) &&
           !parcel_shape_decode(&shape, value, &s->mem, &err) && shovel_make_queue(s, l, &shape);
}

bool shovel_promote(struct shovel *s, struct lane *l)
{
    struct parcel_letter letters[SHOVEL_LETTERS];
    uint64_t seqs[SHOVEL_LETTERS];
    const char *copy = shovel_standby_name(s, l);
    struct stream_info is;
    int r = shovel_info(s, copy, &is);

    if (r || is.parked || !make_queue(s, l))
        return r == BUS_NONE;
    if (!is.messages)
        return shovel_do(s, l, "STREAM.DELETE", copy, NULL);
    uint32_t found = shovel_read(s, copy, /* seq= */ 0, SHOVEL_LETTERS, letters), n = 0, done = 0;

    for (uint32_t i = 0; i < found; i++) {
        seqs[n] = letters[i].seq;
        letters[n] = letters[i];
        if (shovel_original(&letters[n], copy))
            n++;
        else
            (void)shovel_remove(s, copy, &seqs[n], 1);
    }
    const char *why = shovel_deliver(s, l, bytes_str(is.origin), letters, n);

    while (done < n && letters[done].seq <= l->delivering.seq)
        done++;
    shovel_trouble(l, why);
    if (shovel_remove(s, copy, seqs, done) && done && !why)
        l->due_us = 0;
    return false;
}

void shovel_take_over(struct shovel *s, struct lane *l)
{
    struct stream_info is, copy;
    int copied = shovel_info(s, shovel_standby_name(s, l), &copy);

    l->due_us = ask_now() + (copied ? SHOVEL_AGAIN : LOOK_US);
    if (copied == BUS_WRONG || (copied == 0 && !make_queue(s, l)) || shovel_info(s, l->name, &is) ||
        !is.queue || (is.closed && !shovel_close(s, l, l->name, /* closed= */ false)))
        return;
    l->marked = l->marked || shovel_mark(s, l->name, /* on= */ true);
    if (copied == 0 && (!l->up || ask_now() >= l->heard_us + PATIENT_US))
        (void)shovel_promote(s, l);
}

void shovel_take_handover(struct shovel *s, struct lane *l, const struct bridge_parcel *parcel)
{
    const char *copy = shovel_standby_name(s, l);
    struct stream_info is;

    if (parcel->shape && !shovel_make_queue(s, l, parcel->shape))
        return;
    int r = parcel->drained ? shovel_info(s, copy, &is) : BUS_NONE;

    if (r == BUS_NONE || (r == 0 && shovel_do(s, l, "STREAM.DELETE", copy, NULL)))
        shovel_take_letters(s, l, parcel);
}
