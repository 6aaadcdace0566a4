#include "core/network/ipv6_edge.h"

#include "core/network/ruleset.h"

#define TABLE "ip6 " RULESET_TABLE

/* kithv* are the containers' veth interfaces. On the link itself, a container may only discover its gateway. */
static const char chains[] =
    "set closed { type ifname; }\n"
    "chain guard { type filter hook prerouting priority raw;\n"
    "iif lo accept\n"
    "iifname \"kithv*\" icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } ip6 hoplimit 255 "
    "ip6 daddr { fe80::/10, ff02::/16 } accept\n"
    "ip6 daddr $range drop\n"
    "iifname != \"kithv*\" ip6 saddr $range drop\n"
    "iifname != \"kithv*\" accept\n"
    "ip6 saddr != $range drop\n"
    "ip6 daddr { fe80::/10, ff00::/8 } drop\n"
    "fib saddr . iif oif missing drop\n"
    "}\n"
    /* After `guard`, only replies that the NAT has translated back have such a destination. */
    "chain vouch { type filter hook prerouting priority filter;\n"
    "ip6 daddr $range meta mark set meta mark | $seen\n"
    "}\n"
    "chain forward { type filter hook forward priority filter;\n"
    "iifname \"kithv*\" ct state invalid drop\n"
    "ct state established,related accept\n"
    "oifname \"kith*\" drop\n"
    "ct status dnat accept\n"
    "iifname @closed drop\n"
    "}\n"
    "chain leaving { type nat hook postrouting priority srcnat;\n"
    "ip6 saddr $range masquerade\n"
    "}\n";

struct ipv6_address ipv6_edge_address(uint32_t ipv4)
{
    struct ipv6_address ret = {{0xfd, 0x3c, 0x91, 0xe7, 0x5a, 0xb2}};

    for (unsigned i = 0; i < 4; i++)
        ret.b[12 + i] = (uint8_t)(ipv4 >> (24 - 8 * i));
    return ret;
}

void ipv6_edge_write_ruleset(struct buf *out, const struct bytes *no_forward, uint32_t no_forward_n)
{
    buf_printf(out, "define range = " IPV6_EDGE_PREFIX "\ndefine seen = %u\n", RULESET_MARK);
    buf_printf(out, "add table " TABLE "\nflush table " TABLE "\ntable " TABLE " {\n%s}\n", chains);
    ruleset_write_closed(out, TABLE, no_forward, no_forward_n);
}
