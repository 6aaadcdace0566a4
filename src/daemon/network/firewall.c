#include "daemon/network/firewall.h"

#include "daemon/network/network_tool.h"
#include "lib/os/log.h"
#include "workload/runtime/netdev.h"

#include <errno.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <string.h>

#define NFT(message) (NFNL_SUBSYS_NFTABLES << 8 | (message))

void firewall_init(struct firewall *f)
{
    *f = (struct firewall){.iptables_changed = true};
    /* Errors are ignored: without netlink, nft fails too and reports the cause. */
    (void)netlink_open(&f->requests, NETLINK_NETFILTER, /* groups= */ 0);
    (void)netlink_open(&f->watch, NETLINK_NETFILTER, 1u << (NFNLGRP_NFTABLES - 1));
}

void firewall_deinit(struct firewall *f)
{
    netlink_close(&f->requests);
    netlink_close(&f->watch);
    ruleset_deinit(&f->loaded);
}

/* ---- the table ---- */

static void take_print(void *arg, uint16_t type, struct bytes payload)
{
    struct table_print *print = arg;
    struct nfgenmsg header;

    if (type == NFT(NFT_MSG_NEWTABLE))
        netlink_get_fixed(netlink_header(payload, &header, sizeof header), NFTA_TABLE_HANDLE,
                          &print->handle, sizeof print->handle);
    else
        print->rules++;
}

static struct table_print read_print(struct firewall *f)
{
    struct nfgenmsg header = {.nfgen_family = NFPROTO_IPV4};
    struct table_print print = {0};

    netlink_begin(&f->requests, NFT(NFT_MSG_GETTABLE), 0, &header, sizeof header);
    netlink_put_str(&f->requests, NFTA_TABLE_NAME, RULESET_TABLE);
    (void)netlink_call(&f->requests, take_print, &print);
    netlink_begin(&f->requests, NFT(NFT_MSG_GETRULE), NLM_F_DUMP, &header, sizeof header);
    netlink_put_str(&f->requests, NFTA_RULE_TABLE, RULESET_TABLE);
    (void)netlink_call(&f->requests, take_print, &print);
    return print;
}

static int run_nft(const struct buf *text, struct buf *output)
{
    buf_reset(output);
    return network_tool_run((const char *[]){"nft", "-f", "-", NULL}, buf_bytes(text), output);
}

int firewall_apply(struct firewall *f, const struct network_plan *plan, const struct bytes *closed,
                   uint32_t closed_n, struct buf *why)
{
    struct ruleset wanted = {0};
    struct buf text = {0}, output = {0};
    int status = 1;

    ruleset_make(&wanted, plan);
    if (f->intact && f->loaded.block == plan->block) {
        ruleset_write_change(&text, &f->loaded, &wanted);
        status = text.len ? run_nft(&text, &output) : 0;
        if (status != 0)
            log_line(LOG_WARN_, "nft refused a change, so the whole table is loaded: " BYTES_FMT,
                     BYTES_ARG(network_tool_line(&output)));
    }
    for (int recreate = 0; recreate < 2 && status != 0; recreate++) {
        buf_reset(&text);
        ruleset_write(&text, &wanted, closed, closed_n, recreate);
        status = run_nft(&text, &output);
    }
    if (status == NETWORK_TOOL_MISSING)
        buf_str(why, "the program nft is missing; install the package nftables");
    else if (status != 0)
        buf_printf(why,
                   "nft cannot load the table (" BYTES_FMT "); the kernel needs nf_tables with NAT",
                   BYTES_ARG(network_tool_line(&output)));
    if (text.len)
        f->print = read_print(f);
    f->intact = status == 0 && f->print.rules > 0;
    ruleset_deinit(&f->loaded);
    f->loaded = wanted;
    buf_deinit(&text);
    buf_deinit(&output);
    return status != 0;
}

static void take_notification(void *arg, uint16_t type, struct bytes payload)
{
    struct firewall *f = arg;
    struct nfgenmsg header;
    /* Tables, chains and rules all have the name of the table as their first attribute. */
    struct bytes table = netlink_get(netlink_header(payload, &header, sizeof header), 1);

    if (type != NFT(NFT_MSG_NEWGEN) && bytes_equal(table, bytes_of("filter", sizeof "filter")))
        f->iptables_changed = true;
}

void firewall_notice(struct firewall *f)
{
    if (netlink_notifications(&f->watch, take_notification, f) == ENOBUFS)
        f->iptables_changed = true;
    struct table_print now = read_print(f);

    if (!f->intact || (now.handle == f->print.handle && now.rules == f->print.rules))
        return;
    log_line(LOG_WARN_,
             "another program changed the nftables table " RULESET_TABLE "; it is loaded again");
    f->intact = false;
}

/* ---- iptables ---- */

static const char *const admissions[][8] = {
    {"FORWARD", "-i", NETDEV_PREFIX "+"},
    {"FORWARD", "-o", NETDEV_PREFIX "+"},
    {"INPUT", "-i", NETDEV_VETH "+", "-m", "conntrack", "--ctstate", "DNAT"}, /* DNS and the mesh */
};

#define ADMISSIONS (sizeof admissions / sizeof *admissions)

static int run_iptables(const char *command, const char *const *rule, struct buf *output)
{
    const char *argv[16] = {"iptables", "-w", "5", command};
    size_t n = 4;

    while (*rule != NULL)
        argv[n++] = *rule++;
    if (strcmp(command, "-S") != 0) {
        argv[n++] = "-j";
        argv[n] = "ACCEPT";
    }
    buf_reset(output);
    return network_tool_run(argv, (struct bytes){0}, output);
}

/* Whether the chain has a policy or rules that may drop packets. */
static bool filters(const char *chain, struct buf *output)
{
    return run_iptables("-S", (const char *[]){chain, NULL}, output) == 0 &&
           (strstr(buf_cstr(output), " DROP") != NULL || strstr(buf_cstr(output), "-A ") != NULL);
}

void firewall_admit(struct firewall *f)
{
    struct buf output = {0};

    f->iptables_changed = false;
    for (size_t i = 0; i < ADMISSIONS; i++) {
        if (!filters(admissions[i][0], &output) || run_iptables("-C", admissions[i], &output) == 0)
            continue;
        if (run_iptables("-I", admissions[i], &output) != 0)
            log_line(LOG_WARN_,
                     "cannot allow the private networks in the iptables chain %s: " BYTES_FMT,
                     admissions[i][0], BYTES_ARG(network_tool_line(&output)));
    }
    buf_deinit(&output);
}

void firewall_remove(struct firewall *f)
{
    struct buf text = {0}, output = {0};

    buf_str(&text, "add table ip " RULESET_TABLE "\ndelete table ip " RULESET_TABLE "\n");
    (void)run_nft(&text, &output);
    for (size_t i = 0; i < ADMISSIONS; i++)
        (void)run_iptables("-D", admissions[i], &output);
    f->intact = false;
    f->iptables_changed = true;
    buf_deinit(&text);
    buf_deinit(&output);
}
