/* Cleans up the replicator's streams when an export, a realm or a bridge ends (replicator.h). */
#include "addons/bus/replicator/replicator_internal.h"
#include "core/control/catalog/patterns.h"
#include "core/control/services/bus.h"

#include <string.h>

/* Copies are deleted. An outbound queue is only closed: its messages were acknowledged to their publishers, so they
 * stay until a user removes them or the queue is exported again. */
bool replicator_end_lane(struct replicator *r, struct lane *l)
{
    struct stream_info info;
    int status = replicator_get_info(r, l->stream, &info);

    if (status || !info.ours || info.kind != l->kind || info.parked)
        return status != LOOKUP_UNKNOWN;
    if (l->kind == REPLICATION_LANE_QUEUE && info.closed)
        return true;
    if (l->kind == REPLICATION_LANE_QUEUE
            ? !replicator_set_closed(r, l, l->stream, /* closed= */ true)
            : !replicator_delete_stream(r, l, l->stream))
        return false;
    replicator_log(r, "%s is no longer replicated over the bridge: %s", l->stream,
                   l->kind == REPLICATION_LANE_QUEUE
                       ? "it is closed, and keeps its pending messages"
                       : "the copy is removed");
    l->copying.loaded = false;
    return true;
}

static bool is_bridge_in_plan(const struct replication_plan *plan, struct bytes bridge,
                              const struct ulid *cluster)
{
    uint32_t i = 0;

    while (i < plan->bridges_n && !bytes_equal(plan->bridges[i].name, bridge))
        i++;
    return i < plan->bridges_n && ulid_equal(&plan->bridges[i].cluster, cluster);
}

static bool is_realm_queue(const struct replication_plan *plan, struct bytes queue)
{
    uint32_t i = 0;

    while (i < plan->lanes_n &&
           !(plan->lanes[i].realm.len && bytes_equal(plan->lanes[i].name, queue)))
        i++;
    return i < plan->lanes_n;
}

/* A queue that no longer belongs to a realm becomes an ordinary local queue. */
static bool clean_up_queue(struct replicator *r, const char *name, const struct stream_info *info)
{
    struct lane l = {0};

    lane_set_name(l.stream, bytes_str(name));
    return (!info->closed || replicator_set_closed(r, &l, name, /* closed= */ false)) &&
           replicator_set_in_realm(r, name, /* on= */ false);
}

/* If the whole realm was removed, the copy is promoted, as copies of services and keys are. If only this queue left
 * the realm, the copy is deleted. */
static bool clean_up_standby(struct replicator *r, const struct replication_plan *plan,
                             struct bytes bridge, struct bytes name, const struct stream_info *info)
{
    struct lane l = {.kind = REPLICATION_LANE_HANDOVER, .due_us = KITH_NEVER};

    lane_set_name(l.bridge, bridge);
    lane_set_name(l.name, name);
    lane_set_name(l.stream, bytes_str(replicator_standby_name(r, &l)));
    if (patterns_match(plan->realms, plan->realms_n, bytes_str(info->realm)))
        return replicator_delete_stream(r, &l, l.stream);
    return replicator_promote(r, &l);
}

/* The part of a text before a separator, or all of it. */
static struct bytes text_before(struct bytes text, char separator)
{
    const uint8_t *end = memchr(text.data, separator, text.len);

    return end ? bytes_of(text.data, (size_t)(end - text.data)) : text;
}

/* `stream` is NAME@BRIDGE, optionally followed by BUS_STANDBY. */
static bool clean_up_owned(struct replicator *r, const struct replication_plan *plan,
                           const char *stream, const struct stream_info *info)
{
    struct bytes name = text_before(bytes_str(stream), '@');
    struct bytes bridge = text_before(bytes_str(stream + name.len + 1), '_');

    if (name.len > BRIDGE_BATCH_NAME_MAX || bridge.len > LOCAL_BRIDGE_BATCH_BRIDGE_MAX)
        return true;
    if (info->kind == REPLICATION_LANE_STANDBY)
        return is_realm_queue(plan, name) || clean_up_standby(r, plan, bridge, name, info);
    struct lane *l =
        replicator_find_lane(r, info->kind, /* home= */ false, bridge, name, /* make= */ true);

    l->cluster = info->cluster;
    return is_bridge_in_plan(plan, bridge, &info->cluster) || replicator_end_lane(r, l);
}

static bool clean_up_stream(struct replicator *r, const struct replication_plan *plan,
                            const char *name)
{
    bool is_remote = memchr(name, '@', bytes_str(name).len) != NULL;
    struct stream_info info;

    if (!is_remote &&
        (!bus_stream_is_exportable(bytes_str(name)) || is_realm_queue(plan, bytes_str(name))))
        return true;
    int status = replicator_get_info(r, name, &info);

    if (status)
        return status == LOOKUP_ABSENT;
    return is_remote ? !info.ours || clean_up_owned(r, plan, name, &info)
                     : !info.queue || clean_up_queue(r, name, &info);
}

bool replicator_clean_up(struct replicator *r)
{
    uint64_t timeouts = replicator_timeouts(r);
    bool all = true;

    for (size_t i = 0; i < r->streams.n; i++) {
        kith_time *due_us = &r->cleanup.due_us[i];

        if (replicator_now(r) >= *due_us && replicator_timeouts(r) == timeouts) {
            if (clean_up_stream(r, &r->plan, arena_str(&r->mem, r->streams.names[i])))
                *due_us = KITH_NEVER;
            else
                *due_us = replicator_timeouts(r) == timeouts ? 0 : replicator_now(r) + KITH_MIN;
            arena_reset(&r->mem);
        }
        all = all && *due_us == KITH_NEVER;
    }
    return all;
}
