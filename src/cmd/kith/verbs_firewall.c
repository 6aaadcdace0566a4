/* `kith cluster firewall`. */
#include "cmd/kith/cli_request.h"
#include "cmd/kith/verbs.h"
#include "core/wire/gen/firewall.h"

static int cmd_firewall(struct kith *k)
{
    return cli_request_show(k, WIRE_GET_FIREWALL, &(struct get_firewall){0}, WIRE_FIREWALL_INFO,
                            VIEW_ONE);
}

static int change_firewall(struct kith *k, enum firewall_action action)
{
    const struct args *a = &k->args;
    struct bytes *ranges = arena_array(&k->mem, (size_t)a->words_n + 1, sizeof(*ranges));
    struct put_firewall r = {.action = action,
                             .ranges = ranges,
                             .ranges_n = (uint32_t)a->words_n,
                             .for_ms = (uint64_t)a->number[FLAG_FOR]};
    struct wire_error err;

    for (int i = 0; i < a->words_n; i++)
        ranges[i] = bytes_str(a->words[i]);
    if (args_has(a, FLAG_FOR) && a->number[FLAG_FOR] <= 0)
        return kith_usage(k, "--for takes a duration such as 15m");
    if (wire_check(&put_firewall_struct, &r, &err))
        return kith_usage(k, "%s: %s", err.field, err.why);
    int status = cli_parse_ack(k, &r.ack);

    return status ? status : cli_request_show(k, WIRE_PUT_FIREWALL, &r, WIRE_DONE, VIEW_LIST);
}

static int cmd_firewall_on(struct kith *k)
{
    return change_firewall(k, FIREWALL_ACTION_ON);
}

static int cmd_firewall_off(struct kith *k)
{
    return change_firewall(k, FIREWALL_ACTION_OFF);
}

static int cmd_firewall_open(struct kith *k)
{
    return change_firewall(k, FIREWALL_ACTION_OPEN);
}

static const struct verb verbs[] = {
    {"firewall on", "[RANGE...]", 0, PUT_FIREWALL_RANGES_MAX_ITEMS, F(ACK),
     "close the cluster's ports to all but the members and these ranges",
     "Name the addresses or CIDR ranges from which you or CI use `kith -a HOST`. ssh is not affected.\n"
     "The ranges replace the previous ones, and `none` removes those. It also ends all openings.\n",
     "kith cluster firewall on 198.51.100.0/24", cmd_firewall_on},
    {"firewall open", "[RANGE...]", 0, PUT_FIREWALL_RANGES_MAX_ITEMS, F(FOR) | F(ACK),
     "admit these ranges, or everyone, for a limited time",
     "Run it before a host joins by hand; `kith setup USER@HOST` does so itself. The opening lasts for\n"
     "15m or --for, at most 24h.\n",
     "kith cluster firewall open 203.0.113.7 --for 10m", cmd_firewall_open},
    {"firewall off", "", 0, 0, F(ACK), "open the cluster's ports to everyone again",
     "It needs no majority, so it also works on a host that is cut off. The allowed ranges are kept.\n",
     "kith cluster firewall off", cmd_firewall_off},
    {"firewall", "", 0, 0, 0, "show who may connect to the cluster's ports", NULL,
     "kith cluster firewall", cmd_firewall},
};

const struct verb_table verbs_of_firewall = {verbs, sizeof(verbs) / sizeof(*verbs)};
