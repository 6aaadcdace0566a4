#include "lib/base/backup_target.h"

#include "lib/base/buf.h"
#include "lib/base/rng.h"
#include "test.h"

#include <string.h>

static void targets_are_parsed(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"/mnt/my backups", "0   "},
        {"sftp:nas:backups", "1  nas "},
        {"sftp:u1@nas.example:/srv/b:c", "1 u1 nas.example "},
        {"sftp://u@nas:23//srv", "1 u nas 23"},
        {"sftp://u@[fd00::1]:2222/b", "1 u fd00::1 2222"},
        {"s3:https://s3.example:9000/bucket/a/b", "2   "},
        {"s3:s3.example/bucket", "2   "},
    };
    struct arena mem = {0};
    struct backup_target t;

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        assert_null(backup_target_parse(&t, bytes_str(cases[i][0])));
        assert_string_equal(arena_printf(&mem, "%d %s %s %s", t.kind, arena_str(&mem, t.user),
                                         arena_str(&mem, t.host), arena_str(&mem, t.port)),
                            cases[i][1]);
    }
    assert_string_equal(
        arena_str(&mem, backup_target_repository(bytes_str("/b/"), bytes_str("db"), &mem)),
        "/b/db");
    arena_deinit(&mem);
}

static void wrong_targets_are_named(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"", "absolute"},
        {"/", "absolute"},
        {"rclone:remote:b", "absolute"},
        {"/b\n", "control"},
        {"sftp:nas", "needs a path"},
        {"sftp:-oProxyCommand=x:/b", "host name"},
        {"sftp:a b:/b", "host name"},
        {"sftp://u:password@nas/b", "user name"},
        {"sftp://nas:99999999999/b", "port"},
        {"sftp://nas/b?c", "must not"},
        {"s3://bucket/b", "needs the server"},
        {"s3:https://key:secret@host/b", "keys"},
        {"s3:https://host", "bucket"},
    };
    struct backup_target t;

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++)
        assert_non_null(strstr(backup_target_parse(&t, bytes_str(cases[i][0])), cases[i][1]));
}

#define PICK(rng, ...)                                                                             \
    ((const char *[]){                                                                             \
        __VA_ARGS__})[rng_below(rng, sizeof((const char *[]){__VA_ARGS__}) / sizeof(char *))]

static void add_variable(struct buf *text, struct rng *rng, const char *name, const char *value)
{
    const char *quote = PICK(rng, "", "\"", "'"), *space = PICK(rng, "", " ", "\t");

    buf_str(text, PICK(rng, "", "\n", "# keys\r\n", "[default]\n"));
    buf_str(text, PICK(rng, "", "export ", "  "));
    buf_printf(text, "%s%s=%s%s%s%s", name, space, space, quote, value, quote);
    buf_str(text, PICK(rng, "\n", "\r\n", " \n"));
}

static void keys_for_s3_are_read_as_people_save_them(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 500; seed++) {
        struct backup_credentials c;
        struct arena mem = {0};
        struct buf text = {0};
        struct rng rng;

        rng_seed(&rng, seed);
        buf_str(&text, PICK(&rng, "", "\xef\xbb\xbf"));
        add_variable(&text, &rng, PICK(&rng, "AWS_ACCESS_KEY_ID", "aws_access_key_id"), "id");
        add_variable(&text, &rng, "AWS_SECRET_ACCESS_KEY", "a/b+c==");
        assert_null(backup_credentials_parse(&c, BACKUP_TARGET_S3, buf_bytes(&text), &mem));
        assert_string_equal(c.access_key, "id");
        assert_string_equal(c.secret_key, "a/b+c==");
        add_variable(&text, &rng,
                     PICK(&rng, "LD_PRELOAD", "RESTIC_PASSWORD_COMMAND", "aws_access_key_id"), "x");
        assert_non_null(backup_credentials_parse(&c, BACKUP_TARGET_S3, buf_bytes(&text), &mem));
        buf_deinit(&text);
        arena_deinit(&mem);
    }
}

static void key_is_distinguished_from_known_hosts(void **state)
{
    (void)state;
    struct backup_credentials c;
    struct arena mem = {0};
    struct bytes text =
        bytes_str("# scan\nnas one\r\n-----BEGIN KEY-----\r\nabc\r\n-----END KEY-----\nnas two");

    assert_null(backup_credentials_parse(&c, BACKUP_TARGET_SFTP, text, &mem));
    assert_string_equal(c.private_key, "-----BEGIN KEY-----\nabc\n-----END KEY-----\n");
    assert_string_equal(c.known_hosts, "nas one\nnas two\n");
    assert_non_null(
        backup_credentials_parse(&c, BACKUP_TARGET_SFTP, bytes_str("ssh-ed25519 AAAA"), &mem));
    assert_non_null(strstr(backup_credentials_parse(&c, BACKUP_TARGET_S3,
                                                    bytes_of("\xff\xfe"
                                                             "A\0",
                                                             4),
                                                    &mem),
                           "UTF-8"));
    assert_non_null(backup_credentials_parse(&c, BACKUP_TARGET_S3, (struct bytes){0}, &mem));
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(targets_are_parsed),
        cmocka_unit_test(wrong_targets_are_named),
        cmocka_unit_test(keys_for_s3_are_read_as_people_save_them),
        cmocka_unit_test(key_is_distinguished_from_known_hosts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
