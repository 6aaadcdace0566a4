/*
 * `kith report`: how well services kept their promises. Put together from the services, their history and the hosts'
 * tags.
 */
#include "cmd/kith/ask.h"
#include "os/file.h"
#include "view/sla_report.h"

#include <stdlib.h>
#include <string.h>

#define SERIES_MAX   32u /* patterns of one question */
#define COST_TAG     "cost"
#define COST_MAX     1000000000.0
#define HISTORY_WAIT 10000 /* ms */
/* Of each span. A step counts whole even where the cluster is younger: long ones would make hours of a short outage. */
#define STEPS 1440

/* ---- figures ---- */

struct span { /* all that hosts say about one */
    const struct history_values **answers;
    uint32_t answers_n;
};

static void ask_one(struct kith *k, struct span *s, uint32_t which, const char *pattern,
                    struct bytes node)
{
    int64_t now_ms = ask_wall_ms();
    struct bytes series = bytes_str(pattern);
    struct get_history q = {.series = &series,
                            .series_n = 1,
                            .node = node,
                            .from_ms = now_ms - sla_spans[which].ms,
                            .to_ms = now_ms,
                            .step_ms = (uint32_t)(sla_spans[which].ms / STEPS)};
    struct ask a = ask_once(k, WIRE_GET_HISTORY, &q, HISTORY_WAIT);

    if (a.result == KITH_CLIENT_OK && a.kind == WIRE_HISTORY_VALUES)
        s->answers[s->answers_n++] = a.answer;
}

/* Whether services are available every host notes; how fast an instance is, its own. */
static void ask_all(struct kith *k, struct span *s, uint32_t which,
                    const struct member_list *members)
{
    s->answers = arena_array(&k->mem, members->members_n + 1, sizeof(*s->answers));
    ask_one(k, s, which, "service/*/available", (struct bytes){0});
    for (uint32_t i = 0; i < members->members_n; i++) {
        if (members->members[i].state == MEMBER_STATE_ALIVE)
            ask_one(k, s, which, "instance/*/*/in_time",
                    bytes_str(arena_printf(&k->mem, "%s", ulid_text(&members->members[i].id).s)));
    }
}

static struct sla_kept kept(struct kith *k, const struct span *s, uint32_t which, const char *begin,
                            const char *end, uint32_t promised_ppm)
{
    uint32_t n = 0, room = 0;
    const struct history_values_series **found;

    for (uint32_t i = 0; i < s->answers_n; i++)
        room += s->answers[i]->series_n;
    found = arena_array(&k->mem, room, sizeof(*found));
    for (uint32_t i = 0; i < s->answers_n; i++) {
        for (uint32_t j = 0; j < s->answers[i]->series_n; j++) {
            struct bytes name = s->answers[i]->series[j].series;
            size_t len = strlen(end);

            if (bytes_starts(name, bytes_str(begin)) && name.len > len &&
                bytes_equal_str(bytes_of(name.data + name.len - len, len), end))
                found[n++] = &s->answers[i]->series[j];
        }
    }
    return sla_kept(found, n, promised_ppm, sla_spans[which].ms);
}

/* ---- what it costs ---- */

/* A host's tag `cost`, a month, in hundredths. */
static uint64_t cost_of(const struct member_info *m)
{
    for (uint32_t i = 0; i < m->tags_n; i++) {
        if (!bytes_equal_str(m->tags[i].key, COST_TAG))
            continue;
        char *text = bytes_to_str(m->tags[i].value), *end;
        double cost = strtod(text, &end);
        bool good = end != text && cost > 0 && cost < COST_MAX;

        free(text);
        return good ? (uint64_t)(cost * 100 + 0.5) : 0;
    }
    return 0;
}

/* Each host's cost is shared alike by the instances that run there. */
static uint64_t cost_of_service(const struct member_list *members, const struct instances *all,
                                struct bytes service)
{
    uint64_t sum = 0;

    for (uint32_t i = 0; i < members->members_n; i++) {
        uint64_t own = 0, there = 0;

        for (uint32_t j = 0; j < all->instances_n; j++) {
            if (!ulid_equal(&all->instances[j].node, &members->members[i].id))
                continue;
            there++;
            own += bytes_equal(all->instances[j].service, service);
        }
        sum += there ? cost_of(&members->members[i]) * own / there : 0;
    }
    return sum;
}

