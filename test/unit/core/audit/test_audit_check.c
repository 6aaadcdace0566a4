#include "core/audit/audit_check.h"
#include "core/pki/signed_note.h"
#include "lib/base/mem.h"

#include <stdio.h>
#include <string.h>

#include "test.h"

#define LINES 40u
#define EVERY 10u /* lines per signed head */

static const struct ulid node = {{1, 2, 3}};

struct log {
    struct buf lines[LINES + 1]; /* by number */
    struct audit_chain ends[LINES + 1];
    struct sign_pair pair;
};

/* The changes that a forger makes when rewriting the log. */
struct forgery {
    uint64_t changed;      /* this line says something else */
    uint64_t late;         /* the head in this line is signed a day later */
    uint64_t shifted;      /* this line has the head of the line before the last */
    uint64_t other_key;    /* the heads from this line on are signed with another key */
    uint64_t rotate;       /* line 35 says that the log is kept from here */
    const struct log *own; /* its heads are copied, for want of its key */
    const char *secret;
};

static struct audit_head head_of(const struct log *l, uint64_t number, int64_t at_ms,
                                 struct buf *note)
{
    struct audit_head head;

    buf_reset(note);
    audit_head_write(note, &node, &l->ends[number], at_ms, &l->pair);
    assert_true(audit_head_read(&head, buf_bytes(note)));
    return head;
}

static struct log *write_log(struct forgery how)
{
    struct log *l = mem_alloc(sizeof(*l));
    struct audit_chain chain = {0};
    struct buf note = {0};

    audit_head_derive_keys(&l->pair, bytes_str(how.secret ? how.secret : "the host's"), &node);
    for (uint64_t n = 1; n <= LINES; n++) {
        struct audit_entry e = {.wall_ms = 1000 * (int64_t)n,
                                .node = node,
                                .verb = bytes_str("scale"),
                                .who = bytes_str(n == how.changed ? "bob" : "ada")};

        if (n == how.other_key)
            audit_head_derive_keys(&l->pair, bytes_str("the forger's"), &node);
        if (n % EVERY == 0 && n < LINES) {
            (void)head_of(how.own ? how.own : l, n - 1 - (n == how.shifted),
                          e.wall_ms + (n == how.late) * 86400000, &note);
            e.verb = bytes_str(AUDIT_VERB_HEAD);
            e.note = buf_bytes(&note);
        } else if (n == 35 && how.rotate) {
            e.verb = bytes_str(AUDIT_VERB_ROTATE);
            e.kept_from = how.rotate;
        }
        audit_line_write(&l->lines[n], &chain, &e);
        l->ends[n] = chain;
    }
    buf_deinit(&note);
    return l;
}

static void log_free(struct log *l)
{
    for (uint64_t n = 1; n <= LINES; n++)
        buf_deinit(&l->lines[n]);
    mem_free(l);
}

static char said[512];
static struct audit_time since;

/* The first bad line, with the heads that others hold of `true_one`: those of lines 19 and 40. NULL: with none. */
static uint64_t first_bad(const struct log *l, const struct log *true_one)
{
    struct audit_check c = {.since = since};
    struct buf note = {0};

    for (int64_t n = LINES; true_one && n > 0; n -= 21) {
        struct audit_head head = head_of(true_one, (uint64_t)n, 1000 * (n + 1), &note);

        audit_check_add_head(&c, &head);
    }
    for (uint64_t n = 1; n <= LINES; n++) {
        struct bytes rest = buf_bytes(&l->lines[n]);

        for (struct bytes line; audit_line_next(&rest, &line);)
            audit_check_line(&c, line);
    }
    audit_check_end(&c);
    uint64_t bad = c.bad_line;

    snprintf(said, sizeof(said), "%s", buf_cstr(&c.why));
    audit_check_deinit(&c);
    buf_deinit(&note);
    return bad;
}

static int begin(void **state)
{
    keys_init();
    *state = write_log((struct forgery){0});
    return 0;
}

static int end(void **state)
{
    log_free(*state);
    return 0;
}

