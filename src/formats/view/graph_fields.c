#include "formats/view/graph_fields.h"

#include "core/wire/gen/graph.h"
#include "core/wire/gen/health.h"
#include "lib/base/duration.h"

/* ---- versions ---- */

static json_t *version_cause(const void *item)
{
    const struct ulid *command = &((const struct graph_version *)item)->command;

    return json_string(ulid_is_zero(command) ? "automatic rollback" : ulid_text(command).s);
}

static const struct column graph_version_items[] = {
    {.name = "version", .title = "VERSION", .field = "number"},
    {.name = "at", .title = "AT", .field = "at_ms", .as = COLUMN_TIME},
    {.name = "command", .field = "command"},
    {.title = "COMMAND", .as = COLUMN_COMPUTED, .make = version_cause},
    {.name = "edges", .title = "EDGES", .field = "edges"},
    {.name = "added", .title = "ADDED", .field = "added"},
    {.name = "removed", .title = "REMOVED", .field = "removed"},
    {.name = "changed", .title = "CHANGED", .field = "changed"},
    {.name = "services", .title = "SERVICES", .field = "services"},
};
COLUMNS(graph_version, graph_version);

static json_t *kind_text(enum edge_kind kind)
{
    static const char *const texts[] = {[EDGE_KIND_WANTS] = "wants",
                                        [EDGE_KIND_NEEDS] = "needs",
                                        [EDGE_KIND_NEEDS_WAIT] = "needs (wait)",
                                        [EDGE_KIND_NEEDS_RESTART] = "needs (restart)",
                                        [EDGE_KIND_NEEDS_STOP] = "needs (stop)"};

    return kind == EDGE_KIND_NONE ? json_null() : json_string(texts[kind]);
}

static json_t *change_kind(const void *item)
{
    const struct edge_change *e = item;

    if (e->before == EDGE_KIND_NONE)
        return json_string("added");
    return json_string(e->after == EDGE_KIND_NONE ? "removed" : "changed");
}

static json_t *change_before(const void *item)
{
    return kind_text(((const struct edge_change *)item)->before);
}

static json_t *change_after(const void *item)
{
    return kind_text(((const struct edge_change *)item)->after);
}

static const struct column change_items[] = {
    {.name = "change", .title = "CHANGE", .as = COLUMN_COMPUTED, .make = change_kind},
    {.name = "from", .title = "FROM", .field = "from"},
    {.name = "to", .title = "TO", .field = "to"},
    {.name = "before", .field = "before"},
    {.title = "BEFORE", .as = COLUMN_COMPUTED, .make = change_before},
    {.name = "after", .field = "after"},
    {.title = "AFTER", .as = COLUMN_COMPUTED, .make = change_after},
    {.name = "command", .title = "COMMAND", .wide = true, .field = "command"},
};
static COLUMNS(change, edge_change);

static const struct column graph_diff_items[] = {
    {.name = "from_version", .field = "from"},
    {.name = "to_version", .field = "to"},
    {.name = "changes", .field = "changes", .as = COLUMN_ROWS, .rows = &change_columns},
};
COLUMNS(graph_diff, graph_diff);

/* ---- impact ---- */

static const struct column impact_items[] = {
    {.name = "service", .title = "SERVICE", .field = "service"},
    {.name = "effect", .title = "EFFECT", .field = "effect"},
    {.name = "through", .title = "THROUGH", .wide = true, .field = "through"},
    {.name = "why", .title = "WHY", .field = "why"},
};
COLUMNS(impact, impact_info);

/* ---- health ---- */

static json_t *score_of(enum health_state state, uint32_t score)
{
    return state == HEALTH_STATE_IDLE ? json_null() : json_integer(score);
}

static json_t *item_score(const void *item)
{
    const struct health_item *i = item;

    return score_of(i->state, i->score);
}

static json_t *report_score(const void *item)
{
    const struct health_report *r = item;

    return score_of(r->state, r->score);
}

