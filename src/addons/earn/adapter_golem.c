/* The REST API of Golem's yagna. A provider's earnings are its accepted invoices. Only two months of them are read,
 * because the full list grows without bound. */
#include "addons/earn/adapter.h"
#include "addons/earn/raw_json.h"

#define SCALE        18
#define INVOICES_MAX 40000

static bool parse_identity(struct poll *p, struct bytes json)
{
    struct bytes id = raw_text(poll_json_member(p, json, "identity"), &p->mem);

    text_sanitize(p->reading.node, sizeof(p->reading.node), id);
    return id.len > 0;
}

static void add_two_month_query(struct buf *path, struct buf *body, const struct poll *p)
{
    (void)body;
    buf_str(path, "?afterTimestamp=");
    day_write(path, month_begin_s(month_of(p->now_s) - 1) / DAY_S - 1);
    buf_printf(path, "T23:59:59Z&maxItems=%d", INVOICES_MAX);
}

static struct bytes text_of(struct poll *p, struct bytes object, const char *name)
{
    return raw_text(poll_json_member(p, object, name), &p->mem);
}

/* Test networks pay in worthless tGLM: erc20-hoodi-tglm, as opposed to erc20-polygon-glm. */
static bool is_in_glm(struct bytes platform)
{
    return platform.len > 4 &&
           bytes_equal_str(bytes_of(platform.data + platform.len - 4, 4), "-glm");
}

static bool parse_invoice(struct poll *p, struct bytes item, const struct buf months[2])
{
    struct reading *r = &p->reading;
    struct bytes status = text_of(p, item, "status"), when = text_of(p, item, "timestamp");
    bool settled = bytes_equal_str(status, "SETTLED");
    money m = 0;

    if (!status.len || !when.len || !poll_add_amount(p, &m, item, "amount", SCALE))
        return false;
    if (!bytes_equal_str(text_of(p, item, "issuerId"), r->node) ||
        !is_in_glm(text_of(p, item, "paymentPlatform")) ||
        !(settled || bytes_equal_str(status, "ACCEPTED")))
        return true;
    money *month = bytes_starts(when, buf_bytes(&months[0]))   ? &r->counted
                   : bytes_starts(when, buf_bytes(&months[1])) ? &r->before
                                                               : NULL;

    return !month || (poll_add_money(month, m) && poll_add_money(settled ? &r->paid : &r->owed, m));
}

static bool parse_invoices(struct poll *p, struct bytes json)
{
    struct buf months[2] = {{0}};
    struct bytes item;
    bool read = raw_is_list(json);
    size_t at = 0, n = 0;

    month_write(&months[0], month_of(p->now_s));
    month_write(&months[1], month_of(p->now_s) - 1);
    for (; read && raw_next_item(json, &at, &item, &p->mem); n++)
        read = parse_invoice(p, item, months);
    buf_deinit(&months[0]);
    buf_deinit(&months[1]);
    if (n >= INVOICES_MAX)
        text_sanitize_printf(p->error, sizeof(p->error),
                             "it has %d or more invoices in two months, which exceeds the limit",
                             INVOICES_MAX);
    return read && n < INVOICES_MAX;
}

static bool parse_activities(struct poll *p, struct bytes json)
{
    struct bytes item;
    size_t at = 0;

    while (raw_next_item(json, &at, &item, &p->mem))
        p->reading.tasks++;
    return true;
}

static bool parse_net_status(struct poll *p, struct bytes json)
{
    p->reading.peers = poll_read_count(p, json, "sessions");
    return true;
}

static bool parse_payment_status(struct poll *p, struct bytes json)
{
    struct bytes item;
    size_t at = 0;

    if (raw_next_item(json, &at, &item, &p->mem))
        poll_set_remark(p, NODE_HEALTHY,
                        arena_printf(&p->mem, "its payment driver reports " BYTES_FMT,
                                     BYTES_ARG(text_of(p, item, "kind"))));
    return true;
}

static const struct adapter_step steps[] = {
    {"/me", .parse = parse_identity},
    {"/payment-api/v1/invoices", add_two_month_query, .parse = parse_invoices},
    {"/payment-api/v1/payments/status?timeout=0", .parse = parse_payment_status, .optional = true},
    {"/activity-api/v1/activity", .parse = parse_activities, .optional = true},
    {"/net-api/v2/net/status", .parse = parse_net_status, .optional = true},
    {0},
};

const struct adapter adapter_golem = {.name = "golem",
                                      .currency = {"GLM", SCALE},
                                      .counter = COUNTS_MONTH,
                                      .quality = "exact",
                                      .secret = SECRET_NEEDED,
                                      .scheme = "Bearer ",
                                      .every_s = 60,
                                      .steps = steps};