static void unmodified_log_verifies(void **state)
{
    assert_int_equal(first_bad(*state, *state), 0);
    assert_int_equal(first_bad(*state, NULL), 0);
}

/* Line N has a timestamp of N seconds. */
static void lines_after_a_known_break_can_be_verified(void **state)
{
    struct log *l = write_log((struct forgery){0});

    buf_reset(&l->lines[5]);
    assert_int_equal(first_bad(l, *state), 5);
    since = audit_time_of(1000 * (int64_t)LINES + 500); /* there is only a head since then */
    assert_int_equal(first_bad(l, *state), 0);
    since = audit_time_of(25000);
    assert_int_equal(first_bad(l, *state), 0);
    buf_reset(&l->lines[LINES]);
    assert_int_equal(first_bad(l, *state), LINES);
    buf_reset(&l->lines[25]);
    assert_int_equal(first_bad(l, *state), 25);
    since = (struct audit_time){{0}};
    log_free(l);
}

/* Covers the first line, the last line, a line with a head, and its neighbours. */
static void any_modified_byte_is_reported_with_its_line(void **state)
{
    static const uint64_t numbers[] = {1, 2, 9, 10, 11, 19, LINES};
    struct log *l = write_log((struct forgery){0});
    struct rng rng;

    rng_seed(&rng, 1);
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        struct buf *line = &l->lines[numbers[i]];

        for (size_t at = 0; at < line->len; at += at < 8 ? 1 : 1 + rng_below(&rng, 12)) {
            line->data[at] ^= 1;
            if (first_bad(l, *state) != numbers[i])
                fail_msg("byte %zu of line %d: %s", at, (int)numbers[i], said);
            line->data[at] ^= 1;
        }
    }
    log_free(l);
}

static void removed_or_duplicated_line_is_reported(void **state)
{
    struct log *l = write_log((struct forgery){0});

    for (uint64_t n = 1; n <= LINES; n++) {
        size_t len = l->lines[n].len;

        l->lines[n].len = 0;
        assert_int_equal(first_bad(l, *state), n);
        assert_non_null(strstr(said, "is missing"));
        l->lines[n].len = len;
    }
    buf_append(&l->lines[5], l->lines[4].data, l->lines[4].len);
    assert_int_equal(first_bad(l, *state), 6);
    log_free(l);
}

static void truncation_is_detected_by_heads_from_other_hosts(void **state)
{
    struct log *l = write_log((struct forgery){0});

    for (uint64_t n = LINES; n >= 1; n--) {
        l->lines[n].len = 0;
        assert_int_equal(first_bad(l, *state), n);
        assert_non_null(strstr(said, "truncated"));
        assert_int_equal(first_bad(l, NULL), 0);
    }
    log_free(l);
}

static void only_rotation_may_remove_the_first_lines(void **state)
{
    struct log *l = write_log((struct forgery){.rotate = 22});

    (void)state;
    for (uint64_t n = 1; n < 22; n++) {
        assert_int_equal(first_bad(l, l), 0); /* the files go after the line that says so */
        l->lines[n].len = 0;
    }
    assert_int_equal(first_bad(l, l), 0);
    l->lines[22].len = 0;
    assert_int_equal(first_bad(l, l), 22);
    log_free(l);
}

static void expect_of(struct forgery how, const struct log *true_one, uint64_t alone,
                      uint64_t with_heads, const char *words)
{
    struct log *l = write_log(how);

    assert_int_equal(first_bad(l, NULL), alone);
    assert_int_equal(first_bad(l, true_one), with_heads);
    if (!strstr(said, words))
        fail_msg("%s", said);
    log_free(l);
}

static void rewritten_log_does_not_match_the_heads(void **state)
{
    expect_of((struct forgery){.changed = 25, .own = *state}, *state, 20, 20, "head of line 29");
    expect_of((struct forgery){.changed = 29, .own = *state}, *state, 29, 29, "was changed");
    expect_of((struct forgery){.changed = 25}, *state, 0, 20, "head of line 40");
    expect_of((struct forgery){.changed = 25, .secret = "another"}, *state, 0, 1, "rewritten");
}

