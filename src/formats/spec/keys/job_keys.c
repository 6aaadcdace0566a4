#include "formats/spec/keys/job_keys.h"

#include "formats/spec/units.h"
#include "lib/calendar/cron.h"

#define YEAR_MS (366 * INT64_C(86400000))

static void set_kind(struct schema_context *c, const struct schema_key *key,
                     const struct yaml_node *node, struct job_spec *job, enum job_kind kind)
{
    if (job->kind != JOB_KIND_NONE)
        spec_error(c->errors, node->key_at, "job.%s: a job takes only one of cron, every and when",
                   key->name);
    job->kind = kind;
}

static void read_cron(struct schema_context *c, const struct schema_key *key,
                      const struct yaml_node *node, void *field)
{
    struct job_spec *job = field;
    struct cron cron;

    if (!schema_expect(c, key, node, YAML_TEXT))
        return;
    const char *error = cron_parse(&cron, node->text);

    if (!error && node->text.len > JOB_SPEC_CRON_MAX)
        error = "is too long";
    if (error)
        schema_refuse(c, key, node->at, "%s", error);
    set_kind(c, key, node, job, JOB_KIND_CRON);
    job->cron = node->text;
}

static void read_every(struct schema_context *c, const struct schema_key *key,
                       const struct yaml_node *node, void *field)
{
    struct job_spec *job = field;
    int64_t us;

    if (!schema_expect(c, key, node, YAML_TEXT))
        return;
    set_kind(c, key, node, job, JOB_KIND_EVERY);
    if (units_parse_duration_us(node->text, &us) || us < KITH_SEC || us / KITH_MS > YEAR_MS)
        schema_refuse(c, key, node->at, "must be a duration from 1s to a year");
    else
        job->interval_ms = (uint64_t)(us / KITH_MS);
}

static void read_zone(struct schema_context *c, const struct schema_key *key,
                      const struct yaml_node *node, void *field)
{
    if (!schema_expect(c, key, node, YAML_TEXT))
        return;
    if (!tz_is_name(node->text) || node->text.len > JOB_SPEC_ZONE_MAX)
        schema_refuse(c, key, node->at, "is not a valid time zone name");
    else
        ((struct job_spec *)field)->zone = node->text;
}

/* Parses `once` or `manual`. Returns JOB_KIND_NONE for anything else. */
static enum job_kind parse_unscheduled_kind(const struct yaml_node *node)
{
    if (node->kind == YAML_TEXT && bytes_equal_str(node->text, "once"))
        return JOB_KIND_ONCE;
    return node->kind == YAML_TEXT && bytes_equal_str(node->text, "manual") ? JOB_KIND_MANUAL
                                                                            : JOB_KIND_NONE;
}

static void read_when(struct schema_context *c, const struct schema_key *key,
                      const struct yaml_node *node, void *field)
{
    enum job_kind kind = parse_unscheduled_kind(node);

    if (kind == JOB_KIND_NONE)
        schema_refuse(c, key, node->at, "must be once or manual");
    set_kind(c, key, node, field, kind == JOB_KIND_NONE ? JOB_KIND_MANUAL : kind);
}

static const struct schema_choice overlaps[] = {{"skip", OVERLAP_SKIP, false},
                                                {"queue", OVERLAP_QUEUE, false},
                                                {"allow", 0, true},
                                                {"replace", 0, true},
                                                {NULL, 0, false}};
static const struct schema_choice missed[] = {{"once", MISSED_RUN_POLICY_ONCE, false},
                                              {"skip", MISSED_RUN_POLICY_SKIP, false},
                                              {NULL, 0, false}};

static void read_timeout(struct schema_context *c, const struct schema_key *key,
                         const struct yaml_node *node, void *field)
{
    int64_t us;

    if (!schema_expect(c, key, node, YAML_TEXT))
        return;
    if (units_parse_duration_us(node->text, &us) || us < KITH_SEC || us / KITH_MS > YEAR_MS)
        schema_refuse(c, key, node->at, "must be a duration from 1s to a year");
    else
        ((struct job_spec *)field)->timeout_ms = (uint64_t)(us / KITH_MS);
}

static const struct schema_key job_keys[] = {
    {"cron", "cron: \"0 3 * * *\"", SCHEMA_CUSTOM, .read = read_cron},
    {"every", "every: 5m", SCHEMA_CUSTOM, .read = read_every},
    {"when", "when: once, or manual", SCHEMA_CUSTOM, .read = read_when},
    {"zone", "zone: Europe/Berlin", SCHEMA_CUSTOM, .read = read_zone},
    {"timeout", "timeout: 1h", SCHEMA_CUSTOM, .read = read_timeout},
    {"overlap", "overlap: skip, or queue", SCHEMA_CHOICE,
     .offset = offsetof(struct job_spec, overlap), .choices = overlaps},
    {"missed", "missed: once, or skip", SCHEMA_CHOICE, .offset = offsetof(struct job_spec, missed),
     .choices = missed},
};
const struct schema job_schema = {"job", "job.", job_keys, SCHEMA_COUNT(job_keys)};

void job_read(struct schema_context *c, const struct schema_key *key, const struct yaml_node *node,
              void *field)
{
    struct service_spec *spec = field;
    struct job_spec job = {0};

    if (node->kind == YAML_MAP) {
        schema_read(c, &job_schema, node, &job);
        spec->job = job;
        if (job.kind == JOB_KIND_NONE)
            spec_error(c->errors, node->at,
                       "job: has no schedule; write every: 5m, cron: \"0 3 * * *\" or when: once");
        if (job.zone.len && job.kind != JOB_KIND_CRON && job.kind != JOB_KIND_NONE)
            spec_error(c->errors, node->at, "job.zone: applies only to cron: remove it");
    } else if (parse_unscheduled_kind(node) != JOB_KIND_NONE) {
        spec->job.kind = parse_unscheduled_kind(node);
    } else {
        schema_refuse(c, key, node->at, "needs a schedule");
    }
}

void job_check(struct schema_context *c, struct service_spec *spec,
               const struct yaml_node *document)
{
    const struct yaml_node *count = yaml_get(document, "count"),
                           *on_exit = yaml_get(document, "on_exit");

    if (spec->job.kind == JOB_KIND_NONE)
        return;
    if (count)
        spec_error(c->errors, count->at, "count: a job runs on one host at a time: remove it");
    if (on_exit && spec->on_exit == ON_EXIT_RESTART)
        spec_error(c->errors, on_exit->at,
                   "on_exit: a job is expected to exit: write never, or on-failure to retry it");
    if (!on_exit)
        spec->on_exit = ON_EXIT_NEVER;
    spec->count = 0;
}
