#include "formats/spec/keys/secret_keys.h"

#include "formats/spec/service_file.h"
#include "reading.h"

#define LEAST "service: a\nrun: {exec: [x]}\n"

static void refuse(const char *text, const char *error)
{
    struct service_file file = {0};
    struct reading r;

    reading_begin(&r, text);
    assert_int_equal(service_file_read(&file, r.text, &r.mem, &r.errors), SPEC_BAD);
    assert_only_error(&r, error);
    reading_end(&r);
}

static void variables_and_files_are_read_and_written_again(void **state)
{
    struct service_file file = {0};
    struct buf out = {0};
    struct reading r;

    (void)state;
    reading_begin(&r, LEAST "secrets: {PW: db-password, KEY_FILE: {file: tls}}\n");
    assert_int_equal(service_file_read(&file, r.text, &r.mem, &r.errors), 0);
    assert_true(!file.specs[0].secrets[0].file && file.specs[0].secrets[1].file);
    secret_keys_write(&out, &file.specs[0]);
    assert_string_equal(buf_cstr(&out), "secrets:\n  PW: db-password\n  KEY_FILE: {file: tls}\n");
    buf_deinit(&out);
    reading_end(&r);
}

static void invalid_settings_are_reported(void **state)
{
    (void)state;
    refuse(LEAST "secrets: [pw]\n", "3:10: secrets: ");
    refuse(LEAST "secrets: {1PW: pw}\n", "3:11: secrets: a variable name");
    refuse(LEAST "secrets: {PW: Hunter2!}\n",
           "3:15: secrets: the value must be the name of a secret");
    refuse(LEAST "secrets: {PW: {path: pw}}\n",
           "3:15: secrets: the value must be the name of a secret");
    refuse(LEAST "secrets: {PW: {file: ../pw}}\n",
           "3:15: secrets: the value must be the name of a secret");
    refuse(LEAST "secrets: {PW: pw}\nenv: {PW: x}\n", "3:11: secrets: PW is also set in env");
    refuse(LEAST "secrets: {KITH_INSTANCE: pw}\n", "3:11: secrets: Kith sets KITH_INSTANCE");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(variables_and_files_are_read_and_written_again),
        cmocka_unit_test(invalid_settings_are_reported),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
