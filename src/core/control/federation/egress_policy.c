#include "core/control/federation/egress_policy.h"

#include "core/control/catalog/patterns.h"
#include "core/control/catalog/realm_rows.h"
#include "core/control/services/bus.h"

#include <string.h>

struct export_permit {
    struct bytes service;
};

/* EU/DE is in EU; EUROPE is not. */
static bool is_in_region(struct bytes location, struct bytes region)
{
    return region.len && bytes_starts(location, region) &&
           (location.len == region.len || location.data[region.len] == '/');
}

static bool allows_location(const struct residency_rule *rule, struct bytes location)
{
    uint32_t i = 0;

    while (i < rule->locations_n && !is_in_region(location, rule->locations[i]))
        i++;
    return i < rule->locations_n;
}

bool egress_spec_exports_to(const struct service_spec *spec, struct bytes bridge)
{
    return patterns_match(spec->remote.export_to, spec->remote.export_to_n, bridge);
}

/* A drill's services have other names, which would bypass residency rules. */
static bool is_drill(const struct service_spec *spec)
{
    uint32_t i = 0;

    while (i < spec->env_n && !bytes_equal_str(spec->env[i].key, "KITH_DRILL"))
        i++;
    return i < spec->env_n;
}

static bool is_exported(struct bytes service, const struct service_spec *spec,
                        const struct bridge *to)
{
    return patterns_match(to->row.exports, to->row.exports_n, service) ||
           (spec && egress_spec_exports_to(spec, to->name));
}

const struct export_permit *egress_permit_service(struct bytes service,
                                                  const struct service_spec *spec,
                                                  const struct bridge *to,
                                                  const struct residency_row *rules,
                                                  struct bytes *ret_rule, struct arena *mem)
{
    *ret_rule = (struct bytes){0};
    if (service.len > BRIDGE_ITEM_NAME_MAX || memchr(service.data, '@', service.len) ||
        (spec && is_drill(spec)) || !is_exported(service, spec, to))
        return NULL;
    *ret_rule = egress_find_service_rule(service, spec, to, rules);
    if (ret_rule->len)
        return NULL;
    struct export_permit *permit = arena_alloc(mem, sizeof(*permit));

    permit->service = service;
    return permit;
}

/* The names by which a rule can select an item. An empty one does not apply, and so does not match `*`. */
struct item_names {
    struct bytes service, stack, volume, key;
};

static bool selects_item(const struct residency_rule *rule, struct item_names item)
{
    return (item.service.len && patterns_match(rule->services, rule->services_n, item.service)) ||
           (item.stack.len && patterns_match(rule->stacks, rule->stacks_n, item.stack)) ||
           (item.volume.len && patterns_match(rule->volumes, rule->volumes_n, item.volume)) ||
           (item.key.len && prefixes_match(rule->keys, rule->keys_n, item.key));
}

static struct bytes find_rule(struct item_names item, const struct bridge *to,
                              const struct residency_row *rules)
{
    for (uint32_t i = 0; i < rules->rules_n; i++) {
        const struct residency_rule *rule = &rules->rules[i];

        if (selects_item(rule, item) && !allows_location(rule, to->row.location))
            return rule->name;
    }
    return (struct bytes){0};
}

struct bytes egress_find_service_rule(struct bytes service, const struct service_spec *spec,
                                      const struct bridge *to, const struct residency_row *rules)
{
    struct item_names item = {.service = service};

    if (spec)
        item.stack = spec->stack.name;
    return find_rule(item, to, rules);
}

struct bytes egress_find_stack_rule(struct bytes stack, const struct bridge *to,
                                    const struct residency_row *rules)
{
    return find_rule((struct item_names){.stack = stack}, to, rules);
}

struct bytes egress_find_volume_rule(struct bytes volume, struct bytes stack, struct bytes service,
                                     const struct bridge *to, const struct residency_row *rules)
{
    return find_rule((struct item_names){.volume = volume, .stack = stack, .service = service}, to,
                     rules);
}

