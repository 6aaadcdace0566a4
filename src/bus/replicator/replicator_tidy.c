/* What becomes of the streams of the service BUS_BRIDGE when an export, a realm or a bridge ends (bus_shovel.h). */
#include "bus/replicator/bus_shovel.h"
#include "cmd/kith/ask.h"
#include "control/catalog/bus.h"
#include "control/catalog/patterns.h"

#include <stdio.h>
#include <string.h>

/* Copies go. Messages that wait were acknowledged: they stay for a person, or until the queue is exported again. */
bool shovel_end(struct shovel *s, struct lane *l)
{
    struct stream_info is;
    int r = shovel_info(s, l->stream, &is);

    if (r || !is.ours || is.kind != l->kind || is.parked)
        return r != BUS_WRONG;
    if (l->kind == PARCEL_LANE_QUEUE && is.closed)
        return true;
    if (l->kind == PARCEL_LANE_QUEUE ? !shovel_close(s, l, l->stream, /* closed= */ true)
                                     : !shovel_do(s, l, "STREAM.DELETE", l->stream, NULL))
        return false;
    kith_tell("%s is no longer replicated over the bridge: %s", l->stream,
              l->kind == PARCEL_LANE_QUEUE ? "it is closed, and keeps its pending messages"
                                           : "the copy is removed");
    l->copying.read = false;
    return true;
}

static bool is_joined(const struct parcel_plan *plan, struct bytes bridge,
                      const struct ulid *cluster)
{
    uint32_t i = 0;

    while (i < plan->bridges_n && !bytes_equal(plan->bridges[i].name, bridge))
        i++;
    return i < plan->bridges_n && ulid_equal(&plan->bridges[i].cluster, cluster);
}

static bool is_of_realm(const struct parcel_plan *plan, struct bytes queue)
{
    uint32_t i = 0;

    while (i < plan->lanes_n &&
           !(plan->lanes[i].realm.len && bytes_equal(plan->lanes[i].name, queue)))
        i++;
    return i < plan->lanes_n;
}

/* A queue that belongs to no realm any more is this cluster's own again. */
static bool tidy_queue(struct shovel *s, const char *name, const struct stream_info *is)
{
    struct lane l = {0};

    snprintf(l.stream, sizeof(l.stream), "%s", name);
    return (!is->closed || shovel_close(s, &l, name, /* closed= */ false)) &&
           shovel_mark(s, name, /* on= */ false);
}

/* When its realm is ended a copy stays, as those of services and keys do; when it was only taken out of it, it goes. */
static bool tidy_standby(struct shovel *s, const struct parcel_plan *plan, struct bytes bridge,
                         struct bytes name, const struct stream_info *is)
{
    struct lane l = {.kind = PARCEL_LANE_HANDOVER, .due_us = KITH_NEVER};

    snprintf(l.bridge, sizeof(l.bridge), BYTES_FMT, BYTES_ARG(bridge));
    snprintf(l.name, sizeof(l.name), BYTES_FMT, BYTES_ARG(name));
    snprintf(l.stream, sizeof(l.stream), "%s", shovel_standby_name(s, &l));
    if (patterns_match(plan->realms, plan->realms_n, bytes_str(is->realm)))
        return shovel_do(s, &l, "STREAM.DELETE", l.stream, NULL);
    return shovel_promote(s, &l);
}

/* NAME@BRIDGE, or with BUS_STANDBY behind it. */
static bool tidy_ours(struct shovel *s, const struct parcel_plan *plan, const char *stream,
                      const struct stream_info *is)
{
    struct bytes name = bytes_of(stream, strcspn(stream, "@"));
    const char *rest = stream + name.len + 1;
    struct bytes bridge = bytes_of(rest, strcspn(rest, "_"));

    if (name.len > BRIDGE_PARCEL_NAME_MAX || bridge.len > CARRY_PARCEL_BRIDGE_MAX)
        return true;
    if (is->kind == PARCEL_LANE_STANDBY)
        return is_of_realm(plan, name) || tidy_standby(s, plan, bridge, name, is);
    struct lane *l = shovel_lane(s, is->kind, /* home= */ false, bridge, name, /* make= */ true);

    l->cluster = is->cluster;
    return is_joined(plan, bridge, &is->cluster) || shovel_end(s, l);
}

static bool tidy_one(struct shovel *s, const struct parcel_plan *plan, const char *name)
{
    bool abroad = strchr(name, '@') != NULL;
    struct stream_info is;

    if (!abroad && (!bus_stream_may_cross(bytes_str(name)) || is_of_realm(plan, bytes_str(name))))
        return true;
    int r = shovel_info(s, name, &is);

    if (r)
        return r == BUS_NONE;
    return abroad ? !is.ours || tidy_ours(s, plan, name, &is)
                  : !is.queue || tidy_queue(s, name, &is);
}

/* `looked` says of each name when it is to be looked at again. */
bool shovel_tidy(struct shovel *s, const struct parcel_plan *plan, const json_t *names,
                 json_t *looked)
{
    uint64_t silences = s->silences;
    const json_t *one;
    bool all = true;
    size_t i;

    json_array_foreach(names, i, one)
    {
        const char *name = json_string_value(one);
        kith_time at_us = name ? json_integer_value(json_object_get(looked, name)) : KITH_NEVER;

        if (name && ask_now() >= at_us && s->silences == silences) {
            at_us = tidy_one(s, plan, name)   ? KITH_NEVER
                    : s->silences == silences ? 0
                                              : ask_now() + KITH_MIN;
            json_object_set_new(looked, name, json_integer(at_us));
            arena_reset(&s->mem);
        }
        all = all && at_us == KITH_NEVER;
    }
    return all;
}
