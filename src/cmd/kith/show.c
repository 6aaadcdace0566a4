/* Simple read-only commands. */
#include "cmd/kith/cli_request.h"
#include "cmd/kith/deploy/files.h"

#include <stdlib.h>
#include <string.h>

static struct bytes arg_bytes(const struct kith *k, int i)
{
    const char *text = kith_word(k, i);

    return text ? bytes_str(text) : (struct bytes){0};
}

static int compare_names(const void *a, const void *b)
{
    const struct member_info *x = a, *y = b;
    int order = bytes_compare(x->name, y->name);

    return order != 0 ? order : ulid_compare(&x->id, &y->id);
}

static int compare_states(const void *a, const void *b)
{
    const struct member_info *x = a, *y = b;

    return x->state != y->state ? (int)x->state - (int)y->state : compare_names(a, b);
}

/* An unknown RTT sorts last. */
static uint64_t rtt_sort_key(const struct member_info *m)
{
    uint64_t rtt_us = m->rtt_us > 0 ? m->rtt_us : m->rtt_estimate_us;

    return rtt_us > 0 ? rtt_us : UINT64_MAX;
}

static int compare_rtts(const void *a, const void *b)
{
    uint64_t x = rtt_sort_key(a), y = rtt_sort_key(b);

    return x != y ? (x < y ? -1 : 1) : compare_names(a, b);
}

int kith_members(struct kith *k)
{
    struct get_members request = {.all = args_has(&k->args, FLAG_ALL), .missing = true};
    const char *sort = k->args.text[FLAG_SORT];
    int (*order)(const void *, const void *) = NULL;
    int status;

    if (sort) {
        order = strcmp(sort, "name") == 0    ? compare_names
                : strcmp(sort, "state") == 0 ? compare_states
                : strcmp(sort, "rtt") == 0   ? compare_rtts
                                             : NULL;
        if (!order)
            return kith_usage(k, "--sort %s: expected name, state or rtt", sort);
    }
    const struct member_list *response =
        cli_request(k, WIRE_GET_MEMBERS, &request, WIRE_MEMBER_LIST, &status);

    if (!response)
        return status;
    struct member_info *members = arena_array(&k->mem, response->members_n, sizeof(*members));
    if (response->members_n > 0)
        memcpy(members, response->members, response->members_n * sizeof(*members));
    if (order && response->members_n > 0)
        qsort(members, response->members_n, sizeof(*members), order);
    struct member_list list = {.members = members, .members_n = response->members_n};

    view_response(&k->out, WIRE_MEMBER_LIST, &list, kith_style(k, VIEW_LIST));
    return kith_print(k);
}

int kith_rtt(struct kith *k)
{
    struct get_rtt request = {.from = arg_bytes(k, 0), .to = arg_bytes(k, 1)};
    bool object = request.to.len > 0 && k->args.format != VIEW_TABLE && k->args.format != VIEW_WIDE;

    return cli_request_show(k, WIRE_GET_RTT, &request, WIRE_RTTS, object ? VIEW_ONE : VIEW_LIST);
}

int kith_info(struct kith *k)
{
    return cli_request_show(k, WIRE_GET_INFO, &(struct get_info){0}, WIRE_INFO, VIEW_ONE);
}

int kith_services(struct kith *k)
{
    return cli_request_show(k, WIRE_GET_SERVICES, &(struct get_services){0}, WIRE_SERVICES,
                            VIEW_LIST);
}

int kith_instances(struct kith *k)
{
    struct get_instances request = {.service = arg_bytes(k, 0),
                                    .all = args_has(&k->args, FLAG_ALL)};

    return cli_request_show(k, WIRE_GET_INSTANCES, &request, WIRE_INSTANCES, VIEW_LIST);
}

int kith_endpoints(struct kith *k)
{
    struct get_endpoints request = {.service = arg_bytes(k, 0)};
    int status;
    const struct endpoints *response =
        cli_request(k, WIRE_GET_ENDPOINTS, &request, WIRE_ENDPOINTS, &status);
    bool gateway_only = false;

    if (!response)
        return status;
    for (uint32_t i = 0; i < response->endpoints_n; i++)
        gateway_only |= response->endpoints[i].gateway_only;
    if (gateway_only)
        kith_progress(
            "only calls through the gateways reach the private addresses of another cluster");
    view_response(&k->out, WIRE_ENDPOINTS, response, kith_style(k, VIEW_LIST));
    return kith_print(k);
}

