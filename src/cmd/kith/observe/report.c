/* `kith metrics report`: the SLO attainment of services. A span is a reporting period, such as a day or a month. */
#include "client/admin/history_query.h"
#include "cmd/kith/cli_request.h"
#include "lib/os/file.h"
#include "metrics/analysis/slo.h"

#include <string.h>

#define QUERY_TIMEOUT_MS 10000

static const char *const host_series[] = {SLO_IN_TIME_SERIES, SLO_REQUESTS_SERIES,
                                          SLO_FAILURES_SERIES};
#define HOST_SERIES_N (sizeof(host_series) / sizeof(*host_series))

static void query_host(struct kith *k, struct slo_input *input, uint32_t span, const char *pattern,
                       const struct ulid *host)
{
    struct slo_history *history = &input->spans[span];
    const struct history_values *response =
        history_query_host(&k->conn, slo_query(pattern, span, clock_wall_us() / KITH_MS, &k->mem),
                           host, QUERY_TIMEOUT_MS);

    if (response)
        history->responses[history->responses_n++] = response;
}

static void query_span(struct kith *k, struct slo_input *input, uint32_t span)
{
    const struct member_list *members = input->members;

    input->spans[span].responses = arena_array(&k->mem, HOST_SERIES_N * members->members_n + 1,
                                               sizeof(*input->spans[span].responses));
    query_host(k, input, span, SLO_AVAILABLE_SERIES, /* host= */ NULL);
    for (uint32_t i = 0; i < members->members_n; i++) {
        for (size_t j = 0; j < HOST_SERIES_N && members->members[i].state == MEMBER_STATE_ALIVE;
             j++)
            query_host(k, input, span, host_series[j], &members->members[i].id);
    }
}

static const struct service_spec *fetch_spec(struct kith *k, struct bytes name)
{
    const struct services *found =
        connection_query(&k->conn, WIRE_GET_SERVICES, &(struct get_services){.service = name},
                         WIRE_SERVICES, QUERY_TIMEOUT_MS);

    return found && found->services_n ? found->services[0].spec : NULL;
}

static void fill_report(struct kith *k, struct sla_report *r, const struct services *services,
                        struct slo_input input)
{
    struct sla_service *rows = arena_array(&k->mem, services->services_n, sizeof(*rows));

    for (uint32_t span = r->only_month ? SLA_MONTH : SLA_DAY; span < SLA_SPANS; span++)
        query_span(k, &input, span);
    for (uint32_t i = 0; i < services->services_n; i++) {
        struct bytes name = services->services[i].name;
        const struct service_spec *spec =
            services->services[i].has_slo ? fetch_spec(k, name) : NULL;

        if (spec)
            rows[r->services_n++] = slo_evaluate(&input, name, spec, &k->mem);
    }
    r->services = rows;
}

static bool ends_with(const char *path, const char *end)
{
    size_t len = strlen(path), n = strlen(end);

    return len > n && strcmp(path + len - n, end) == 0;
}

/* Writes to the named file in the format of its extension, or to stdout in the format of -o. */
static int write_report(struct kith *k, const struct sla_report *r)
{
    const char *path = kith_word(k, 0);

    if (path ? ends_with(path, ".html") : false)
        sla_report_write_html(&k->out, r);
    else if (path ? ends_with(path, ".csv") : k->args.format == VIEW_CSV)
        sla_report_write_csv(&k->out, r);
    else if (path ? ends_with(path, ".json") : k->args.format == VIEW_JSON)
        sla_report_write_json(&k->out, r);
    else
        sla_report_write_table(&k->out, r);
    if (!path)
        return kith_print(k);
    int e = file_write(path, buf_bytes(&k->out), 0644);

    buf_reset(&k->out);
    return e ? kith_failed("cannot write %s: %s", path, strerror(-e)) : KITH_DONE;
}

int kith_report(struct kith *k)
{
    struct sla_report r = {.at_ms = clock_wall_us() / KITH_MS,
                           .only_month = args_has(&k->args, FLAG_MONTH)};
    const char *path = kith_word(k, 0);
    int status;

    if (path && !ends_with(path, ".html") && !ends_with(path, ".csv") && !ends_with(path, ".json"))
        return kith_usage(k, "%s: the name must end in .html, .csv or .json", path);
    const struct services *services =
        cli_request(k, WIRE_GET_SERVICES, &(struct get_services){0}, WIRE_SERVICES, &status);
    const struct member_list *members =
        services
            ? cli_request(k, WIRE_GET_MEMBERS, &(struct get_members){0}, WIRE_MEMBER_LIST, &status)
            : NULL;
    const struct instances *instances =
        members ? cli_request(k, WIRE_GET_INSTANCES, &(struct get_instances){0}, WIRE_INSTANCES,
                              &status)
                : NULL;

    if (!instances)
        return status;
    fill_report(k, &r, services, (struct slo_input){.members = members, .instances = instances});
    if (!r.services_n)
        return kith_failed(
            "no service has an SLO: add `sla: {available: 99.9 %%}` to a service file");
    return write_report(k, &r);
}
