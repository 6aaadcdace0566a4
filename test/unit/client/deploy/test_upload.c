#include "../connection/staged.h"
#include "client/deploy/upload.h"
#include "test.h"

#include <fcntl.h>
#include <sys/stat.h>

static struct mount_spec add_file(struct upload_set *set, const char *path)
{
    struct mount_spec mount = {.kind = MOUNT_KIND_CONTENT, .target = bytes_str("/etc/app.conf")};

    assert_int_equal(
        upload_mount(set, &mount, path, &(struct service_spec){.name = bytes_str("web")}),
        KITH_DONE);
    return mount;
}

static void start_daemon(struct staged *s, bool has_blob)
{
    if (!has_blob)
        stage_say(&s->stage, WIRE_GET_BLOB, WIRE_BLOB_COPIES, &(struct blob_copies){.wanted = 1});
    stage_say(&s->stage, WIRE_GET_BLOB, WIRE_BLOB_COPIES,
              &(struct blob_copies){.copies = 1, .wanted = 1, .durable = true});
    stage_say(&s->stage, WIRE_PUT_BLOB, WIRE_DONE, &(struct done){0});
    stage_start(&s->stage);
}

static void the_digest_depends_on_the_content_and_not_on_name_or_time(void **state)
{
    struct staged *s = *state;
    struct upload_set set = {0};
    const char *older = staged_write(s, "older", "one");

    assert_int_equal(utimensat(AT_FDCWD, older, (struct timespec[]){{1, 0}, {1, 0}}, 0), 0);
    struct bytes digest = add_file(&set, older).content;

    assert_true(bytes_equal(digest, add_file(&set, staged_write(s, "same", "one")).content));
    assert_false(bytes_equal(digest, add_file(&set, staged_write(s, "other", "two")).content));
    upload_set_deinit(&set);
}

static void a_missing_blob_is_sent(void **state)
{
    struct staged *s = *state;
    struct upload_set set = {0};
    struct mount_spec mount = add_file(&set, staged_write(s, "conf", "one"));
    struct put_blob sent;

    start_daemon(s, /* has_blob= */ false);
    assert_int_equal(upload_finish(&set, &s->conn), KITH_DONE);
    assert_int_equal(staged_count(s, WIRE_PUT_BLOB), 1);
    stage_asked(&s->stage, WIRE_PUT_BLOB, &sent, &s->mem);
    assert_true(bytes_equal(sent.digest, mount.content));
    assert_int_equal(sent.data.len, sent.size);
    upload_set_deinit(&set);
}

static void a_blob_that_the_cluster_has_is_not_sent(void **state)
{
    struct staged *s = *state;
    struct upload_set set = {0};

    add_file(&set, staged_write(s, "conf", "one"));
    start_daemon(s, /* has_blob= */ true);
    assert_int_equal(upload_finish(&set, &s->conn), KITH_DONE);
    assert_int_equal(staged_count(s, WIRE_PUT_BLOB), 0);
    upload_set_deinit(&set);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STAGED_TEST(the_digest_depends_on_the_content_and_not_on_name_or_time),
        STAGED_TEST(a_missing_blob_is_sent),
        STAGED_TEST(a_blob_that_the_cluster_has_is_not_sent),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
