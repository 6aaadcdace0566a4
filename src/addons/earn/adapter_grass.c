/* Grass has no documented API. Its dashboard makes these two requests, which may change at any time. Grass pays in
 * points. */
#include "addons/earn/adapter.h"
#include "addons/earn/raw_json.h"

#define SCALE 6

static struct bytes data_of(struct poll *p, struct bytes json)
{
    return poll_json_member(p, poll_json_member(p, json, "result"), "data");
}

static bool parse_user(struct poll *p, struct bytes json)
{
    struct bytes user = data_of(p, json),
                 id = raw_text(poll_json_member(p, user, "userId"), &p->mem);

    text_sanitize(p->reading.node, sizeof(p->reading.node), id);
    return id.len > 0 && poll_add_amount(p, &p->reading.counted, user, "totalPoints", SCALE);
}

static bool parse_devices(struct poll *p, struct bytes json)
{
    struct reading *r = &p->reading;
    struct bytes devices = data_of(p, json), device;
    size_t at = 0;

    for (; raw_next_item(devices, &at, &device, &p->mem); r->peers++) {
        r->uptime_s += poll_read_count(p, device, "aggUptime");
        r->uptime_s = r->uptime_s < EARN_COUNT_MAX ? r->uptime_s : EARN_COUNT_MAX;
    }
    if (!r->peers)
        poll_set_remark(p, NODE_HEALTHY, "no device is connected");
    return raw_is_list(devices);
}

static const struct adapter_step steps[] = {
    {"/retrieveUser", .parse = parse_user},
    {"/activeDevices", .parse = parse_devices},
    {0},
};

const struct adapter adapter_grass = {.name = "grass",
                                      .currency = {"POINTS", SCALE},
                                      .counter = COUNTS_TOTAL,
                                      .quality = "scraped",
                                      .secret = SECRET_NEEDED,
                                      .scheme = "",
                                      .every_s = 600,
                                      .steps = steps};
