/* `kith host reboot`. */
#include "cmd/kith/cli_request.h"
#include "cmd/kith/object.h"
#include "cmd/kith/verbs.h"

#include <string.h>

static int show_plan(struct kith *k, const struct start_reboot *request)
{
    int status;
    const struct operation_list *plan =
        cli_request(k, WIRE_START_REBOOT, request, WIRE_OPERATION_LIST, &status);

    if (!plan)
        return status;
    json_t *lines = json_array();

    for (uint32_t i = 0; plan->operations_n && i < plan->operations->log_n; i++) {
        struct bytes line = plan->operations->log[i].text;

        json_array_append_new(lines, json_string(arena_str(&k->mem, line)));
        if (!object_is_requested(k))
            buf_printf(&k->out, BYTES_FMT "\n", BYTES_ARG(line));
    }
    if (object_is_requested(k))
        object_show(k, json_pack("{sO}", "plan", lines));
    json_decref(lines);
    return kith_print(k);
}

static int cmd_reboot(struct kith *k)
{
    struct operation_client c = cli_make_operation_client(k);
    struct bytes *hosts = arena_array(&k->mem, ARGS_WORDS_MAX, sizeof(*hosts));
    struct start_reboot request = {.id = connection_new_id(),
                                   .hosts = hosts,
                                   .all = args_has(&k->args, FLAG_ALL),
                                   .allow_downtime = args_has(&k->args, FLAG_ALLOW_DOWNTIME),
                                   .dry_run = args_has(&k->args, FLAG_DRY_RUN),
                                   .timeout_ms = operation_client_timeout_ms(&c)};

    for (const char *host; (host = kith_word(k, (int)request.hosts_n)) != NULL;)
        hosts[request.hosts_n++] = bytes_str(host);
    c.outlasts_hosts = true;
    return request.dry_run ? show_plan(k, &request)
                           : operation_client_start(&c, WIRE_START_REBOOT, &request, &request.id);
}

static int cmd_reboot_window(struct kith *k)
{
    const char *cron = kith_word(k, 0);
    int64_t length_ms = k->args.number[FLAG_FOR];
    struct put_reboot_window request = {.cron = bytes_str(strcmp(cron, "off") == 0 ? "" : cron),
                                        .length_ms = length_ms > UINT32_MAX ? UINT32_MAX
                                                                            : (uint32_t)length_ms,
                                        .allow_downtime = args_has(&k->args, FLAG_ALLOW_DOWNTIME)};

    if (!*cron || (args_has(&k->args, FLAG_FOR) && !length_ms))
        return kith_usage(k, "give a line of crontab or off, and a length of at least 1m");
    return cli_request_show(k, WIRE_PUT_REBOOT_WINDOW, &request, WIRE_DONE, VIEW_ONE);
}

static const struct verb verbs[] = {
    {"reboot window", "SCHEDULE | off", 1, 1, F(FOR),
     "reboot the hosts that need it automatically, within a window",
     "SCHEDULE is a crontab line in UTC, and --for the length of the window; default: 2h. A host needs a\n"
     "reboot while it has the file /run/reboot-required. No host begins after the window has closed.\n"
     "--allow-downtime covers the services that would be down now, and no later ones. `kith status` shows\n"
     "when the window opens next.\n",
     "kith host reboot window '0 3 * * sun'", cmd_reboot_window},
    {"reboot", "[HOST...]", 0, ARGS_WORDS_MAX, F(ALL) | F(DRY_RUN) | F(DETACH),
     "reboot hosts one at a time",
     "By default these are the hosts that need a reboot. Each leaves DNS, waits until its records have\n"
     "expired, hands its instances and data over, and reboots. The next one follows once the cluster has\n"
     "recovered. Each wait is limited to 15m or --timeout, and then the round stops with an alert. It\n"
     "continues without this command: `kith cluster operations` shows it, and can cancel it.\n",
     "kith host reboot --all", cmd_reboot},
};

const struct verb_table verbs_of_reboots = {verbs, sizeof(verbs) / sizeof(*verbs)};
