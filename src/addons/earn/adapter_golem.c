/* The REST API of Golem's yagna. A provider's earnings are its accepted invoices. Only two months of them are read,
 * because the full list grows without bound. */
#include "addons/earn/adapter.h"
#include "addons/earn/raw_json.h"

#define SCALE        18
#define INVOICES_MAX 40000

static bool take_identity(struct poll *p, struct bytes json)
{
    struct bytes id = raw_text(poll_member(p, json, "identity"), &p->mem);

    text_keep(p->reading.node, sizeof(p->reading.node), id);
    return id.len > 0;
}

static void of_two_months(struct buf *path, struct buf *body, const struct poll *p)
{
    (void)body;
    buf_str(path, "?afterTimestamp=");
    day_write(path, month_begin_s(month_of(p->now_s) - 1) / DAY_S - 1);
    buf_printf(path, "T23:59:59Z&maxItems=%d", INVOICES_MAX);
}

static struct bytes text_of(struct poll *p, struct bytes object, const char *name)
{
    return raw_text(poll_member(p, object, name), &p->mem);
}

/* Test networks pay in worthless tGLM: erc20-hoodi-tglm, as opposed to erc20-polygon-glm. */
static bool is_in_glm(struct bytes platform)
{
    return platform.len > 4 &&
           bytes_equal_str(bytes_of(platform.data + platform.len - 4, 4), "-glm");
}

static bool take_invoice(struct poll *p, struct bytes one, const struct buf months[2])
{
    struct reading *r = &p->reading;
    struct bytes status = text_of(p, one, "status"), when = text_of(p, one, "timestamp");
    bool settled = bytes_equal_str(status, "SETTLED");
    money m = 0;

    if (!status.len || !when.len || !poll_add(p, &m, one, "amount", SCALE))
        return false;
    if (!bytes_equal_str(text_of(p, one, "issuerId"), r->node) ||
        !is_in_glm(text_of(p, one, "paymentPlatform")) ||
        !(settled || bytes_equal_str(status, "ACCEPTED")))
        return true;
    money *month = bytes_starts(when, buf_bytes(&months[0]))   ? &r->counted
                   : bytes_starts(when, buf_bytes(&months[1])) ? &r->before
                                                               : NULL;

    return !month || (poll_add_money(month, m) && poll_add_money(settled ? &r->paid : &r->owed, m));
}

static bool take_invoices(struct poll *p, struct bytes json)
{
    struct buf months[2] = {{0}};
    struct bytes one;
    bool read = raw_is_list(json);
    size_t at = 0, n = 0;

    month_write(&months[0], month_of(p->now_s));
    month_write(&months[1], month_of(p->now_s) - 1);
    for (; read && raw_item(json, &at, &one, &p->mem); n++)
        read = take_invoice(p, one, months);
    buf_deinit(&months[0]);
    buf_deinit(&months[1]);
    if (n >= INVOICES_MAX)
        text_keep_printf(p->trouble, sizeof(p->trouble),
                         "it has %d or more invoices in two months, which exceeds the limit",
                         INVOICES_MAX);
    return read && n < INVOICES_MAX;
}

static bool take_activities(struct poll *p, struct bytes json)
{
    struct bytes one;
    size_t at = 0;

    while (raw_item(json, &at, &one, &p->mem))
        p->reading.tasks++;
    return true;
}

static bool take_net(struct poll *p, struct bytes json)
{
    p->reading.peers = poll_count(p, json, "sessions");
    return true;
}

static bool take_payment_status(struct poll *p, struct bytes json)
{
    struct bytes one;
    size_t at = 0;

    if (raw_item(json, &at, &one, &p->mem))
        poll_remark(p, NODE_HEALTHY,
                    arena_printf(&p->mem, "its payment driver reports " BYTES_FMT,
                                 BYTES_ARG(text_of(p, one, "kind"))));
    return true;
}

static const struct adapter_step steps[] = {
    {"/me", .take = take_identity},
    {"/payment-api/v1/invoices", of_two_months, .take = take_invoices},
    {"/payment-api/v1/payments/status?timeout=0", .take = take_payment_status, .optional = true},
    {"/activity-api/v1/activity", .take = take_activities, .optional = true},
    {"/net-api/v2/net/status", .take = take_net, .optional = true},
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
