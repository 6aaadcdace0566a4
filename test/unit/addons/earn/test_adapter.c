/* Answers in the documented formats; ' stands for ". */
#include "addons/earn/adapter.h"

#include "test.h"

#include <string.h>

#define AUGUST_21 INT64_C(1787313600) /* 2026, at noon */
#define TOKEN     ((money)1000000000 * 1000000000)

static struct account account = {.contract = "0x00000000000000000000000000000000000000aa"};
static struct poll p;

static void begin(enum protocol protocol)
{
    account.protocol = protocol;
    poll_begin(&p, &account, AUGUST_21);
}

static enum poll_result answer(const char *path, long status, const char *text)
{
    struct buf asked = {0}, body = {0}, json = {0};

    poll_build_request(&p, &asked, &body);
    assert_string_equal(buf_cstr(&asked), path);
    assert_true(!body.len || strstr(buf_cstr(&body), account.contract));
    for (; *text; text++)
        buf_byte(&json, *text == '\'' ? '"' : (uint8_t)*text);
    enum poll_result result = poll_on_response(&p, status, buf_bytes(&json));

    buf_deinit(&asked);
    buf_deinit(&body);
    buf_deinit(&json);
    return result;
}

static void storj(const char *satellite, const char *audit, const char *stubs)
{
    struct arena mem = {0};

    begin(PROTOCOL_STORJ);
    answer("/api/sno/", 200,
           arena_printf(
               &mem,
               "{'nodeID':'12ab','satellites':[{'url':'eu1:7777',%s}],'diskSpace':{'used':5e12}}\n",
               satellite));
    answer(
        "/api/sno/satellites", 200,
        arena_printf(
            &mem,
            "{'egressSummary':77,'audits':[{'auditScore':%s,'suspensionScore':1,'onlineScore':0.99,'satelliteName':'eu1'}]}",
            audit));
    answer(
        "/api/sno/estimated-payout", 200,
        "{'currentMonth':{'payout':150.25,'held':50},'previousMonth':{'payout':300,'held':100}}");
    answer("/api/heldamount/held-history", 200, "[{'totalHeld':4000000,'totalDisposed':1000000}]");
    assert_int_equal(answer("/api/heldamount/paystubs/2019-01/2026-08", 200, stubs), POLL_DONE);
    arena_deinit(&mem);
}

static void test_storj_has_cents_and_millionths(void **state)
{
    (void)state;
    storj(
        "'disqualified':null,'suspended':null", "1",
        "[{'period':'2026-06','paid':9000000,'distributed':9000000},{'period':'2026-07','paid':3000000,'distributed':0}]");
    assert_true(p.reading.counted == 2002500 && p.reading.before == 4000000);
    assert_true(p.reading.held == 3500000 && p.reading.owed == 4502500 &&
                p.reading.paid == 9000000);
    assert_true(p.reading.disk_bytes == 5000000000000 && p.reading.egress_bytes == 77);
    assert_int_equal(p.reading.health, NODE_HEALTHY);

    storj("'suspended':null", "1", "null"); /* July has no stub yet */
    assert_true(p.reading.held == 4500000 && p.reading.owed == 4502500 && p.reading.paid == 0);
}

static void test_storj_reports_disqualification(void **state)
{
    (void)state;
    storj("'disqualified':null", "0.9712", "[]");
    assert_int_equal(p.reading.health, NODE_AT_RISK);
    assert_string_equal(p.reading.remark, "its audit score at eu1 is down to 97.1 %");
    storj("'disqualified':'2026-08-01T00:00:00Z'", "0.5", "[]");
    assert_int_equal(p.reading.health, NODE_BARRED);
    assert_string_equal(p.reading.remark, "eu1:7777 has disqualified it");
}

static void test_storj_without_scores_is_not_at_risk(void **state)
{
    (void)state;
    begin(PROTOCOL_STORJ);
    answer("/api/sno/", 200,
           "{'nodeID':'12ab','satellites':[{'url':'eu1:7777'}],'diskSpace':{'used':0}}");
    answer(
        "/api/sno/satellites", 200,
        "{'egressSummary':0,'audits':[{'auditScore':0,'suspensionScore':0,'onlineScore':0,'satelliteName':'eu1'}]}");
    assert_int_equal(p.reading.health, NODE_HEALTHY);
    storj("'disqualified':null", "0", "[]");
    assert_int_equal(p.reading.health, NODE_AT_RISK);
}

#define INVOICE(issuer, platform, day, amount, status)                                             \
    "{'issuerId':'" issuer "','paymentPlatform':'erc20-" platform "','timestamp':'2026-" day       \
    "T10:00:00.1Z','amount':'" amount "','status':'" status "'}"

