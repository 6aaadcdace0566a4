#include "client/remote/remote_firewall.h"

#include "client/remote/address_plan.h"
#include "client/remote/remote_steps.h"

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
        steps_refuse(p, "%s", buf_cstr(&text));
    else if (text.len)
        steps_progress(p, "warning: %s", buf_cstr(&text));
    buf_deinit(&text);
    return !p->errors.len;
}
