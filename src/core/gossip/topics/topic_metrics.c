#include "core/gossip/topics/topic_metrics.h"

#include "lib/base/mem.h"
#include "lib/base/tree.h"

struct slot {
    struct topic_counters topic;
    TREE_ENTRY(slot) by_name;
};

static int compare_slots(const struct slot *a, const struct slot *b)
{
    return bytes_compare(a->topic.name, b->topic.name);
}

TREE_DEFINE(slot_tree, slot, by_name, compare_slots)

struct topic_metrics {
    struct slot_tree slots;
    uint32_t slots_n;
    struct topic_counters overflow;
};

struct topic_metrics *topic_metrics_new(void)
{
    return mem_alloc(sizeof(struct topic_metrics));
}

void topic_metrics_free(struct topic_metrics *m)
{
    struct slot *s, *next;
    TREE_FOREACH_SAFE(s, slot_tree, &m->slots, next)
    {
        TREE_REMOVE(slot_tree, &m->slots, s);
        mem_free((void *)(uintptr_t)s->topic.name.data);
        mem_free(s);
    }
    mem_free(m);
}

struct topic_counters *topic_metrics_get(struct topic_metrics *m, struct bytes topic)
{
    struct slot search = {.topic.name = topic};
    struct slot *s = TREE_FIND(slot_tree, &m->slots, &search);
    if (s)
        return &s->topic;
    if (m->slots_n == TOPIC_METRICS_MAX || topic.len == 0)
        return &m->overflow;
    s = mem_alloc(sizeof(*s));
    s->topic.name = bytes_of(mem_copy(topic.data, topic.len), topic.len);
    TREE_INSERT(slot_tree, &m->slots, s);
    m->slots_n++;
    return &s->topic;
}

void topic_metrics_add_latency(struct topic_counters *t, int64_t latency_us)
{
    uint64_t us = latency_us > 0 ? (uint64_t)latency_us : 0;
    histogram_add(&t->latency, latency_us);
    if (us > t->max_us)
        t->max_us = us;
}

/* Capped at the maximum, because a bucket's upper bound may exceed all samples. */
static uint64_t quantile_us(const struct topic_counters *t, uint32_t permille)
{
    uint64_t us = (uint64_t)histogram_quantile(&t->latency, permille);
    return us < t->max_us ? us : t->max_us;
}

static struct topic_info to_topic_info(const struct topic_counters *t)
{
    return (struct topic_info){
        .topic = t->name,
        .published = t->published,
        .dropped = t->dropped,
        .received = t->received,
        .delivered = t->delivered,
        .p50_us = quantile_us(t, 500),
        .p99_us = quantile_us(t, 990),
        .max_us = t->max_us,
    };
}

uint32_t topic_metrics_list(const struct topic_metrics *m, struct arena *mem,
                            const struct topic_info **ret)
{
    struct topic_info *infos = arena_array(mem, TOPIC_METRICS_MAX + 1, sizeof(*infos));
    struct slot_tree tree = m->slots;
    struct slot *s;
    uint32_t n = 0;
    TREE_FOREACH (s, slot_tree, &tree)
        infos[n++] = to_topic_info(&s->topic);
    if (m->overflow.published + m->overflow.dropped + m->overflow.received + m->overflow.delivered >
        0)
        infos[n++] = to_topic_info(&m->overflow);
    *ret = infos;
    return n;
}
