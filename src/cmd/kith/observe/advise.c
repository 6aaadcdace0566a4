/* `kith metrics advise`: recommends resource requests and moves from the measured usage, and forecasts full disks. */
#include "client/admin/history_query.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/object.h"
#include "formats/view/traffic_fields.h"
#include "metrics/analysis/right_sizing.h"

#include <stdio.h>

#define HOSTS_MAX 64u

struct advise {
    struct kith *k;
    const struct member_info *hosts[HOSTS_MAX];
    uint32_t hosts_n;
    struct right_sizing_total total;
    uint32_t changes; /* resize requests sent */
};

static const struct history_values *query_host(struct kith *k, struct get_history query,
                                               const struct member_info *host)
{
    return history_query_host(&k->conn, query, &host->id, cli_timeout_ms(k, CONN_TIMEOUT_MS));
}

static int apply_advice(struct advise *a, const struct right_sizing *sizing)
{
    struct change request = {
        .id = connection_new_id(),
        .kind = COMMAND_KIND_RESIZE,
        .service = sizing->service->name,
        .cpu_millis = sizing->cpu_millis == METRIC_NONE ? 0 : sizing->cpu_millis,
        .memory_bytes = sizing->memory_bytes == METRIC_NONE ? 0 : sizing->memory_bytes,
        .why = bytes_str("recommended from measured usage")};

    if (!right_sizing_differs(sizing))
        return KITH_DONE;
    a->changes++;
    return cli_request_show(a->k, WIRE_CHANGE, &request, WIRE_CHANGED, VIEW_ONE);
}

static const struct service_info *fetch_service(struct kith *k, struct bytes name)
{
    const struct services *all =
        connection_query(&k->conn, WIRE_GET_SERVICES, &(struct get_services){.service = name},
                         WIRE_SERVICES, cli_timeout_ms(k, CONN_TIMEOUT_MS));

    return all && all->services_n && all->services[0].spec ? &all->services[0] : NULL;
}

static int find_hosts(struct advise *a)
{
    int status = KITH_DONE;
    const struct member_list *all =
        cli_request(a->k, WIRE_GET_MEMBERS, &(struct get_members){0}, WIRE_MEMBER_LIST, &status);

    for (uint32_t i = 0; all && i < all->members_n && a->hosts_n < HOSTS_MAX; i++) {
        if (all->members[i].state == MEMBER_STATE_ALIVE)
            a->hosts[a->hosts_n++] = &all->members[i];
    }
    return status;
}

static int advise_service(struct advise *a, const struct service_info *s, json_t *list)
{
    struct right_sizing sizing;

    right_sizing_init(&sizing, s);
    for (uint32_t i = 0; i < a->hosts_n; i++) {
        const struct history_values *response =
            query_host(a->k, right_sizing_query(&sizing, &a->k->mem), a->hosts[i]);

        if (response)
            right_sizing_add_host(&sizing, response);
    }
    if (args_has(&a->k->args, FLAG_APPLY))
        return apply_advice(a, &sizing);
    right_sizing_add_to_total(&a->total, &sizing);
    if (args_has(&a->k->args, FLAG_FILE))
        right_sizing_print_file(&a->k->out, &sizing);
    else if (object_is_requested(a->k))
        json_array_append_new(list, right_sizing_json(&sizing));
    else
        right_sizing_print_row(&a->k->out, &sizing);
    return KITH_DONE;
}

static void show_disks(const struct advise *a, json_t *list)
{
    struct capacity_full full;

    for (uint32_t i = 0; i < a->hosts_n; i++) {
        const struct history_values *response = query_host(
            a->k, right_sizing_disk_query(clock_wall_us() / KITH_MS, &a->k->mem), a->hosts[i]);

        if (!response || !right_sizing_forecast_disk(&full, response, &a->k->mem))
            continue;
        if (object_is_requested(a->k))
            json_array_append_new(list, right_sizing_disk_json(a->hosts[i]->name, &full));
        else
            right_sizing_print_disk(&a->k->out, a->hosts[i]->name, &full);
    }
}

static int advise_resources(struct kith *k)
{
    const char *word = kith_word(k, 0);
    struct advise a = {.k = k};
    bool apply = args_has(&k->args, FLAG_APPLY), file = args_has(&k->args, FLAG_FILE) || apply;
    int status = find_hosts(&a);
    struct get_services request = {.service = word ? bytes_str(word) : (struct bytes){0}};
    const struct services *all =
        status ? NULL : cli_request(k, WIRE_GET_SERVICES, &request, WIRE_SERVICES, &status);

    if (!all)
        return status;
    json_t *list = json_array();

    if (!file && !object_is_requested(k))
        right_sizing_print_titles(&k->out);
    for (uint32_t i = 0; i < all->services_n; i++) {
        const struct service_info *s = fetch_service(k, all->services[i].name);

        if (s && s->spec->job.kind == JOB_KIND_NONE)
            status = advise_service(&a, s, list) ? KITH_FAILED : status;
    }
    if (apply ? !a.changes && !status : file && !k->out.len)
        fputs("kith: nothing to change: the resource requests fit, or there is less than a day "
              "of history\n",
              stderr);
    if (!file && !object_is_requested(k))
        right_sizing_print_total(&k->out, &a.total);
    if (!word && !file)
        show_disks(&a, list);
    if (object_is_requested(k) && !file)
        object_show(k, list);
    else
        json_decref(list);
    return apply ? status : kith_print(k);
}

static int advise_placement(struct kith *k)
{
    int status;

    if (k->args.words_n || args_has(&k->args, FLAG_APPLY) || args_has(&k->args, FLAG_FILE))
        return kith_usage(
            k,
            "--placement takes no SERVICE, --apply or --file: to have a service moved, set `place: {follow_traffic: true}`");
    const struct placement_advice *advice =
        cli_request(k, WIRE_GET_PLACEMENT_ADVICE, &(struct get_placement_advice){0},
                    WIRE_PLACEMENT_ADVICE, &status);

    if (!advice)
        return status;
    if (object_is_requested(k))
        view_response(&k->out, WIRE_PLACEMENT_ADVICE, advice, kith_style(k, VIEW_ONE));
    else
        traffic_print_advice(&k->out, advice);
    return kith_print(k);
}

int kith_advise(struct kith *k)
{
    return args_has(&k->args, FLAG_PLACEMENT) ? advise_placement(k) : advise_resources(k);
}