/* The number of omitted items. The field is absent if that is 0. */
static json_t *omitted_item_count(const void *item)
{
    uint32_t more = ((const struct health_report *)item)->omitted;

    return more ? json_integer(more) : NULL;
}

static json_t *duration_to_json(uint64_t ms)
{
    struct buf text = {0};

    duration_print_ms(&text, ms);
    json_t *ret = json_string(buf_cstr(&text));

    buf_deinit(&text);
    return ret;
}

/* Windows are whole minutes, hours or days. */
static json_t *uptime_window(const void *item)
{
    unsigned minutes = (unsigned)(((const struct uptime_info *)item)->window_ms / 60000);

    if (minutes % 60)
        return json_sprintf("%um", minutes);
    return minutes % 1440 ? json_sprintf("%uh", minutes / 60) : json_sprintf("%ud", minutes / 1440);
}

static json_t *uptime_observed(const void *item)
{
    return duration_to_json(((const struct uptime_info *)item)->observed_ms);
}

/* Rounded down: 100 means that there was no outage. */
static json_t *uptime_percent(const void *item)
{
    const struct uptime_info *u = item;

    if (!u->observed_ms)
        return json_null();
    uint64_t thousandths = u->ready_ms * 100000 / u->observed_ms;

    return json_real((double)thousandths / 1000);
}

static json_t *record_result(const void *item)
{
    return json_string(((const struct check_record *)item)->ok ? "passing" : "failing");
}

static const struct column part_items[] = {
    {.name = "name", .title = "PART", .field = "name"},
    {.name = "points", .title = "POINTS", .field = "points"},
    {.name = "of", .title = "OF", .field = "most"},
    {.name = "why", .title = "WHY", .field = "why"},
};
static COLUMNS(part, health_part);

static const struct column member_items[] = {
    {.name = "kind", .title = "KIND", .field = "kind"},
    {.name = "name", .title = "NAME", .field = "name"},
    {.name = "state", .title = "STATE", .field = "state"},
    {.name = "score", .title = "SCORE", .as = COLUMN_COMPUTED, .make = item_score},
    {.name = "why", .title = "WHY", .field = "why"},
};
static COLUMNS(member, health_item);

static const struct column uptime_items[] = {
    {.name = "window_ms", .field = "window_ms"},
    {.title = "LAST", .as = COLUMN_COMPUTED, .make = uptime_window},
    {.name = "ready_percent", .title = "READY_%", .as = COLUMN_COMPUTED, .make = uptime_percent},
    {.name = "ready_ms", .field = "ready_ms"},
    {.name = "observed_ms", .field = "observed_ms"},
    {.title = "OBSERVED", .as = COLUMN_COMPUTED, .make = uptime_observed},
};
static COLUMNS(uptime, uptime_info);

static const struct column record_items[] = {
    {.name = "at", .title = "AT", .field = "at_ms", .as = COLUMN_TIME},
    {.name = "check", .title = "CHECK", .field = "role"},
    {.name = "ok", .field = "ok"},
    {.title = "RESULT", .as = COLUMN_COMPUTED, .make = record_result},
    {.name = "took_ms", .title = "TOOK_MS", .field = "took_us", .as = COLUMN_US_AS_MS},
    {.name = "output", .title = "OUTPUT", .field = "output"},
};
static COLUMNS(record, check_record);

static const struct column health_items[] = {
    {.name = "kind", .field = "kind"},
    {.name = "name", .field = "name"},
    {.name = "state", .field = "state"},
    {.name = "score", .as = COLUMN_COMPUTED, .make = report_score},
    {.name = "items_left_out", .as = COLUMN_COMPUTED, .make = omitted_item_count},
    {.name = "parts", .field = "parts", .as = COLUMN_ROWS, .rows = &part_columns},
    {.name = "items", .field = "items", .as = COLUMN_ROWS, .rows = &member_columns},
    {.name = "uptime", .field = "uptime", .as = COLUMN_ROWS, .rows = &uptime_columns},
    {.name = "results", .field = "results", .as = COLUMN_ROWS, .rows = &record_columns},
};
COLUMNS(health, health_report);
