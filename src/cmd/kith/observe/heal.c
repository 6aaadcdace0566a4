/* `kith cluster heal`: auto-remediation and its workflows. */
#include "cmd/kith/cli_request.h"
#include "cmd/kith/deploy/files.h"
#include "formats/spec/heal_file.h"

int kith_heal(struct kith *k)
{
    struct get_heals request = {.all = args_has(&k->args, FLAG_ALL)};
    int status;
    const struct heal_list *list =
        cli_request(k, WIRE_GET_HEALS, &request, WIRE_HEAL_LIST, &status);

    if (!list)
        return status;
    bool is_table = k->args.format == VIEW_TABLE || k->args.format == VIEW_WIDE;

    if (list->heals_n || !is_table)
        view_response(&k->out, WIRE_HEAL_LIST, list, kith_style(k, VIEW_LIST));
    status = kith_print(k);
    if (is_table && !list->enabled)
        kith_progress("auto-remediation is off: `kith cluster heal on` turns it on");
    else if (is_table && !list->heals_n)
        kith_progress("nothing needs remediation%s",
                      request.all ? ", and there were no earlier runs" : "");
    return status;
}

static int send_workflows(struct kith *k, const struct put_heal_flows *request)
{
    return cli_request_show(k, WIRE_PUT_HEAL_FLOWS, request, WIRE_DONE, VIEW_ONE);
}

int kith_heal_on(struct kith *k)
{
    return send_workflows(
        k, &(struct put_heal_flows){.toggle_only = true, .flows = {.enabled = true}});
}

int kith_heal_off(struct kith *k)
{
    return send_workflows(k, &(struct put_heal_flows){.toggle_only = true});
}

static int read_flows(void *ret, struct bytes text, struct arena *mem, struct spec_errors *errors)
{
    return heal_file_read(ret, text, mem, errors);
}

static int load_workflow_file(struct kith *k, struct heal_flows *ret, struct arena *mem)
{
    return files_read_other(kith_word(k, 0), read_flows, ret, mem,
                            "the workflows were not changed");
}

int kith_heal_flows(struct kith *k)
{
    bool file = args_has(&k->args, FLAG_FILE);
    struct put_heal_flows request = {0};
    struct arena mem = {0}; /* the file must outlive resets of k->mem */
    int status;

    if (kith_word(k, 0)) {
        status = load_workflow_file(k, &request.flows, &mem);
        if (status == KITH_DONE)
            status = send_workflows(k, &request);
        arena_deinit(&mem);
        return status;
    }
    const struct heal_flow_list *list = cli_request(
        k, WIRE_GET_HEAL_FLOWS, &(struct get_heal_flows){0}, WIRE_HEAL_FLOW_LIST, &status);

    if (!list)
        return status;
    if (file)
        heal_file_write(&k->out, list);
    else
        view_response(&k->out, WIRE_HEAL_FLOW_LIST, list, kith_style(k, VIEW_LIST));
    return kith_print(k);
}

int kith_heal_validate(struct kith *k)
{
    struct heal_flows flows = {0};
    int status = load_workflow_file(k, &flows, &k->mem);

    if (status)
        return status;
    buf_printf(&k->out, "%s: %u workflows, no errors\n", kith_word(k, 0), flows.flows_n);
    return kith_print(k);
}
