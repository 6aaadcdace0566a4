/* The queue of a realm in the cluster that has taken over (replicator.h). */
#include "addons/bus/replicator/replicator_internal.h"
#include "core/state/hash.h"

/* Only the previously active cluster knows exactly which messages are pending. While the bridge is up, wait this
 * long for it before using the copy. */
#define PATIENT_US (15 * KITH_SEC)
#define LOOK_US    (500 * KITH_MS)

const char *replicator_standby_name(struct replicator *r, const struct lane *l)
{
    return arena_printf(&r->mem, "%s@%s" BUS_STANDBY, l->name, l->bridge);
}

/* ---- notes ---- */

static const char *key_of(struct replicator *r, const char *what, const char *queue)
{
    return arena_printf(&r->mem, "%s.%016llx", what, (unsigned long long)hash64(bytes_str(queue)));
}

static bool set_note(struct replicator *r, const char *key, struct bytes value)
{
    struct bytes is;

    return replicator_note_read(r, key, &is) &&
           (bytes_equal(is, value) || replicator_note_write(r, key, value));
}

bool replicator_keep_shape(struct replicator *r, const struct lane *l,
                           const struct parcel_shape *shape)
{
    struct buf out = {0};

    parcel_shape_encode(&out, shape);
    bool done = set_note(r, key_of(r, "shape", l->name), buf_bytes(&out));

    buf_deinit(&out);
    return done;
}

bool replicator_mark(struct replicator *r, const char *queue, bool on)
{
    return set_note(r, key_of(r, "realm", queue), bytes_str(on ? "yes" : ""));
}

bool replicator_is_marked(struct replicator *r, struct lane *l)
{
    struct bytes mark;

    if (l->marked || !replicator_note_read(r, key_of(r, "realm", l->name), &mark))
        return l->marked;
    l->marked = mark.len > 0;
    replicator_trouble(
        r, l,
        l->marked ? NULL
                  : "this cluster has its own queue of this name, which a takeover would fill");
    return l->marked;
}

/* ---- taking over ---- */

/* Creates the queue with the configuration that it had in the active cluster. */
static bool make_queue(struct replicator *r, struct lane *l)
{
    struct parcel_shape shape;
    struct wire_error err;
    struct bytes value;

    return replicator_note_read(r, key_of(r, "shape", l->name), &value) &&
           !parcel_shape_decode(&shape, value, &r->mem, &err) &&
           replicator_make_queue(r, l, &shape);
}

bool replicator_promote(struct replicator *r, struct lane *l)
{
    struct parcel_letter letters[REPLICATOR_BATCH_MAX];
    uint64_t seqs[REPLICATOR_BATCH_MAX];
    const char *copy = replicator_standby_name(r, l);
    struct stream_info is;
    int status = replicator_info(r, copy, &is);

    if (status || is.parked || !make_queue(r, l))
        return status == LOOKUP_ABSENT;
    if (!is.messages)
        return replicator_delete(r, l, copy);
    uint32_t found = replicator_read(r, copy, /* seq= */ 0, REPLICATOR_BATCH_MAX, letters), n = 0,
             done = 0;

    for (uint32_t i = 0; i < found; i++) {
        seqs[n] = letters[i].seq;
        letters[n] = letters[i];
        if (replicator_original(&letters[n], copy))
            n++;
        else
            (void)replicator_remove(r, copy, &seqs[n], 1);
    }
    const char *why = replicator_deliver(r, l, bytes_str(is.origin), letters, n);

    while (done < n && letters[done].seq <= l->delivering.seq)
        done++;
    replicator_trouble(r, l, why);
    if (replicator_remove(r, copy, seqs, done) && done && !why)
        l->due_us = 0;
    return false;
}

void replicator_take_over(struct replicator *r, struct lane *l)
{
    struct stream_info is, copy;
    int copied = replicator_info(r, replicator_standby_name(r, l), &copy);

    l->due_us = replicator_now(r) + (copied ? RETRY_US : LOOK_US);
    if (copied == LOOKUP_UNKNOWN || (copied == 0 && !make_queue(r, l)) ||
        replicator_info(r, l->name, &is) || !is.queue ||
        (is.closed && !replicator_close(r, l, l->name, /* closed= */ false)))
        return;
    l->marked = l->marked || replicator_mark(r, l->name, /* on= */ true);
    if (copied == 0 && (!l->up || replicator_now(r) >= l->heard_us + PATIENT_US))
        (void)replicator_promote(r, l);
}

void replicator_take_handover(struct replicator *r, struct lane *l,
                              const struct bridge_parcel *parcel)
{
    const char *copy = replicator_standby_name(r, l);
    struct stream_info is;

    if (parcel->shape && !replicator_make_queue(r, l, parcel->shape))
        return;
    int status = parcel->drained ? replicator_info(r, copy, &is) : LOOKUP_ABSENT;

    if (status == LOOKUP_ABSENT || (status == 0 && replicator_delete(r, l, copy)))
        replicator_take_letters(r, l, parcel);
}