struct bytes egress_find_key_rule(struct bytes key, const struct bridge *to,
                                  const struct residency_row *rules)
{
    return find_rule((struct item_names){.key = key}, to, rules);
}

struct bytes egress_find_evaded_rule(struct bytes service, struct bytes new_name,
                                     const struct residency_row *rules)
{
    for (uint32_t i = 0; i < rules->rules_n; i++) {
        if (selects_item(&rules->rules[i], (struct item_names){.service = service}) &&
            !selects_item(&rules->rules[i], (struct item_names){.service = new_name}))
            return rules->rules[i].name;
    }
    return (struct bytes){0};
}

struct bytes export_permit_name(const struct export_permit *permit)
{
    return permit->service;
}

bool egress_allows_key(struct bytes key, const struct bridge *to, const struct residency_row *rules)
{
    return prefixes_match(to->row.keys, to->row.keys_n, key) &&
           !bytes_starts(key, bytes_str(REALM_DRILL_KEYS)) &&
           !egress_find_key_rule(key, to, rules).len;
}

/* Streams and queues share a namespace, so a rule applies whether it lists the name as a stream or as a queue. */
struct bytes egress_find_bus_rule(struct bytes name, const struct bridge *to,
                                  const struct residency_row *rules)
{
    for (uint32_t i = 0; i < rules->rules_n; i++) {
        const struct residency_rule *rule = &rules->rules[i];

        if ((patterns_match(rule->streams, rule->streams_n, name) ||
             patterns_match(rule->queues, rule->queues_n, name)) &&
            !allows_location(rule, to->row.location))
            return rule->name;
    }
    return (struct bytes){0};
}

bool egress_allows_stream(struct bytes name, bool queue, const struct bridge *to,
                          const struct residency_row *rules)
{
    return bus_stream_is_exportable(name) &&
           (queue ? patterns_match(to->row.queues, to->row.queues_n, name)
                  : patterns_match(to->row.streams, to->row.streams_n, name)) &&
           !egress_find_bus_rule(name, to, rules).len;
}

static void add_patterns(struct pattern **list, uint32_t *n, const struct bytes *texts,
                         uint32_t texts_n, struct arena *mem)
{
    struct pattern *all = arena_array(mem, *n + texts_n, sizeof(*all));

    if (*n)
        memcpy(all, *list, *n * sizeof(*all));
    for (uint32_t i = 0; i < texts_n; i++)
        *n += !pattern_parse(&all[*n], texts[i]);
    *list = all;
}

void egress_parse_topics(const struct bridge *to, const struct residency_row *rules,
                         struct egress_topics *ret, struct arena *mem)
{
    *ret = (struct egress_topics){0};
    if (!to->row.topics_n)
        return;
    add_patterns(&ret->exported, &ret->exported_n, to->row.topics, to->row.topics_n, mem);
    for (uint32_t i = 0; i < rules->rules_n; i++) {
        const struct residency_rule *rule = &rules->rules[i];

        if (rule->topics_n && !allows_location(rule, to->row.location))
            add_patterns(&ret->withheld, &ret->withheld_n, rule->topics, rule->topics_n, mem);
    }
}

static bool any_match(const struct pattern *list, uint32_t n, const struct topic *topic)
{
    uint32_t i = 0;

    while (i < n && !pattern_match(&list[i], topic))
        i++;
    return i < n;
}

bool egress_allows_topic(const struct egress_topics *topics, const struct topic *topic)
{
    return any_match(topics->exported, topics->exported_n, topic) &&
           !any_match(topics->withheld, topics->withheld_n, topic);
}

struct bytes egress_find_topic_rule(const struct topic *topic, const struct bridge *to,
                                    const struct residency_row *rules)
{
    struct pattern pattern;

    for (uint32_t i = 0; i < rules->rules_n; i++) {
        const struct residency_rule *rule = &rules->rules[i];

        for (uint32_t k = 0; k < rule->topics_n && !allows_location(rule, to->row.location); k++) {
            if (!pattern_parse(&pattern, rule->topics[k]) && pattern_match(&pattern, topic))
                return rule->name;
        }
    }
    return (struct bytes){0};
}
