/* The dashboard API of Storj's storagenode. Estimates are in fractional cents. Pay stubs and held amounts are in
 * millionths of a dollar. */
#include "addons/earn/adapter.h"
#include "addons/earn/raw_json.h"

#define CENTS_SCALE 4
#define FIRST_MONTH "2019-01" /* The network made no earlier payments. */

static bool parse_node(struct poll *p, struct bytes json)
{
    struct bytes id = raw_text(poll_json_member(p, json, "nodeID"), &p->mem), item;
    struct bytes satellites = poll_json_member(p, json, "satellites");
    size_t at = 0;

    text_sanitize(p->reading.node, sizeof(p->reading.node), id);
    p->reading.disk_bytes = poll_read_count(p, poll_json_member(p, json, "diskSpace"), "used");
    for (; raw_next_item(satellites, &at, &item, &p->mem); p->reading.peers++) {
        struct bytes url = raw_text(poll_json_member(p, item, "url"), &p->mem);

        if (!raw_is_null(poll_json_member(p, item, "disqualified")))
            poll_set_remark(
                p, NODE_BARRED,
                arena_printf(&p->mem, BYTES_FMT " has disqualified it", BYTES_ARG(url)));
        else if (!raw_is_null(poll_json_member(p, item, "suspended")))
            poll_set_remark(p, NODE_AT_RISK,
                            arena_printf(&p->mem, BYTES_FMT " has suspended it", BYTES_ARG(url)));
    }
    return id.len > 0;
}

static void check_scores(struct poll *p, struct bytes audit)
{
    static const struct {
        const char *field, *name;
        int64_t percent;
    } scores[] = {{"auditScore", "audit", 98},
                  {"suspensionScore", "suspension", 90},
                  {"onlineScore", "online", 90}};
    struct bytes name = raw_text(poll_json_member(p, audit, "satelliteName"), &p->mem);
    enum { SCORES = sizeof(scores) / sizeof(*scores) };
    money all[SCORES] = {0};
    bool known[SCORES], rated = false;

    for (size_t i = 0; i < SCORES; i++) {
        known[i] = poll_add_amount(p, &all[i], audit, scores[i].field, 6);
        rated = rated || all[i] != 0;
    }
    /* The node reports only zeros for a satellite that has not rated it yet. */
    for (size_t i = 0; rated && i < SCORES; i++) {
        money ppm = all[i];

        if (known[i] && ppm >= 0 && ppm < (money)scores[i].percent * 10000)
            poll_set_remark(p, NODE_AT_RISK,
                            arena_printf(&p->mem,
                                         "its %s score at " BYTES_FMT " is down to %d.%d %%",
                                         scores[i].name, BYTES_ARG(name), (int)ppm / 10000,
                                         (int)ppm / 1000 % 10));
    }
}

static bool parse_satellites(struct poll *p, struct bytes json)
{
    struct bytes audits = poll_json_member(p, json, "audits"), item;
    size_t at = 0;

    p->reading.egress_bytes = poll_read_count(p, json, "egressSummary");
    while (raw_next_item(audits, &at, &item, &p->mem))
        check_scores(p, item);
    return raw_is_list(audits);
}

/* Earnings are the payout plus the held amount. */
static bool parse_estimate(struct poll *p, struct bytes json)
{
    struct bytes now = poll_json_member(p, json, "currentMonth");
    struct bytes before = poll_json_member(p, json, "previousMonth");
    struct reading *r = &p->reading;

    return poll_add_amount(p, &r->owed, now, "payout", CENTS_SCALE) &&
           poll_add_amount(p, &r->held, now, "held", CENTS_SCALE) &&
           poll_add_money(&r->counted, r->owed + r->held) &&
           poll_add_amount(p, &p->unsettled, before, "payout", CENTS_SCALE) &&
           poll_add_amount(p, &r->before, before, "held", CENTS_SCALE) &&
           poll_add_money(&r->before, p->unsettled);
}

static bool parse_held(struct poll *p, struct bytes json)
{
    struct bytes item;
    money returned = 0;
    size_t at = 0;

    while (raw_next_item(json, &at, &item, &p->mem)) {
        if (!poll_add_amount(p, &p->reading.held, item, "totalHeld", 0) ||
            !poll_add_amount(p, &returned, item, "totalDisposed", 0))
            return false;
    }
    return raw_is_list(json) && poll_add_money(&p->reading.held, -returned);
}

static void add_month_range(struct buf *path, struct buf *body, const struct poll *p)
{
    (void)body;
    buf_str(path, "/" FIRST_MONTH "/");
    month_write(path, month_of(p->now_s));
}

/* In a pay stub, `paid` is the amount that became due, and `distributed` the amount sent to the wallet. */
static bool parse_pay_stubs(struct poll *p, struct bytes json)
{
    struct reading *r = &p->reading;
    struct buf before = {0};
    struct bytes item;
    bool read = raw_is_list(json), settled = false;
    size_t at = 0;

    month_write(&before, month_of(p->now_s) - 1);
    while (read && raw_next_item(json, &at, &item, &p->mem)) {
        read = poll_add_amount(p, &r->owed, item, "paid", 0) &&
               poll_add_amount(p, &r->paid, item, "distributed", 0);
        settled = settled || bytes_equal(raw_text(poll_json_member(p, item, "period"), &p->mem),
                                         buf_bytes(&before));
    }
    buf_deinit(&before);
    if (read && !settled)
        read = poll_add_money(&r->owed, p->unsettled) &&
               poll_add_money(&r->held, r->before - p->unsettled);
    return read && poll_add_money(&r->owed, -r->paid);
}

static const struct adapter_step steps[] = {
    {"/api/sno/", .parse = parse_node},
    {"/api/sno/satellites", .parse = parse_satellites},
    {"/api/sno/estimated-payout", .parse = parse_estimate},
    {"/api/heldamount/held-history", .parse = parse_held},
    {"/api/heldamount/paystubs", add_month_range, .parse = parse_pay_stubs},
    {0},
};

const struct adapter adapter_storj = {.name = "storj",
                                      .currency = {"USD", 6},
                                      .counter = COUNTS_MONTH,
                                      .quality = "estimated",
                                      .secret = SECRET_NONE,
                                      .every_s = 60,
                                      .vetting_s = 30 * DAY_S,
                                      .steps = steps};
