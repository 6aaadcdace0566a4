/* Arbitrary node responses and KV values: everything that parses must be safe to compute with and to store again.
 * The first byte selects a protocol. The rest is separated by NULs: either the responses, or the stored decision
 * state, cashbook and rates. */
#include "addons/earn/month_forecast.h"
#include "addons/earn/notices.h"

#include <stdlib.h>
#include <string.h>

#define NOW_S INT64_C(1787313600)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct bytes next_piece(struct bytes *rest)
{
    const uint8_t *end = rest->len ? memchr(rest->data, 0, rest->len) : NULL;
    struct bytes piece = bytes_of(rest->data, end ? (size_t)(end - rest->data) : rest->len);

    *rest = end ? bytes_of(end + 1, rest->len - piece.len - 1) : (struct bytes){0};
    return piece;
}

static void poll_node(struct cashbook *b, const struct account *a, struct bytes rest)
{
    static struct poll p;
    static struct cashbook back;
    struct buf text = {0};
    enum poll_result result;

    poll_begin(&p, a, NOW_S);
    while ((result = poll_on_response(&p, 200, next_piece(&rest))) == POLL_CONTINUE)
        continue;
    if (result == POLL_DONE)
        cashbook_add_reading(b, a, &p.reading, NOW_S);
    stored_write(&text, cashbook_fields, b);
    if (!stored_read(&back, sizeof(back), cashbook_fields, buf_bytes(&text)))
        abort();
    buf_deinit(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct terms t = {
        .currency = "USD", .measure_s = 60, .horizon_s = HOUR_S, .accounts_n = 1};
    static struct desk d;
    static struct cashbook b;
    struct earn_snapshot s = {.terms = &t, .books = &b, .now_s = NOW_S};
    struct proposal p;
    money rates[PROTOCOLS];

    if (!size)
        return 0;
    struct bytes all = bytes_of(data + 1, size - 1), rest = all;

    t.accounts[0] =
        (struct account){.id = 1, .protocol = data[0] % PROTOCOLS, .slot = -1, .every_s = 60};
    for (size_t i = 0; i < PROTOCOLS; i++) {
        t.pools[i] = (struct pool_terms){.service = "s", .most = 20, .size = 1};
        s.statuses[i] = (struct earn_pool_status){.exists = true, .healthy = true, .units = 3};
    }
    stored_read(&d, sizeof(d), desk_fields, next_piece(&rest));
    stored_read(&b, sizeof(b), cashbook_fields, next_piece(&rest));
    rates_read(rates, "USD", next_piece(&rest));
    month_forecast(&b, adapters[t.accounts[0].protocol]->currency.scale, NOW_S);
    desk_update(&d, &s, rates);
    proposal_make(&p, &d, &s, rates);
    if (p.best.gain < p.best.cost)
        abort();
    memset(&b, 0, sizeof(b));
    poll_node(&b, &t.accounts[0], all);
    return 0;
}
