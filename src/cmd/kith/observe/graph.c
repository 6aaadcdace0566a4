/* The commands about the dependencies of services, and about their health. */
#include "core/wire/gen/graph.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/terminal.h"
#include "core/wire/gen/health.h"
#include "formats/view/graph_tree.h"

/* The daemon responds earlier, after the check's own timeout. */
#define CHECK_TIMEOUT_MS    (2 * 60 * 1000)
#define DEFAULT_RESULT_ROWS 10u /* in a table, without -n */

static struct bytes arg_or_empty(const struct kith *k, int i)
{
    return bytes_str(i < k->args.words_n ? kith_word(k, i) : "");
}

static bool is_table_format(const struct kith *k)
{
    return k->args.format == VIEW_TABLE || k->args.format == VIEW_WIDE;
}

int kith_graph(struct kith *k)
{
    int status;
    const struct service_graph *all =
        cli_request(k, WIRE_GET_GRAPH, &(struct get_graph){0}, WIRE_SERVICE_GRAPH, &status);

    if (!all)
        return status;
    struct service_graph graph = *all;
    struct view_style style = kith_style(k, VIEW_ONE);

    if (k->args.words_n && !graph_tree_subgraph(&graph, all, arg_or_empty(k, 0), &k->mem)) {
        status = kith_failed("there is no service %s", kith_word(k, 0));
        cli_suggest_names(k);
        return status;
    }
    if (args_has(&k->args, FLAG_DOT))
        view_write_dot(&k->out, &graph);
    else if (k->args.format == VIEW_TABLE)
        graph_tree_draw(&k->out, &graph,
                        (struct graph_tree_style){terminal_has_utf8(), style.colours});
    else
        view_response(&k->out, WIRE_SERVICE_GRAPH, &graph, style);
    return kith_print(k);
}

int kith_graph_versions(struct kith *k)
{
    return cli_request_show(k, WIRE_GET_GRAPH_VERSIONS, &(struct get_graph_versions){0},
                            WIRE_GRAPH_VERSIONS, VIEW_LIST);
}

int kith_graph_diff(struct kith *k)
{
    struct get_graph_diff request = {.from = arg_or_empty(k, 0), .to = arg_or_empty(k, 1)};

    return cli_request_show(k, WIRE_GET_GRAPH_DIFF, &request, WIRE_GRAPH_DIFF, VIEW_ONE);
}

int kith_impact(struct kith *k)
{
    int status;
    const struct impact_list *response =
        cli_request(k, WIRE_GET_IMPACT, &(struct get_impact){.name = arg_or_empty(k, 0)},
                    WIRE_IMPACT_LIST, &status);

    if (!response)
        return status;
    if (response->services_n || !is_table_format(k))
        view_response(&k->out, WIRE_IMPACT_LIST, response, kith_style(k, VIEW_LIST));
    else
        buf_str(
            &k->out,
            "nothing would stay down; `kith debug what-if --lose HOST` shows what moves, and what "
            "happens until then\n");
    return kith_print(k);
}

int kith_health(struct kith *k)
{
    int status;
    const struct health_report *response =
        cli_request(k, WIRE_GET_HEALTH, &(struct get_health){.subject = arg_or_empty(k, 0)},
                    WIRE_HEALTH_REPORT, &status);

    if (!response)
        return status;
    struct health_report report = *response;
    bool limited = args_has(&k->args, FLAG_LIMIT);
    uint64_t limit = limited ? (uint64_t)k->args.number[FLAG_LIMIT] : DEFAULT_RESULT_ROWS;

    if ((limited || k->args.format == VIEW_TABLE) && report.results_n > limit)
        report.results_n = (uint32_t)limit;
    view_response(&k->out, WIRE_HEALTH_REPORT, &report, kith_style(k, VIEW_ONE));
    status = kith_print(k);
    if (!is_table_format(k) || limited)
        return status;
    if (report.results_n < response->results_n)
        kith_progress("showing the newest of %u results; -n %u shows all", response->results_n,
                      response->results_n);
    else if (report.kind == HEALTH_SUBJECT_SERVICE && report.items_n)
        kith_progress("for the uptime and recent checks of an instance, run: kith debug health %s",
                      arena_str(&k->mem, report.items[0].name));
    return status;
}

static uint32_t count_passed(const struct check_results *response)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < response->results_n; i++)
        count += response->results[i].ok && !response->results[i].problem.len;
    return count;
}

int kith_check(struct kith *k)
{
    struct check_now request = {.target = bytes_str(kith_word(k, 0))};
    int status;
    const struct check_results *response = cli_request_long(
        k, WIRE_CHECK_NOW, &request, WIRE_CHECK_RESULTS, CHECK_TIMEOUT_MS, &status);

    if (!response)
        return status;
    view_response(&k->out, WIRE_CHECK_RESULTS, response, kith_style(k, VIEW_LIST));
    status = kith_print(k);
    if (status == KITH_DONE && count_passed(response) < response->results_n)
        return kith_failed("%u of %u checks did not pass",
                           response->results_n - count_passed(response), response->results_n);
    return status;
}
