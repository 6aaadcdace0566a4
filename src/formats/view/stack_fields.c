#include "formats/view/stack_fields.h"

#include "core/wire/gen/release.h"
#include "core/wire/gen/source.h"
#include "core/wire/gen/stack.h"
#include "core/wire/text.h"
#include "formats/view/rfc3339.h"

#define UNREADY_SHOWN    3
#define SHORT_COMMIT_LEN 8

static json_t *format_ready_replicas(const void *item)
{
    const struct stack_service *s = item;

    return json_sprintf("%u/%u", s->ready, s->desired);
}

static json_t *short_digest(const void *item)
{
    return column_short_digest(((const struct stack_service *)item)->digest);
}

static json_t *name_blocker(const void *item)
{
    const struct stack_service *s = item;
    const char *name = s->problem.len && !s->settled ? blocker_name(s->blocker) : NULL;

    return name ? json_string(name) : json_null();
}

static const struct column stack_service_items[] = {
    {.name = "name", .title = "SERVICE", .field = "name"},
    {.name = "service", .title = "FULL NAME", .field = "service", .wide = true},
    {.name = "image", .title = "IMAGE", .field = "image"},
    {.name = "digest", .field = "digest"},
    {.title = "DIGEST", .as = COLUMN_COMPUTED, .make = short_digest},
    {.name = "state", .title = "STATE", .field = "state"},
    {.title = "READY", .as = COLUMN_COMPUTED, .make = format_ready_replicas},
    {.name = "ready", .field = "ready"},
    {.name = "wanted", .field = "wanted"},
    {.name = "settled", .field = "settled"},
    {.name = "hosts", .title = "HOSTS", .field = "hosts"},
    {.name = "ports", .title = "PORTS", .field = "ports"},
    {.name = "volumes", .title = "VOLUMES", .field = "volumes", .wide = true},
    {.name = "phase", .title = "PHASE", .field = "phase", .wide = true},
    {.name = "blocker", .field = "blocker"},
    {.title = "BLOCKER", .as = COLUMN_COMPUTED, .make = name_blocker, .optional = true},
    {.name = "problem", .field = "problem"},
    {.name = "waits", .title = "WAITS FOR", .field = "waits", .wide = true},
    {.name = "failure", .title = "FAILURE", .field = "failure", .wide = true},
    {.name = "blocked", .field = "blocked"},
};
COLUMNS(stack_service, stack_service);

/* A service that is updating counts as ready while all its replicas are ready. */
static bool is_ready(const struct stack_service *s)
{
    if (bytes_equal_str(s->state, "updating"))
        return s->ready >= s->desired;
    return s->settled && !bytes_equal_str(s->state, "stopped") &&
           !bytes_equal_str(s->state, "removing");
}

static json_t *format_ready_services(const void *item)
{
    const struct stack_info *stack = item;
    uint32_t ready = 0;

    for (uint32_t i = 0; i < stack->services_n; i++)
        ready += is_ready(&stack->services[i]);
    return json_sprintf("%u/%u", ready, stack->services_n);
}

static json_t *list_unready_services(const void *item)
{
    const struct stack_info *stack = item;
    struct buf text = {0};
    uint32_t count = 0;

    for (uint32_t i = 0; i < stack->services_n; i++) {
        const struct stack_service *s = &stack->services[i];

        if (!is_ready(s) && ++count <= UNREADY_SHOWN)
            buf_printf(&text, "%s" BYTES_FMT " (" BYTES_FMT ")", text.len ? ", " : "",
                       BYTES_ARG(s->name), BYTES_ARG(s->state));
    }
    if (count > UNREADY_SHOWN)
        buf_printf(&text, " and %u more", count - UNREADY_SHOWN);
    json_t *ret = count ? json_string(buf_cstr(&text)) : json_null();

    buf_deinit(&text);
    return ret;
}

static json_t *volume_count(const void *item)
{
    return json_integer(((const struct stack_info *)item)->volumes_n);
}

static const struct column update_status_items[] = {
    {.name = "schedule", .field = "schedule"},
    {.name = "checked", .field = "checked_ms", .as = COLUMN_TIME},
    {.name = "next", .field = "next_ms", .as = COLUMN_TIME},
    {.name = "problem", .field = "problem"},
};
static COLUMNS(update_status, update_status);