static void a_head_that_is_signed_again_is_out_of_order(void **state)
{
    struct log *l = write_log((struct forgery){.late = 20});

    (void)state;
    assert_int_equal(first_bad(l, NULL), 10);
    assert_non_null(strstr(said, "signed again"));
    log_free(l);
}

/* The forger lacks the host's key, and no other host has a head. */
static void an_inserted_line_or_a_second_key_casts_doubt(void **state)
{
    struct log *shifted = write_log((struct forgery){.shifted = 30, .own = *state});
    struct log *signed_by_two = write_log((struct forgery){.changed = 25, .other_key = 30});

    assert_int_equal(first_bad(shifted, NULL), 20);
    assert_non_null(strstr(said, "lines were added or removed"));
    assert_int_equal(first_bad(signed_by_two, NULL), 20);
    assert_non_null(strstr(said, "two different keys"));
    log_free(shifted);
    log_free(signed_by_two);
}

/* The example of c2sp.org/signed-note. */
static void a_note_of_another_program_is_read(void **state)
{
    struct bytes name = bytes_str("example.com/foo");
    char note[] =
        "This is an example message.\n\n"
        "\xe2\x80\x94 example.com/foo Uw2QOkn8srV1yJGh2VYRlL1Tnagv1YEq6TfXppzi2ONncAlTgK7Ztg1"
        "ERYNZXsYjOBH3mFXmRKuwHjG1Yu72IneyaQM=\n";
    struct key32 key;

    (void)state;
    assert_true(signed_note_read_key(
        &key, bytes_str("example.com/foo+530d903a+AekyeRrm56hApGFkyQR4ZCbV54Id2LKaANYcrnKv3U2k"),
        name));
    assert_true(signed_note_verify(bytes_str(note), name, &key));
    note[0] = 't';
    assert_false(signed_note_verify(bytes_str(note), name, &key));
}

static bool takes(struct bytes line, const char *who, const char *object)
{
    struct audit_filter f;

    audit_filter_init(&f,
                      &(struct get_audit){.caller = bytes_str(who), .object = bytes_str(object)});
    bool does = audit_filter_matches(&f, line);

    audit_filter_deinit(&f);
    return does;
}

static void names_are_escaped_and_searchable(void **state)
{
    const struct bytes objects[] = {bytes_str("key:a\",\"who\":\"eve\n\xff"),
                                    bytes_str("key:shop/*"), bytes_str("service:web")};
    struct audit_entry e = {.verb = bytes_str("x"),
                            .who = bytes_str("a\"da"),
                            .accessor = bytes_str("1234"),
                            .objects = objects,
                            .objects_n = 3};
    struct buf out = {0};

    (void)state;
    audit_line_write(&out, &(struct audit_chain){0}, &e);
    struct bytes line = buf_bytes(&out);

    assert_ptr_equal(memchr(line.data, '\n', line.len), line.data + line.len - 1);
    assert_true(takes(line, "a\"da", "") && takes(line, "1234", "web") &&
                takes(line, "", "key:a*") && takes(line, "", "key:shop/cart") &&
                takes(line, "", "service:*"));
    assert_false(takes(line, "eve", "") || takes(line, "a", "") || takes(line, "", "key:web") ||
                 takes(line, "", "service:we") || takes(line, "", "key:sho"));
    buf_deinit(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(unmodified_log_verifies),
        cmocka_unit_test(lines_after_a_known_break_can_be_verified),
        cmocka_unit_test(any_modified_byte_is_reported_with_its_line),
        cmocka_unit_test(removed_or_duplicated_line_is_reported),
        cmocka_unit_test(truncation_is_detected_by_heads_from_other_hosts),
        cmocka_unit_test(only_rotation_may_remove_the_first_lines),
        cmocka_unit_test(rewritten_log_does_not_match_the_heads),
        cmocka_unit_test(a_head_that_is_signed_again_is_out_of_order),
        cmocka_unit_test(a_note_of_another_program_is_read),
        cmocka_unit_test(names_are_escaped_and_searchable),
        cmocka_unit_test(an_inserted_line_or_a_second_key_casts_doubt),
    };
    return cmocka_run_group_tests(tests, begin, end);
}
