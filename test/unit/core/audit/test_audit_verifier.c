#include "core/audit/audit_verifier.h"

#include "test.h"

static unsigned uncovered;

static void count_uncovered(struct bytes host)
{
    assert_true(bytes_equal_str(host, "h"));
    uncovered++;
}

/* Writes a log of five lines, of which `lines` receives the first `kept`. `heads` may be NULL. */
static void write_log(struct buf *lines, struct buf *heads, uint8_t host, unsigned kept)
{
    struct ulid node = {{host}};
    struct audit_chain chain = {0};
    struct buf lost = {0};
    struct sign_pair pair;

    keys_init();
    for (unsigned n = 1; n <= 5; n++)
        audit_line_write(
            n <= kept ? lines : &lost, &chain,
            &(struct audit_entry){
                .wall_ms = n, .node = node, .host = bytes_str("h"), .verb = bytes_str("scale")});
    audit_head_derive_keys(&pair, bytes_str("secret"), &node);
    if (heads)
        audit_head_write(heads, &node, &chain, 10, &pair);
    buf_deinit(&lost);
}

static void each_log_of_an_export_gets_its_own_verdict(void **state)
{
    (void)state;
    struct audit_verifier v = {.multi_host = true, .on_uncovered = count_uncovered};
    struct buf lines = {0}, heads = {0};

    write_log(&lines, &heads, 1, 5);
    write_log(&lines, &heads, 2, 3); /* truncated */
    write_log(&lines, NULL, 3, 5);   /* without a head */
    write_log(&lines, &heads, 4, 0); /* missing */
    assert_true(audit_verifier_add_heads(&v, buf_bytes(&heads)));
    v.trusted_n = v.heads_n;
    audit_verifier_add_lines(&v, buf_bytes(&lines));
    audit_verifier_end_log(&v, NULL);
    audit_verifier_add_missing(&v);
    assert_int_equal(v.verdicts_n, 4);
    for (uint8_t i = 0; i < 4; i++) {
        assert_int_equal(v.verdicts[i].node.b[0], i + 1);
        assert_int_equal(v.verdicts[i].valid, i % 2 == 0);
    }
    assert_int_equal(v.verdicts[1].bad_line, 4);
    assert_int_equal(uncovered, 1);
    audit_verifier_deinit(&v);
    buf_deinit(&lines);
    buf_deinit(&heads);
}

static void a_log_that_cannot_be_read_to_its_end_is_not_good(void **state)
{
    (void)state;
    struct audit_verifier v = {0};
    struct buf lines = {0};

    write_log(&lines, NULL, 1, 5);
    assert_false(audit_verifier_add_heads(&v, bytes_str("no head\n")));
    audit_verifier_begin_log(&v, &(struct ulid){{1}}, bytes_str("h1"));
    audit_verifier_add_lines(&v, buf_bytes(&lines));
    audit_verifier_end_log(&v, "no response");
    assert_false(v.verdicts[0].valid);
    assert_true(bytes_equal_str(v.verdicts[0].why, "it cannot be verified: no response"));
    audit_verifier_deinit(&v);
    buf_deinit(&lines);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_log_of_an_export_gets_its_own_verdict),
        cmocka_unit_test(a_log_that_cannot_be_read_to_its_end_is_not_good),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