static json_t *describe_updates(const void *item)
{
    const struct stack_info *stack = item;

    return stack->updates ? columns_to_json(&update_status_columns, stack->updates) : json_null();
}

static const struct column drill_status_items[] = {
    {.name = "tried", .field = "tried_ms", .as = COLUMN_TIME},
    {.name = "error", .field = "error"},
    {.name = "passed", .field = "passed_ms", .as = COLUMN_TIME},
    {.name = "duration_ms", .field = "duration_ms"},
    {.name = "next", .field = "next_ms", .as = COLUMN_TIME},
};
static COLUMNS(drill_status, drill_status);

static json_t *describe_drill(const void *item)
{
    const struct stack_info *stack = item;

    return stack->drill ? columns_to_json(&drill_status_columns, stack->drill) : json_null();
}

static json_t *summarize_drill(const void *item)
{
    const struct drill_status *drill = ((const struct stack_info *)item)->drill;

    if (!drill || !drill->tried_ms)
        return drill ? json_string("none yet") : json_null();
    if (drill->error.len)
        return json_sprintf("failed: " BYTES_FMT, BYTES_ARG(drill->error));
    return json_sprintf("passed at %s in %lld s", rfc3339_text(drill->passed_ms / 1000 * 1000).s,
                        (long long)drill->duration_ms / 1000 + (drill->duration_ms % 1000 > 0));
}

static const struct column stack_items[] = {
    {.name = "name", .title = "STACK", .field = "name"},
    {.name = "id", .title = "ID", .field = "id", .wide = true},
    {.title = "SERVICES READY", .as = COLUMN_COMPUTED, .make = format_ready_services},
    {.title = "NOT READY", .as = COLUMN_COMPUTED, .make = list_unready_services},
    {.title = "VOLUMES", .as = COLUMN_COMPUTED, .make = volume_count},
    {.name = "deployed", .title = "DEPLOYED", .field = "deployed_ms", .as = COLUMN_TIME},
    {.name = "by", .title = "BY", .field = "deployed_by"},
    {.name = "release", .title = "RELEASE", .field = "release", .wide = true},
    {.name = "release_withdrawn", .field = "release_withdrawn"},
    {.name = "origin", .title = "ORIGIN", .field = "origin"},
    {.name = "services", .field = "services", .as = COLUMN_ROWS, .rows = &stack_service_columns},
    {.name = "volumes", .field = "volumes"},
    {.name = "auto_update", .as = COLUMN_COMPUTED, .make = describe_updates},
    {.name = "drill", .as = COLUMN_COMPUTED, .make = describe_drill},
    {.title = "DRILL", .wide = true, .as = COLUMN_COMPUTED, .make = summarize_drill},
};
COLUMNS(stack, stack_info);

static const struct column plan_step_items[] = {
    {.name = "service", .title = "SERVICE", .field = "service"},
    {.name = "action", .title = "ACTION", .field = "action"},
    {.name = "changes", .title = "CHANGES", .field = "changes"},
    {.name = "overlaps", .field = "overlaps"},
};
COLUMNS(plan_step, plan_step);

static json_t *short_release_digest(const void *item)
{
    return column_short_digest(((const struct release_service_info *)item)->digest);
}

static const struct column release_service_items[] = {
    {.name = "name", .title = "SERVICE", .field = "name"},
    {.name = "service", .title = "FULL NAME", .field = "service", .wide = true},
    {.name = "role", .title = "ROLE", .field = "role"},
    {.name = "changed", .title = "CHANGED", .field = "changed"},
    {.name = "version", .title = "VERSION", .field = "version", .wide = true},
    {.name = "image", .title = "IMAGE", .field = "image"},
    {.name = "digest", .field = "digest"},
    {.title = "DIGEST", .as = COLUMN_COMPUTED, .make = short_release_digest},
    {.name = "replicas", .title = "REPLICAS", .field = "count"},
    {.name = "drift", .title = "DRIFT", .field = "drift", .optional = true},
};
COLUMNS(release_service, release_service_info);

static json_t *short_commit(const void *item)
{
    struct bytes commit =
        wire_text_clip(((const struct release_info *)item)->commit, SHORT_COMMIT_LEN);

    return commit.len ? json_stringn((const char *)commit.data, commit.len) : json_null();
}

