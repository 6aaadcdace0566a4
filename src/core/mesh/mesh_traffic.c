#include "core/mesh/mesh_traffic.h"

static const uint32_t bounds_us[LATENCY_BUCKETS - 1] = {LATENCY_BOUNDS_US};

void mesh_traffic_record(struct mesh_service_stats *stats, const struct request *r, uint32_t lines)
{
    struct mesh_counters *c = r->origin == REQUEST_INGRESS ? &stats->ingress : &stats->internal;
    uint32_t class = r->status / 100, bucket = 0;

    if (r->origin == REQUEST_NO_ORIGIN)
        return;
    stats->missing += lines;
    stats->missing -= stats->missing > 0;
    c->responses[class < MESH_TRAFFIC_RESPONSES_MAX_ITEMS ? class : 0]++;
    c->errors += r->outcome == REQUEST_FAILED || r->outcome == REQUEST_REFUSED;
    c->retries += r->retries;
    if (!r->timed)
        return;
    while (bucket < LATENCY_BUCKETS - 1 && r->latency_us > bounds_us[bucket])
        bucket++;
    c->buckets[bucket]++;
    c->sum_us += r->latency_us;
}

void mesh_traffic_end_window(struct mesh_service_stats *stats)
{
    stats->unlogged += stats->missing;
    stats->missing = 0;
}

static uint32_t list_origin(struct mesh_traffic *ret, const struct mesh_service *s, bool ingress)
{
    const struct mesh_counters *c = ingress ? &s->stats.ingress : &s->stats.internal;
    uint64_t unlogged = ingress ? 0 : s->stats.unlogged, any = unlogged;

    for (uint32_t i = 0; i < MESH_TRAFFIC_RESPONSES_MAX_ITEMS; i++)
        any |= c->responses[i];
    *ret = (struct mesh_traffic){.service = s->name,
                                 .ingress = ingress,
                                 .responses = c->responses,
                                 .responses_n = MESH_TRAFFIC_RESPONSES_MAX_ITEMS,
                                 .errors = c->errors,
                                 .retries = c->retries,
                                 .buckets = c->buckets,
                                 .buckets_n = LATENCY_BUCKETS,
                                 .sum_us = c->sum_us,
                                 .unlogged = unlogged};
    return any != 0;
}

uint32_t mesh_traffic_list(struct mesh_traffic ret[2], const struct mesh_service *s)
{
    uint32_t n = list_origin(ret, s, /* ingress= */ false);

    return n + list_origin(ret + n, s, /* ingress= */ true);
}