int kith_commands(struct kith *k)
{
    struct get_commands request = {.limit = (uint32_t)k->args.number[FLAG_LIMIT]};

    if (k->args.words_n && ulid_parse(&request.id, arg_bytes(k, 0)))
        return kith_usage(
            k, "'%s' is not a command id: an id has 26 characters, as `kith change ls` prints them",
            kith_word(k, 0));
    return cli_request_show(k, WIRE_GET_COMMANDS, &request, WIRE_COMMANDS,
                            k->args.words_n ? VIEW_ONE : VIEW_LIST);
}

int kith_conflicts(struct kith *k)
{
    struct get_conflicts request = {0};
    int status = cli_request_show(k, WIRE_GET_CONFLICTS, &request, WIRE_CONFLICT_LIST, VIEW_LIST);

    if (status == KITH_DONE && (k->args.format == VIEW_TABLE || k->args.format == VIEW_WIDE))
        kith_progress("these are the conflicts that this host detected; other hosts may have more: "
                      "`kith -a HOST change conflicts`");
    return status;
}

int kith_rollout(struct kith *k)
{
    return cli_request_show(k, WIRE_GET_ROLLOUT, &(struct get_rollout){.service = arg_bytes(k, 0)},
                            WIRE_ROLLOUT, VIEW_ONE);
}

int kith_why(struct kith *k)
{
    struct get_why request = {.target = arg_bytes(k, 0)};

    return cli_request_show(k, WIRE_GET_WHY, &request, WIRE_WHY, VIEW_ONE);
}

int kith_why_not(struct kith *k)
{
    struct get_why_not request = {.service = arg_bytes(k, 0)};

    if (k->args.words_n > 1)
        request.node = arg_bytes(k, 1);
    else if (!strchr(kith_word(k, 0), '@'))
        return kith_usage(k, "expected SERVICE HOST, or SERVICE@CLUSTER");
    return cli_request_show(k, WIRE_GET_WHY_NOT, &request, WIRE_WHY, VIEW_ONE);
}

static int what_if_apply(struct kith *k)
{
    struct service_file file;
    struct arena mem = {0};
    int status = files_read(k, &file, &mem, "");

    if (status == KITH_DONE)
        status = cli_request_show(k, WIRE_GET_WHAT_IF,
                                  &(struct get_what_if){.specs = file.specs, .specs_n = file.count},
                                  WIRE_WHY, VIEW_ONE);
    arena_deinit(&mem);
    return status;
}

int kith_what_if(struct kith *k)
{
    struct bytes hosts[GET_WHAT_IF_LOST_HOSTS_MAX_ITEMS];
    struct get_what_if request = {.lost_hosts = hosts};
    bool lose = args_has(&k->args, FLAG_LOSE);

    if (lose == args_has(&k->args, FLAG_APPLY))
        return kith_usage(
            k,
            "give a scenario: `kith debug what-if --lose HOST...`, or `kith debug what-if --apply FILE...`");
    if (!lose)
        return what_if_apply(k);
    if (k->args.words_n > GET_WHAT_IF_LOST_HOSTS_MAX_ITEMS)
        return kith_usage(k, "at most %d hosts at a time", GET_WHAT_IF_LOST_HOSTS_MAX_ITEMS);
    for (int i = 0; i < k->args.words_n; i++)
        hosts[request.lost_hosts_n++] = arg_bytes(k, i);
    return cli_request_show(k, WIRE_GET_WHAT_IF, &request, WIRE_WHY, VIEW_ONE);
}

int kith_exposure(struct kith *k)
{
    return cli_request_show(k, WIRE_GET_WHAT_IF, &(struct get_what_if){0}, WIRE_WHY, VIEW_ONE);
}

int kith_ports(struct kith *k)
{
    return cli_request_show(k, WIRE_GET_PORTS, &(struct get_ports){0}, WIRE_PORT_LIST, VIEW_LIST);
}
