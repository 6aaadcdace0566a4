#include "client/admin/host_report.h"

#include "client/admin/host_config.h"
#include "client/connection/connection.h"
#include "client/diagnose/host_checks.h"
#include "client/diagnose/host_programs.h"
#include "client/remote/bind_choice.h"
#include "client/remote/host_facts.h"
#include "lib/os/own_addr.h"
#include "workload/runtime/host_firewall.h"

#include <string.h>

void host_report_addresses(struct buf *out, struct arena *mem)
{
    struct config config = host_config_load(mem);
    struct host_settings s = host_config_get_address(&config, mem);

    bind_choice_list(out);
    if (s.bind)
        buf_printf(out, "bind=%s\nadvertise=%s\nlost_address=%s\n", s.bind, s.advertise,
                   own_addr_is_lost(s.bind) ? "yes" : "");
}

static void report_warnings(struct buf *out, const struct config *config)
{
    struct findings f = {0};

    host_programs_check(&f);
    host_check_ingress(&f, config, /* daemon= */ NULL, /* ingress= */ NULL);
    for (uint32_t i = 0; i < f.count; i++) {
        if (f.items[i].level >= FINDING_WARNING)
            buf_printf(out, "note=warning: " BYTES_FMT ". " BYTES_FMT "\n",
                       BYTES_ARG(f.items[i].text), BYTES_ARG(f.items[i].advice));
    }
    findings_deinit(&f);
}

int host_report_inspection(struct buf *out, bool open_firewall, struct arena *mem)
{
    struct config config = host_config_load(mem);
    struct host_firewall firewall = {0};
    struct buf why = {0};
    bool ok = host_firewall_inspect(&firewall, &config, &why) &&
              (!open_firewall || host_firewall_open(&firewall, &why));
    int status = ok || !open_firewall ? KITH_DONE : kith_failed("%s", buf_cstr(&why));
    char *rest = arena_str(mem, buf_bytes(&firewall.commands));

    if (!ok && !open_firewall)
        buf_printf(out, "note=warning: the firewall is not checked: %s\n", buf_cstr(&why));
    if (firewall.name)
        buf_printf(out, "firewall=%s\nblocks_containers=%s\n", firewall.name,
                   firewall.blocks_containers && !open_firewall ? "yes" : "");
    while (ok && rest && *rest)
        buf_printf(out, open_firewall ? "note=ran `%s`\n" : "command=%s\n", strsep(&rest, "\n"));
    report_warnings(out, &config);
    host_firewall_deinit(&firewall);
    buf_deinit(&why);
    return status;
}

int host_report_show_inspection(bool open_firewall, struct arena *mem)
{
    struct buf text = {0};
    int status = host_report_inspection(&text, open_firewall, mem);
    struct host_inspection found = host_facts_parse_inspection(buf_bytes(&text), mem);

    for (uint32_t i = 0; i < found.notes_n; i++)
        kith_progress("%s", found.notes[i]);
    if (found.commands_n)
        kith_progress("warning: %s lacks rules for Kith. Run `kith setup --open-firewall`, or:",
                      found.firewall);
    for (uint32_t i = 0; i < found.commands_n; i++)
        kith_progress("    %s", found.commands[i]);
    buf_deinit(&text);
    return status;
}