/* ---- the report ---- */

static const struct service_spec *spec_of(struct kith *k, struct bytes name)
{
    struct ask a =
        ask_once(k, WIRE_GET_SERVICES, &(struct get_services){.service = name}, HISTORY_WAIT);
    const struct services *found = a.answer;

    return a.result == KITH_CLIENT_OK && a.kind == WIRE_SERVICES && found->services_n
               ? found->services[0].spec
               : NULL;
}

static void fill(struct kith *k, struct sla_report *r, const struct services *services,
                 const struct member_list *members, const struct instances *instances)
{
    struct sla_service *list = arena_array(&k->mem, services->services_n, sizeof(*list));
    struct span spans[SLA_SPANS] = {{0}};

    for (uint32_t w = r->only_month ? SLA_MONTH : SLA_DAY; w < SLA_SPANS; w++)
        ask_all(k, &spans[w], w, members);
    for (uint32_t i = 0; i < services->services_n; i++) {
        struct bytes name = services->services[i].name;
        const struct service_spec *spec = services->services[i].promises ? spec_of(k, name) : NULL;
        struct sla_service *s = &list[r->services_n];

        if (!spec)
            continue;
        *s = (struct sla_service){.name = name,
                                  .available_ppm = spec->sla.available_ppm,
                                  .latency_p95_ms = spec->sla.latency_p95_ms,
                                  .cost_cents = cost_of_service(members, instances, name)};
        for (uint32_t w = 0; w < SLA_SPANS; w++) {
            const char *service = arena_printf(&k->mem, "service/" BYTES_FMT "/", BYTES_ARG(name));
            const char *instance =
                arena_printf(&k->mem, "instance/" BYTES_FMT "/", BYTES_ARG(name));

            s->available[w] = kept(k, &spans[w], w, service, "/available", s->available_ppm);
            s->in_time[w] = kept(k, &spans[w], w, instance, "/in_time",
                                 s->available_ppm ? s->available_ppm : 990000);
        }
        r->services_n++;
    }
    r->services = list;
}

static bool ends(const char *path, const char *end)
{
    size_t len = strlen(path), n = strlen(end);

    return len > n && strcmp(path + len - n, end) == 0;
}

/* Into the file, by its name, or as -o says. */
static int show(struct kith *k, const struct sla_report *r)
{
    const char *path = kith_word(k, 0);

    if (path ? ends(path, ".html") : false)
        sla_report_html(&k->out, r);
    else if (path ? ends(path, ".csv") : k->args.format == VIEW_CSV)
        sla_report_csv(&k->out, r);
    else if (path ? ends(path, ".json") : k->args.format == VIEW_JSON)
        sla_report_json(&k->out, r);
    else
        sla_report_table(&k->out, r);
    if (!path)
        return kith_print(k);
    int e = file_write(path, buf_bytes(&k->out), 0644);

    buf_reset(&k->out);
    return e ? kith_failed("cannot write %s: %s", path, strerror(-e)) : KITH_DONE;
}

int kith_report(struct kith *k)
{
    struct sla_report r = {.at_ms = ask_wall_ms(), .only_month = args_has(&k->args, FLAG_MONTH)};
    const char *path = kith_word(k, 0);
    int status;

    if (path && !ends(path, ".html") && !ends(path, ".csv") && !ends(path, ".json"))
        return kith_usage(k, "%s: the name must end in .html, .csv or .json", path);
    const struct services *services =
        ask(k, WIRE_GET_SERVICES, &(struct get_services){0}, WIRE_SERVICES, &status);
    const struct member_list *members =
        services ? ask(k, WIRE_GET_MEMBERS, &(struct get_members){0}, WIRE_MEMBER_LIST, &status)
                 : NULL;
    const struct instances *instances =
        members ? ask(k, WIRE_GET_INSTANCES, &(struct get_instances){0}, WIRE_INSTANCES, &status)
                : NULL;

    if (!instances)
        return status;
    fill(k, &r, services, members, instances);
    if (!r.services_n)
        return kith_failed(
            "no service has an SLO: add `sla: {available: 99.9 %%}` to a service file");
    return show(k, &r);
}