static void test_golem_counts_its_accepted_invoices_in_real_glm(void **state)
{
    (void)state;
    begin(PROTOCOL_GOLEM);
    answer("/me", 200, "{'identity':'0xme'}");
    answer(
        "/payment-api/v1/invoices?afterTimestamp=2026-06-30T23:59:59Z&maxItems=40000", 200,
        "[" INVOICE("0xme", "polygon-glm", "08-02", "20.000000000000000001", "SETTLED") "," INVOICE(
            "0xme", "polygon-glm", "08-20", "1.5",
            "ACCEPTED") "," INVOICE("0xme", "polygon-glm", "07-31", "4",
                                    "SETTLED") "," INVOICE("0xme", "polygon-glm", "08-20", "100",
                                                           "REJECTED") "," INVOICE("0xme",
                                                                                   "hoodi-tglm",
                                                                                   "08-20", "100",
                                                                                   "SETTLED") "," INVOICE("0xother",
                                                                                                          "polygon-glm",
                                                                                                          "08-20",
                                                                                                          "100",
                                                                                                          "SETTLED") "]");
    answer("/payment-api/v1/payments/status?timeout=0", 404, "");
    answer("/activity-api/v1/activity", 200, "['a','b']");
    assert_int_equal(answer("/net-api/v2/net/status", 200, "{'sessions':3}"), POLL_DONE);
    assert_true(p.reading.counted == 21 * TOKEN + TOKEN / 2 + 1 && p.reading.before == 4 * TOKEN);
    assert_true(p.reading.owed == TOKEN * 3 / 2 && p.reading.tasks == 2 && p.reading.peers == 3);
}

static enum poll_result streamr(const char *const *words, size_t n)
{
    struct buf text = {0};

    begin(PROTOCOL_STREAMR);
    answer("/info", 200, "{'controlLayer':{'neighborCount':8}}");
    buf_str(&text, "{'jsonrpc':'2.0','id':1,'result':'0x");
    for (size_t i = 0; i < n; i++)
        buf_printf(&text, "%0*d%s", (int)(64 - strlen(words[i])), 0, words[i]);
    buf_str(&text, "'}");
    enum poll_result result = answer("", 200, buf_cstr(&text));

    buf_deinit(&text);
    return result;
}

static void test_streamr_reads_the_contract(void **state)
{
    const char *words[] = {"60", "c0", "ffff", "2", "a1", "B2", "2", "56bc75e2d63100000", "1"};

    (void)state;
    assert_int_equal(streamr(words, 9), POLL_DONE);
    assert_true(p.reading.owed == 100 * TOKEN + 1 && p.reading.peers == 8);
    assert_true(p.reading.stakes_n == 2 && p.reading.stakes[1].id == 0xb2);
    for (size_t n = 0; n < 9; n++)
        assert_int_equal(streamr(words, n), POLL_FAILED);
    words[8] = "100000000000000000000000000000000";
    assert_int_equal(streamr(words, 9), POLL_FAILED);
    words[1] = "ffffffffffffffffffffffffffe0";
    assert_int_equal(streamr(words, 9), POLL_FAILED);
}

static void test_grass_has_points(void **state)
{
    (void)state;
    begin(PROTOCOL_GRASS);
    answer("/retrieveUser", 200, "{'result':{'data':{'userId':'u','totalPoints':1234.5}}}");
    assert_int_equal(
        answer("/activeDevices", 200, "{'result':{'data':[{'aggUptime':60},{'aggUptime':5}]}}"),
        POLL_DONE);
    assert_true(p.reading.counted == 1234500000 && p.reading.uptime_s == 65 &&
                p.reading.peers == 2);
}

static void test_errors_name_the_cause_without_quoting_the_response(void **state)
{
    static const struct {
        long status;
        const char *body, *says;
    } cases[] = {{401, "{'error':'hunter2'}", "secret"},
                 {429, "hunter2", "too many requests"},
                 {404, "", "too old"},
                 {200, "", "not JSON"},
                 {200, "{'nodeID':'hunter2'", "not JSON"},
                 {200, "{'data':{'nodeID':'hunter2'},'error':''}", "documented format"}};

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        begin(PROTOCOL_STORJ);
        assert_int_equal(answer("/api/sno/", cases[i].status, cases[i].body), POLL_FAILED);
        assert_non_null(strstr(p.error, cases[i].says));
        assert_null(strstr(p.error, "hunter2"));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_storj_has_cents_and_millionths),
        cmocka_unit_test(test_storj_reports_disqualification),
        cmocka_unit_test(test_storj_without_scores_is_not_at_risk),
        cmocka_unit_test(test_golem_counts_its_accepted_invoices_in_real_glm),
        cmocka_unit_test(test_streamr_reads_the_contract),
        cmocka_unit_test(test_grass_has_points),
        cmocka_unit_test(test_errors_name_the_cause_without_quoting_the_response)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
