#include "formats/spec/keys/copy_keys.h"

#include "lib/base/copy_limits.h"

#define DEFAULT_EVERY_MS  10000u
#define DEFAULT_SNAPSHOTS 5u
#define SNAPSHOTS_MAX     16u
/* A pass is one update of the standby copies, once per `every`. `max_loss` defaults to LOSS_PASSES times `every`,
 * but at least to `every` plus a margin for slow passes. */
#define LOSS_PASSES    6u
#define LOSS_MARGIN_MS 50000u

#define FIELD(name) .offset = offsetof(struct copies_spec, name)

static void read_failover(struct schema_context *c, const struct schema_key *key,
                          const struct yaml_node *node, void *field)
{
    static const struct schema_choice modes[] = {
        {"automatic", false, false}, {"manual", true, false}, {NULL, 0, false}};
    struct schema_key choice = {key->name, key->example, SCHEMA_CHOICE, .choices = modes};
    uint32_t manual = false;

    schema_read_value(c, &choice, node, &manual);
    *(bool *)field = manual;
}

/* If `state` is the only key, service_keys.c reads it instead. */
static void refuse_state(struct schema_context *c, const struct schema_key *key,
                         const struct yaml_node *node, void *field)
{
    (void)field;
    schema_refuse(c, key, node->key_at, "cannot be combined with other keys");
}

static const struct schema_choice engines[] = {{"postgres", SYNC_ENGINE_POSTGRES, false},
                                               {NULL, 0, false}};

static const struct schema_key keys[] = {
    {"copies", "copies: 1", SCHEMA_U32, FIELD(count), .min = 1, .max = COPIES_MAX},
    {"every", "every: 10s", SCHEMA_DURATION_MS, FIELD(interval_ms), .min = COPIES_EVERY_MIN_MS,
     .max = COPIES_EVERY_MAX_MS},
    {"max_loss", "max_loss: 1m", SCHEMA_DURATION_MS, FIELD(max_loss_ms), .min = 1,
     .max = (uint64_t)31 * COPIES_EVERY_MAX_MS},
    {"failover", "failover: automatic, or manual", SCHEMA_CUSTOM, FIELD(manual),
     .read = read_failover},
    {"lease", "lease: 5s", SCHEMA_DURATION_MS, FIELD(lease_ms), .min = COPIES_LEASE_MIN_MS,
     .max = COPIES_LEASE_MAX_MS},
    {"failover_wait", "failover_wait: 30s", SCHEMA_DURATION_MS, FIELD(failover_wait_ms),
     .min = COPIES_WAIT_MIN_MS, .max = COPIES_WAIT_MAX_MS},
    {"snapshots", "snapshots: 5", SCHEMA_U32, FIELD(snapshots), .max = SNAPSHOTS_MAX},
    {"together", "together: true", SCHEMA_BOOL, FIELD(together)},
    {"sync", "sync: postgres", SCHEMA_CHOICE, FIELD(sync), .choices = engines},
    {"state", "state: 1h, without other keys", SCHEMA_CUSTOM, .read = refuse_state},
};
const struct schema data_schema = {"data", "data.", keys, SCHEMA_COUNT(keys)};

static void read_without_copies(struct schema_context *c, const struct yaml_node *map,
                                struct copies_spec *copies)
{
    static const char *const copy_only_keys[] = {"every", "max_loss", "failover", "lease",
                                                 "failover_wait"};

    for (size_t i = 0; i < sizeof(copy_only_keys) / sizeof(*copy_only_keys); i++) {
        if (yaml_get(map, copy_only_keys[i])) {
            spec_error(c->errors, yaml_locate(map, copy_only_keys[i]),
                       "data.%s: needs `copies`, such as copies: 1", copy_only_keys[i]);
            return;
        }
    }
    if (!copies->snapshots)
        spec_error(c->errors, map->at, "data.snapshots: must be at least 1 without `copies`");
    copies->interval_ms = 0;
}

void copy_keys_read(struct schema_context *c, const struct yaml_node *map,
                    struct service_spec *spec)
{
    struct copies_spec *copies = arena_alloc(c->mem, sizeof(*copies));

    *copies = (struct copies_spec){.interval_ms = DEFAULT_EVERY_MS, .snapshots = DEFAULT_SNAPSHOTS};
    spec->copies = copies;
    schema_read(c, &data_schema, map, copies);

    if (!yaml_get(map, "copies")) {
        read_without_copies(c, map, copies);
        return;
    }
    uint32_t passes_ms = LOSS_PASSES * copies->interval_ms;
    uint32_t margin_ms = copies->interval_ms + LOSS_MARGIN_MS;

    if (!copies->max_loss_ms)
        copies->max_loss_ms = passes_ms > margin_ms ? passes_ms : margin_ms;
    else if (copies->max_loss_ms < copies->interval_ms + COPIES_FAILOVER_MS)
        spec_error(c->errors, yaml_locate(map, "max_loss"),
                   "data.max_loss: must be at least `every` plus %u s, because a copy ages "
                   "while the failover waits for the lease of the dead host",
                   COPIES_FAILOVER_MS / 1000);
}
