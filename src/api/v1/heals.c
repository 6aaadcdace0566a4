/* Kith's own API: what is mended by itself (docs/guides/operate/auto-remediation.md). */
#include "api/v1/native.h"
#include "api/v1/native_ask.h"
#include "spec/heal_file.h"

static void switch_it(struct exchange *x, bool on)
{
    native_ask(x, WIRE_PUT_HEAL_FLOWS,
               &(struct put_heal_flows){.only_on = true, .flows = {.on = on}}, native_one);
}

void native_heal_on(struct exchange *x)
{
    switch_it(x, true);
}

void native_heal_off(struct exchange *x)
{
    switch_it(x, false);
}

static int read_flows(void *ret, struct bytes text, struct arena *mem, struct spec_errors *errors)
{
    return heal_file_read(ret, text, mem, errors);
}

void native_put_heal_flows(struct exchange *x)
{
    struct put_heal_flows request = {0};

    if (native_file(x, read_flows, &request.flows, sizeof(request.flows)))
        native_ask(x, WIRE_PUT_HEAL_FLOWS, &request, native_one);
}

void native_check_heal_flows(struct exchange *x)
{
    struct heal_flows flows = {0};

    if (native_file(x, read_flows, &flows, sizeof(flows)))
        native_answer(x, 200, json_pack("{s:I}", "flows", (json_int_t)flows.flows_n));
}
