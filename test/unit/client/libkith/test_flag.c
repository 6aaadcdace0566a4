/* libkith's feature flags, out of a real lookup file. */
#include "kith/flag.h"

#include "core/flags/flag_pack.h"
#include "lookup_dir.h"
#include "test.h"

#include <pthread.h>
#include <stdatomic.h>
#include <string.h>

static void put(struct lookup_dir *p, const char *name, enum flag_kind kind, const char *text,
                uint64_t bits)
{
    struct arena mem = {0};
    struct flag_spec spec = {
        .name = bytes_str(name), .kind = kind, .value = {bytes_str(text ? text : ""), bits}};
    struct flag_words words = flag_pack(&spec, &(struct flag_progress){0}, bytes_str("h1"), &mem);
    struct pair says = {.value = bytes_of(words.at, words.n * sizeof(*words.at))};
    struct lookup_service row = {.name_space = bytes_str(FLAG_SPACE),
                                 .name = spec.name,
                                 .gone = !text,
                                 .meta = &says,
                                 .meta_n = text != NULL};

    assert_int_equal(lookup_file_put(p->file, &row), 0);
    arena_deinit(&mem);
}

static void test_each_type_is_read_and_no_flag_is_a_service(void **state)
{
    struct lookup_dir *p = *state;
    struct kith_reader *k = kith_open(p->path);
    struct kith_service service;
    struct kith_flag flag;
    char text[4];

    assert_true(kith_flag_bool(k, "on", NULL, true));
    assert_int_equal(kith_flag(k, "on", NULL, &flag, NULL, 0), KITH_NO_FILE);
    kith_close(k);
    lookup_dir_start(p);
    put(p, "on", FLAG_KIND_BOOL, "true", 1);
    put(p, "limit", FLAG_KIND_INT, "-5", (uint64_t)-5);
    put(p, "rate", FLAG_KIND_FLOAT, "0.25", UINT64_C(0x3fd0000000000000));
    put(p, "colour", FLAG_KIND_STRING, "turquoise", 0);
    assert_int_equal(lookup_file_publish(p->file), 0);
    k = kith_open(p->path);
    assert_true(kith_flag_bool(k, "on", NULL, false));
    assert_int_equal(kith_flag_int(k, "limit", &(struct kith_flag_context){0}, 0), -5);
    assert_true(kith_flag_float(k, "rate", NULL, 0) == 0.25 &&
                kith_flag_float(k, "limit", NULL, 0) == -5);
    assert_int_equal(kith_flag_int(k, "rate", NULL, 7), 7);
    assert_int_equal(kith_flag(k, "colour", NULL, &flag, text, sizeof(text)), 0);
    assert_string_equal(text, "tur");
    assert_int_equal(flag.text_len, 9);
    assert_int_equal(kith_next(k, &(struct kith_cursor){0}, &service), KITH_END);
    assert_int_equal(kith_lookup(k, "on", NULL, NULL, 0, NULL), KITH_UNKNOWN);
    put(p, "on", FLAG_KIND_BOOL, /* text= */ NULL, 0);
    assert_int_equal(kith_flag(k, "on", NULL, &flag, NULL, 0), KITH_UNKNOWN);
    kith_close(k);
}

static atomic_bool over;

/* Each value is one letter many times over, and the letter says how often. */
static void *read_on(void *k)
{
    char text[KITH_FLAG_TEXT_SIZE];
    struct kith_flag flag;

    do {
        if (kith_flag(k, "long", NULL, &flag, text, sizeof(text)) ||
            strspn(text, (char[]){text[0], 0}) != 10u * (size_t)text[0] ||
            flag.text_len != strlen(text))
            return k;
    } while (!over);
    return NULL;
}

static void test_reader_never_sees_a_torn_flag(void **state)
{
    struct lookup_dir *p = *state;
    struct kith_reader *k = NULL;
    pthread_t reader;
    void *failed;

    lookup_dir_start(p);
    for (unsigned round = 0; round < 20000; round++) {
        char text[KITH_FLAG_TEXT_SIZE] = "";
        size_t letter = 'a' + round % 26;

        memset(text, (int)letter, 10 * letter);
        put(p, "long", FLAG_KIND_STRING, text, 0);
        if (round > 0)
            continue;
        assert_int_equal(lookup_file_publish(p->file), 0);
        k = kith_open(p->path);
        assert_int_equal(pthread_create(&reader, NULL, read_on, k), 0);
    }
    over = true;
    assert_int_equal(pthread_join(reader, &failed), 0);
    assert_null(failed);
    kith_close(k);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_each_type_is_read_and_no_flag_is_a_service,
                                        lookup_dir_setup, lookup_dir_teardown),
        cmocka_unit_test_setup_teardown(test_reader_never_sees_a_torn_flag, lookup_dir_setup,
                                        lookup_dir_teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
