/* The queue of a realm in the cluster that has taken over (replicator.h). */
#include "addons/bus/replicator/replicator_internal.h"
#include "core/state/hash.h"

/* Only the previously active cluster knows exactly which messages are pending. While the bridge is up, wait this
 * long for it before using the copy. */
#define HANDOVER_TIMEOUT_US (15 * KITH_SEC)
#define POLL_US             (500 * KITH_MS)

const char *replicator_standby_name(struct replicator *r, const struct lane *l)
{
    return arena_printf(&r->mem, "%s@%s" BUS_STANDBY, l->name, l->bridge);
}

/* ---- metadata ---- */

static const char *metadata_key(struct replicator *r, const char *what, const char *queue)
{
    return arena_printf(&r->mem, "%s.%016llx", what, (unsigned long long)hash64(bytes_str(queue)));
}

static bool set_metadata(struct replicator *r, const char *key, struct bytes value)
{
    struct bytes current;

    return replicator_metadata_read(r, key, &current) &&
           (bytes_equal(current, value) || replicator_metadata_write(r, key, value));
}

bool replicator_save_config(struct replicator *r, const struct lane *l,
                            const struct replication_config *config)
{
    struct buf out = {0};

    replication_config_encode(&out, config);
    bool done = set_metadata(r, metadata_key(r, "shape", l->name), buf_bytes(&out));

    buf_deinit(&out);
    return done;
}

bool replicator_set_in_realm(struct replicator *r, const char *queue, bool on)
{
    return set_metadata(r, metadata_key(r, "realm", queue), bytes_str(on ? "yes" : ""));
}

bool replicator_is_in_realm(struct replicator *r, struct lane *l)
{
    struct bytes mark;

    if (l->in_realm || !replicator_metadata_read(r, metadata_key(r, "realm", l->name), &mark))
        return l->in_realm;
    l->in_realm = mark.len > 0;
    replicator_set_error(
        r, l,
        l->in_realm ? NULL
                    : "this cluster has its own queue of this name, which a takeover would fill");
    return l->in_realm;
}

/* ---- taking over ---- */

/* Creates the queue with the configuration that it had in the active cluster. */
static bool make_queue(struct replicator *r, struct lane *l)
{
    struct replication_config config;
    struct wire_error err;
    struct bytes value;

    return replicator_metadata_read(r, metadata_key(r, "shape", l->name), &value) &&
           !replication_config_decode(&config, value, &r->mem, &err) &&
           replicator_make_queue(r, l, &config);
}

bool replicator_promote(struct replicator *r, struct lane *l)
{
    struct replication_message messages[REPLICATOR_BATCH_MAX];
    uint64_t seqs[REPLICATOR_BATCH_MAX];
    const char *copy = replicator_standby_name(r, l);
    struct stream_info info;
    int status = replicator_get_info(r, copy, &info);

    if (status || info.parked || !make_queue(r, l))
        return status == LOOKUP_ABSENT;
    if (!info.messages)
        return replicator_delete_stream(r, l, copy);
    uint32_t found = replicator_read(r, copy, /* seq= */ 0, REPLICATOR_BATCH_MAX, messages), n = 0,
             done = 0;

    for (uint32_t i = 0; i < found; i++) {
        seqs[n] = messages[i].seq;
        messages[n] = messages[i];
        if (replicator_unwrap(&messages[n], copy))
            n++;
        else
            (void)replicator_remove_messages(r, copy, &seqs[n], 1);
    }
    const char *why = replicator_deliver(r, l, bytes_str(info.origin), messages, n);

    while (done < n && messages[done].seq <= l->delivering.seq)
        done++;
    replicator_set_error(r, l, why);
    if (replicator_remove_messages(r, copy, seqs, done) && done && !why)
        l->due_us = 0;
    return false;
}

void replicator_take_over(struct replicator *r, struct lane *l)
{
    struct stream_info info, copy;
    int copy_status = replicator_get_info(r, replicator_standby_name(r, l), &copy);

    l->due_us = replicator_now(r) + (copy_status ? RETRY_US : POLL_US);
    if (copy_status == LOOKUP_UNKNOWN || (copy_status == 0 && !make_queue(r, l)) ||
        replicator_get_info(r, l->name, &info) || !info.queue ||
        (info.closed && !replicator_set_closed(r, l, l->name, /* closed= */ false)))
        return;
    l->in_realm = l->in_realm || replicator_set_in_realm(r, l->name, /* on= */ true);
    if (copy_status == 0 &&
        (!l->bridge_up || replicator_now(r) >= l->received_us + HANDOVER_TIMEOUT_US))
        (void)replicator_promote(r, l);
}

void replicator_on_handover(struct replicator *r, struct lane *l, const struct bridge_batch *batch)
{
    const char *copy = replicator_standby_name(r, l);
    struct stream_info info;

    if (batch->config && !replicator_make_queue(r, l, batch->config))
        return;
    int status = batch->drained ? replicator_get_info(r, copy, &info) : LOOKUP_ABSENT;

    if (status == LOOKUP_ABSENT || (status == 0 && replicator_delete_stream(r, l, copy)))
        replicator_on_queue_batch(r, l, batch);
}
