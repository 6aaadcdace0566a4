/* Sends these rules over netlink, because running nft would slow down the start of every container:
 *
 *     output:       ip daddr 127.0.0.11 th dport 53 dnat to RESOLVER
 *     postrouting:  ip daddr RESOLVER   th dport 53 snat to CONTAINER
 */
#include "workload/runner/dns_redirect.h"

#include "workload/runtime/netdev.h"

#include <arpa/inet.h>
#include <linux/ip.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter_ipv4.h>
#include <linux/udp.h>
#include <stddef.h>

#define TABLE    "kith"
#define DNS_PORT 53

/* A chain with a single rule. */
struct nat_chain {
    const char *name;
    uint32_t hook;
    int32_t priority;
    enum nft_nat_types type;
    uint32_t destination, translate_to;
};

/* The open attributes of an expression. */
struct expression {
    size_t element, data;
};

static void put_be32(struct netlink *n, uint16_t type, uint32_t value)
{
    netlink_put_u32(n, type, htonl(value));
}

static void put_value(struct netlink *n, uint16_t type, struct bytes value)
{
    size_t nest = netlink_nest(n, type);

    netlink_put(n, NFTA_DATA_VALUE, value.data, value.len);
    netlink_nest_end(n, nest);
}

static struct expression begin_expression(struct netlink *n, const char *name)
{
    size_t element = netlink_nest(n, NFTA_LIST_ELEM);

    netlink_put_str(n, NFTA_EXPR_NAME, name);
    return (struct expression){element, netlink_nest(n, NFTA_EXPR_DATA)};
}

static void end_expression(struct netlink *n, struct expression e)
{
    netlink_nest_end(n, e.data);
    netlink_nest_end(n, e.element);
}

static void put_match(struct netlink *n, enum nft_payload_bases header, uint32_t offset,
                      struct bytes value)
{
    struct expression e = begin_expression(n, "payload");

    put_be32(n, NFTA_PAYLOAD_DREG, NFT_REG_1);
    put_be32(n, NFTA_PAYLOAD_BASE, header);
    put_be32(n, NFTA_PAYLOAD_OFFSET, offset);
    put_be32(n, NFTA_PAYLOAD_LEN, (uint32_t)value.len);
    end_expression(n, e);
    e = begin_expression(n, "cmp");
    put_be32(n, NFTA_CMP_SREG, NFT_REG_1);
    put_be32(n, NFTA_CMP_OP, NFT_CMP_EQ);
    put_value(n, NFTA_CMP_DATA, value);
    end_expression(n, e);
}

static void put_nat(struct netlink *n, const struct nat_chain *chain)
{
    uint32_t address = htonl(chain->translate_to);
    struct expression e = begin_expression(n, "immediate");

    put_be32(n, NFTA_IMMEDIATE_DREG, NFT_REG_1);
    put_value(n, NFTA_IMMEDIATE_DATA, bytes_of(&address, sizeof address));
    end_expression(n, e);
    e = begin_expression(n, "nat");
    put_be32(n, NFTA_NAT_TYPE, chain->type);
    put_be32(n, NFTA_NAT_FAMILY, NFPROTO_IPV4);
    put_be32(n, NFTA_NAT_REG_ADDR_MIN, NFT_REG_1);
    end_expression(n, e);
}

static void begin_object(struct netlink *n, enum nf_tables_msg_types type)
{
    struct nfgenmsg header = {.nfgen_family = NFPROTO_IPV4};

    netlink_append(n, (uint16_t)(NFNL_SUBSYS_NFTABLES << 8 | type), NLM_F_CREATE, &header,
                   sizeof header);
}

static void add_rule(struct netlink *n, const struct nat_chain *chain)
{
    uint32_t destination = htonl(chain->destination);
    uint16_t port = htons(DNS_PORT);

    begin_object(n, NFT_MSG_NEWRULE);
    netlink_put_str(n, NFTA_RULE_TABLE, TABLE);
    netlink_put_str(n, NFTA_RULE_CHAIN, chain->name);
    size_t list = netlink_nest(n, NFTA_RULE_EXPRESSIONS);

    put_match(n, NFT_PAYLOAD_NETWORK_HEADER, offsetof(struct iphdr, daddr),
              bytes_of(&destination, sizeof destination));
    /* TCP has the port at the same offset. */
    put_match(n, NFT_PAYLOAD_TRANSPORT_HEADER, offsetof(struct udphdr, dest),
              bytes_of(&port, sizeof port));
    put_nat(n, chain);
    netlink_nest_end(n, list);
}

static void add_chain(struct netlink *n, const struct nat_chain *chain)
{
    begin_object(n, NFT_MSG_NEWCHAIN);
    netlink_put_str(n, NFTA_CHAIN_TABLE, TABLE);
    netlink_put_str(n, NFTA_CHAIN_NAME, chain->name);
    netlink_put_str(n, NFTA_CHAIN_TYPE, "nat");
    size_t hook = netlink_nest(n, NFTA_CHAIN_HOOK);

    put_be32(n, NFTA_HOOK_HOOKNUM, chain->hook);
    put_be32(n, NFTA_HOOK_PRIORITY, (uint32_t)chain->priority);
    netlink_nest_end(n, hook);
    add_rule(n, chain);
}

static int create_table(struct netlink *n, const struct network_start *net)
{
    struct nfgenmsg batch = {.res_id = htons(NFNL_SUBSYS_NFTABLES)};

    netlink_begin_batch(n);
    netlink_append(n, NFNL_MSG_BATCH_BEGIN, /* flags= */ 0, &batch, sizeof batch);
    begin_object(n, NFT_MSG_NEWTABLE);
    netlink_put_str(n, NFTA_TABLE_NAME, TABLE);
    add_chain(n, &(struct nat_chain){.name = "output",
                                     .hook = NF_INET_LOCAL_OUT,
                                     .priority = NF_IP_PRI_NAT_DST,
                                     .type = NFT_NAT_DNAT,
                                     .destination = DNS_REDIRECT_ADDRESS,
                                     .translate_to = net->resolver});
    add_chain(n, &(struct nat_chain){.name = "postrouting",
                                     .hook = NF_INET_POST_ROUTING,
                                     .priority = NF_IP_PRI_NAT_SRC,
                                     .type = NFT_NAT_SNAT,
                                     .destination = net->resolver,
                                     .translate_to = net->address});
    netlink_request_ack(n); /* older kernels do not acknowledge the end of a batch */
    netlink_append(n, NFNL_MSG_BATCH_END, /* flags= */ 0, &batch, sizeof batch);
    return netlink_call(n, /* visit= */ NULL, /* arg= */ NULL);
}

int dns_redirect_install(const struct network_start *net, const char *link)
{
    struct netlink n;
    int error = netlink_open(&n, NETLINK_NETFILTER, /* groups= */ 0);

    if (!error)
        error = create_table(&n, net);
    netlink_close(&n);
    /* A query still has a loopback source when it is routed. */
    return error ? error : netdev_sysctl("1", "ipv4/conf/%s/route_localnet", link);
}
