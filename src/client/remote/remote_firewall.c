#include "client/remote/remote_firewall.h"

#include "client/remote/address_plan.h"
#include "client/remote/remote_steps.h"
#include "lib/base/ipaddr.h"

#include <string.h>

/* The member may run release 0.4.0, which knows only this name of the command. */
#define OPEN_COMMAND "env KITH_DIR=/nonexistent xargs -r kith -a /run/kith/kithd.sock firewall open"

static void read_inspection(struct provision *p, struct provision_host *h)
{
    struct buf output = {0}, errors = {0};
    bool ok = ssh_finish(&h->session, &output, &errors) == 0;

    if (!ok && p->open_firewall)
        steps_fail(p, "%s: cannot open its firewall:\n%s", h->name, buf_cstr(&errors));
    else if (!ok)
        steps_progress(p, "warning: the firewall of %s is not checked: %s", h->name,
                       buf_cstr(&errors));
    h->inspection = host_facts_parse_inspection(buf_bytes(&output), &p->mem);
    for (uint32_t i = 0; i < h->inspection.notes_n; i++)
        steps_progress(p, "%s: %s", h->name, h->inspection.notes[i]);
    buf_deinit(&output);
    buf_deinit(&errors);
}

bool remote_firewall_inspect(struct provision *p)
{
    FOR_HOSTS (h, p) {
        if (h->is_named)
            steps_start(p, h, p->open_firewall ? "kith remote open" : "kith remote inspect", -1);
    }
    FOR_HOSTS (h, p) {
        if (h->is_named)
            read_inspection(p, h);
    }
    return !p->errors.len;
}

static bool is_obstacle(const struct provision *p, const struct provision_host *h)
{
    return address_plan_count_blocked(p, h) ||
           (steps_is_new(h) && (h->inspection.blocks_containers || p->hosts_n == 1));
}

bool remote_firewall_review(struct provision *p)
{
    struct buf text = {0};
    bool stops = false;

    FOR_HOSTS (h, p) {
        const struct host_inspection *found = &h->inspection;

        if (!found->commands_n)
            continue;
        stops |= is_obstacle(p, h);
        buf_printf(&text, "%s: %s lacks rules for Kith. Run there, as root:\n", h->name,
                   found->firewall);
        for (uint32_t i = 0; i < found->commands_n; i++)
            buf_printf(&text, "    %s\n", found->commands[i]);
    }
    if (text.len)
        buf_str(&text, "Or repeat this command with --open-firewall, which runs them");
    if (stops)
        failed_checks_add(&p->refusals, "%s", buf_cstr(&text));
    else if (text.len)
        steps_progress(p, "warning: %s", buf_cstr(&text));
    buf_deinit(&text);
    return !p->errors.len;
}

/* ---- the cluster's own firewall ---- */

/* `text` is ADDRESS, ADDRESS/BITS or NULL. */
static void add_address(struct buf *lines, const char *text)
{
    struct bytes address = text ? bytes_of(text, strcspn(text, "/")) : (struct bytes){0};

    if (ipaddr_scope(address) >= IPADDR_PRIVATE && ipaddr_is_plain_range(address))
        buf_printf(lines, BYTES_FMT "\n", BYTES_ARG(address));
}

/* If a member may move to another network, the others will test it from their addresses there. */
static void list_unknown_sources(struct provision *p, struct buf *lines)
{
    bool may_move = false;

    FOR_HOSTS (h, p)
        may_move |=
            h->is_named && steps_is_member(h) && (p->bind || h->advertise || h->state.lost_address);
    FOR_HOSTS (h, p) {
        if (!may_move && !steps_is_new(h))
            continue;
        for (uint32_t i = 0; i < h->state.addresses_n; i++)
            add_address(lines, h->state.addresses[i]);
        add_address(lines, h->advertise);
        add_address(lines, ssh_resolve_ipv4(&h->ssh, &p->mem));
    }
}

/* Each member gets the command, because one whose address is gone hears nothing from the others. */
bool remote_firewall_admit(struct provision *p)
{
    struct buf lines = {0};
    bool restricts = false;

    FOR_HOSTS (h, p)
        restricts |= h->state.restricts_ports;
    if (restricts)
        list_unknown_sources(p, &lines);
    if (!lines.len)
        return true;
    steps_progress(
        p, "opening the cluster's firewall to the addresses of these hosts. If one is "
           "behind NAT and reaches no member, run `kith cluster firewall open` and repeat this");
    FOR_HOSTS (h, p) {
        if (!h->state.restricts_ports)
            continue;
        steps_start(p, h, OPEN_COMMAND, -1);
        ssh_send(&h->session, buf_bytes(&lines));
        ssh_send_end(&h->session);
    }
    FOR_HOSTS (h, p) {
        if (h->state.restricts_ports)
            steps_finish(p, h, "cannot open the cluster's firewall",
                         "See `kith cluster firewall`.");
    }
    buf_deinit(&lines);
    return !p->errors.len;
}