static json_t *describe_failure(const void *item)
{
    const struct release_info *r = item;

    if (!r->failure.len)
        return json_null();
    return json_sprintf(BYTES_FMT "%s" BYTES_FMT, BYTES_ARG(r->failed_service),
                        r->failed_service.len ? " " : "", BYTES_ARG(r->failure));
}

static const struct column release_change_items[] = {
    {.name = "service", .field = "service"},
    {.name = "changes", .field = "changes"},
};
static COLUMNS(release_change, release_change);

static json_t *list_changes(const void *item)
{
    const struct release_info *r = item;
    struct buf text = {0};

    for (uint32_t i = 0; i < r->changes_n; i++) {
        const struct release_change *c = &r->changes[i];

        buf_printf(&text, "%s" BYTES_FMT, i ? "; " : "", BYTES_ARG(c->service));
        for (uint32_t k = 0; k < c->changes_n; k++)
            buf_printf(&text, "%s " BYTES_FMT, k ? "," : ":", BYTES_ARG(c->changes[k]));
    }
    if (r->omitted_changes)
        buf_printf(&text, "; and %u more", r->omitted_changes);
    json_t *ret = text.len ? json_string(buf_cstr(&text)) : json_null();

    buf_deinit(&text);
    return ret;
}

static const struct column release_items[] = {
    {.name = "release", .title = "RELEASE", .field = "name"},
    {.name = "id", .title = "ID", .field = "id", .wide = true},
    {.name = "state", .title = "STATE", .field = "state"},
    {.name = "created", .title = "CREATED", .field = "created_ms", .as = COLUMN_TIME},
    {.name = "ended", .title = "ENDED", .field = "ended_ms", .as = COLUMN_TIME, .wide = true},
    {.name = "by", .title = "BY", .field = "author"},
    {.name = "commit", .field = "commit"},
    {.title = "COMMIT", .as = COLUMN_COMPUTED, .make = short_commit},
    {.name = "description", .title = "DESCRIPTION", .field = "description"},
    {.name = "drift", .title = "DRIFT", .field = "drifted", .optional = true},
    {.name = "failure",
     .title = "FAILURE",
     .as = COLUMN_COMPUTED,
     .make = describe_failure,
     .optional = true},
    {.name = "blocker", .field = "blocker"},
    {.title = "CHANGES", .as = COLUMN_COMPUTED, .make = list_changes, .optional = true},
    {.name = "changes", .field = "changes", .as = COLUMN_ROWS, .rows = &release_change_columns},
    {.name = "omitted_changes", .field = "omitted_changes"},
    {.name = "services", .field = "services", .as = COLUMN_ROWS, .rows = &release_service_columns},
};
COLUMNS(release, release_info);

static json_t *show_plain_value(const void *item)
{
    const struct variable_info *v = item;

    return v->plain ? json_stringn(v->value.len ? (const char *)v->value.data : "", v->value.len)
                    : json_null();
}

static json_t *show_masked_value(const void *item)
{
    return ((const struct variable_info *)item)->plain ? show_plain_value(item)
                                                       : json_string("(secret)");
}

static json_t *describe_variable_state(const void *item)
{
    const struct variable_info *v = item;

    return json_sprintf("%s%s%s", v->pending ? "pending" : "released",
                        v->reverted_release ? "; was rolled back" : "",
                        v->conflict ? "; replaced a concurrent edit" : "");
}

static const struct column variable_items[] = {
    {.name = "name", .title = "NAME", .field = "name"},
    {.name = "plain", .field = "plain"},
    {.name = "value", .as = COLUMN_COMPUTED, .make = show_plain_value},
    {.title = "VALUE", .as = COLUMN_COMPUTED, .make = show_masked_value},
    {.name = "set", .title = "SET", .field = "set_ms", .as = COLUMN_TIME},
    {.name = "by", .title = "BY", .field = "set_by"},
    {.title = "STATE", .as = COLUMN_COMPUTED, .make = describe_variable_state},
    {.name = "pending", .field = "pending"},
    {.name = "conflict", .field = "conflict"},
    {.name = "reverted_release", .field = "reverted_release"},
};
COLUMNS(variable, variable_info);

static const struct column variable_list_items[] = {
    {.name = "revision", .title = "REVISION", .field = "revision"},
    {.name = "variables", .field = "variables", .as = COLUMN_ROWS, .rows = &variable_columns},
};
COLUMNS(variable_list, variable_list);
