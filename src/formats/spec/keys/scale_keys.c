#include "formats/spec/keys/scale_keys.h"

#include "core/wire/config_rules.h"
#include "formats/spec/service_file.h"

#include <inttypes.h>

#define MIB         (UINT64_C(1) << 20)
#define FIELD(name) .offset = offsetof(struct scale_spec, name)

static const struct schema_choice choices[] = {{"cpu", SCALE_BY_CPU, false},
                                               {"requests", SCALE_BY_REQUESTS, false},
                                               {"latency", SCALE_BY_LATENCY, false},
                                               {"queue", SCALE_BY_QUEUE, false},
                                               {NULL, 0, false}};

static const struct schema_key cpu_keys[] = {
    {"min", "min: 0.1", SCHEMA_MILLIS, FIELD(cpu_min), .min = 10},
    {"max", "max: 2", SCHEMA_MILLIS, .required = true, FIELD(cpu_max), .min = 10},
};
static const struct schema cpu_schema = {"scale.cpu", "scale.cpu.", cpu_keys,
                                         SCHEMA_COUNT(cpu_keys)};

static const struct schema_key memory_keys[] = {
    {"min", "min: 64MiB", SCHEMA_SIZE, FIELD(memory_min), .min = 1 << 20},
    {"max", "max: 1GiB", SCHEMA_SIZE, .required = true, FIELD(memory_max), .min = 1 << 20},
};
static const struct schema memory_schema = {"scale.memory", "scale.memory.", memory_keys,
                                            SCHEMA_COUNT(memory_keys)};

static const struct schema_key keys[] = {
    {"min", "min: 1", SCHEMA_U32, FIELD(min), .max = SERVICE_FILE_MAX_COUNT},
    {"max", "max: 10", SCHEMA_U32, .required = true, FIELD(max), .min = 1,
     .max = SERVICE_FILE_MAX_COUNT},
    {"by", "by: cpu, requests, latency or queue", SCHEMA_CHOICE, FIELD(metric), .choices = choices},
    {"strict", "strict: true", SCHEMA_BOOL, FIELD(strict)},
    {"at_once", "at_once: 20", SCHEMA_U32, FIELD(concurrency), .min = 1, .max = 100000},
    {"cpu", "cpu: {min: 0.1, max: 2}", SCHEMA_MAP, .sub = &cpu_schema},
    {"memory", "memory: {min: 64MiB, max: 1GiB}", SCHEMA_MAP, .sub = &memory_schema},
};
const struct schema scale_schema = {"scale", "scale.", keys, SCHEMA_COUNT(keys)};

void scale_read(struct schema_context *c, const struct schema_key *key,
                const struct yaml_node *node, void *field)
{
    struct scale_spec scale = {.min = 1};

    if (!schema_expect(c, key, node, YAML_MAP))
        return;
    schema_read(c, &scale_schema, node, &scale);
    if (scale.max && scale.min > scale.max)
        spec_error(c->errors, node->at, "scale: min %u is greater than max %u", scale.min,
                   scale.max);
    if (scale.concurrency && scale.metric == SCALE_BY_CPU)
        spec_error(c->errors, node->at,
                   "scale.at_once: applies only to by: requests or latency: remove it");
    if (scale.concurrency && scale.metric == SCALE_BY_QUEUE)
        spec_error(c->errors, node->at,
                   "scale.at_once: does not apply to by: queue: set the queue's concurrency");
    if (scale.cpu_max && scale.cpu_min > scale.cpu_max)
        spec_error(c->errors, node->at, "scale.cpu: min is greater than max");
    if (scale.memory_max && scale.memory_min > scale.memory_max)
        spec_error(c->errors, node->at, "scale.memory: min is greater than max");
    if (scale.cpu_max && scale.metric == SCALE_BY_CPU && scale.min < scale.max)
        spec_error(c->errors, node->at,
                   "scale.cpu: the instance count already scales by CPU: write by: requests, or "
                   "set min equal to max");
    ((struct service_spec *)field)->scale = scale;
}

void scale_check(struct schema_context *c, struct service_spec *spec,
                 const struct yaml_node *document)
{
    const struct yaml_node *count = yaml_get(document, "count"),
                           *scale = yaml_get(document, "scale");

    if (!scale || !spec->scale.max)
        return;
    if (spec->job.kind != JOB_KIND_NONE) {
        spec_error(c->errors, scale->at, "scale: a job cannot be autoscaled: remove it");
        return;
    }
    if (count)
        spec_error(c->errors, count->at,
                   "count: cannot be used with scale, which sets the count: remove one");
    spec->count = spec->scale.min ? spec->scale.min : 1;
    if (spec->scale.metric == SCALE_BY_LATENCY && !spec->sla.latency_p95_ms)
        spec_error(c->errors, scale->at,
                   "scale.by: latency requires an SLO: write sla: {latency_p95: 200ms}");
    if (!spec->scale.min && !config_rules_can_wake(spec))
        spec_error(
            c->errors, scale->at,
            "scale.min: 0 requires by: queue, or by: requests and `mesh:` or a port that all hosts publish, "
            "so that a request can start the service");
}

static void write_size(struct buf *out, uint64_t value, bool bytes)
{
    if (!bytes)
        buf_printf(out, "%" PRIu64 "m", value);
    else if (value % MIB == 0)
        buf_printf(out, "%" PRIu64 "MiB", value / MIB);
    else
        buf_printf(out, "%" PRIu64 "B", value);
}

static void write_sizes(struct buf *out, const char *what, uint64_t min, uint64_t max, bool bytes)
{
    if (!max)
        return;
    buf_printf(out, ", %s: {", what);
    if (min) {
        buf_str(out, "min: ");
        write_size(out, min, bytes);
        buf_str(out, ", ");
    }
    buf_str(out, "max: ");
    write_size(out, max, bytes);
    buf_byte(out, '}');
}

void scale_write(struct buf *out, const struct scale_spec *s)
{
    buf_printf(out, "scale: {min: %u, max: %u, by: %s", s->min, s->max, scale_by_name(s->metric));
    if (s->concurrency)
        buf_printf(out, ", at_once: %u", s->concurrency);
    write_sizes(out, "cpu", s->cpu_min, s->cpu_max, /* bytes= */ false);
    write_sizes(out, "memory", s->memory_min, s->memory_max, /* bytes= */ true);
    buf_str(out, s->strict ? ", strict: true}\n" : "}\n");
}
