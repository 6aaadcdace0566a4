#include "../../daemon/store/temp_dir.h"
#include "client/admin/credentials.h"
#include "client/admin/key_rotation.h"
#include "fake_daemon.h"
#include "lib/os/file.h"

#include <string.h>

#include "test.h"

static struct rotation_info cluster;
static bool accepts_keys;

static enum kith_client_result respond(enum wire_kind kind, const void *request)
{
    (void)request;
    if (kind == WIRE_GET_ROTATION)
        return fake_daemon_reply(WIRE_ROTATION_INFO, &cluster);
    return accepts_keys && kind == WIRE_PUT_ROTATION
               ? fake_daemon_reply(WIRE_DONE, &(struct done){0})
               : KITH_CLIENT_TIMEOUT;
}

static struct connection *create_cluster(const char *directory)
{
    struct connection *conn = fake_daemon_start(respond);
    struct cluster_keys keys;
    struct curve_pair host;

    keys_init();
    conn->options.directory = directory;
    assert_int_equal(credentials_create_cluster(&keys, conn, (struct key_options){.name = "ada"}),
                     KITH_DONE);
    keys_curve_pair_from_secret(&host, &(struct key32){{7}});
    cluster = (struct rotation_info){
        .cluster = keys.cluster, .supported = true, .seal_to = host.public_key};
    accepts_keys = true;
    return conn;
}

static struct identity read_own_key(struct connection *conn)
{
    struct buf text = {0};
    struct identity who;

    assert_true(operator_dir_read_key(conn, &text));
    assert_int_equal(keyfile_read_identity(&who, buf_bytes(&text), conn->mem), 0);
    buf_deinit(&text);
    return who;
}

static void an_interrupted_rotation_is_repeated_with_the_same_keys(void **state)
{
    (void)state;
    struct temp_dir dir;

    temp_dir_create(&dir);
    struct connection *conn = create_cluster(dir.path);
    struct cluster_keys first, second;
    const char *notice;

    accepts_keys = false;
    assert_int_equal(key_rotation_run(conn, (struct rotation_options){0}, &notice), KITH_FAILED);
    assert_int_equal(operator_dir_read_cluster(conn, &first), KITH_DONE);
    assert_true(first.unconfirmed);
    assert_int_equal(read_own_key(conn).rotation, 0);
    accepts_keys = true;
    assert_int_equal(key_rotation_run(conn, (struct rotation_options){0}, &notice), KITH_DONE);
    assert_int_equal(operator_dir_read_cluster(conn, &second), KITH_DONE);
    assert_false(second.unconfirmed);
    assert_int_equal(second.rotations_n, 1);
    assert_true(keys_equal(&first.latest_ring_secret, &second.latest_ring_secret));
    assert_int_equal(read_own_key(conn).rotation, 1);
    fake_daemon_stop();
    temp_dir_remove(&dir);
}

static void a_key_follows_only_the_rotations_of_its_cluster(void **state)
{
    (void)state;
    struct temp_dir dir;

    temp_dir_create(&dir);
    struct connection *conn = create_cluster(dir.path);
    const char *notice, *copy = temp_dir_path(&dir, "bob.key");
    struct cluster_keys other;
    struct buf key = {0};

    assert_true(operator_dir_read_key(conn, &key));
    assert_int_equal(file_write(copy, buf_bytes(&key), 0600), 0);
    assert_int_equal(key_rotation_run(conn, (struct rotation_options){0}, &notice), KITH_DONE);
    conn->options.key_file = copy;
    assert_int_equal(key_rotation_renew(conn, notice), KITH_DONE);
    assert_int_equal(read_own_key(conn).rotation, 1);
    conn->options.key_file = NULL;
    assert_int_equal(credentials_create_cluster(&other, conn, (struct key_options){0}),
                     KITH_FAILED);
    assert_int_equal(
        credentials_create_cluster(&other, conn, (struct key_options){.replace = true}), KITH_DONE);
    assert_int_equal(key_rotation_renew(conn, notice), KITH_FAILED);
    assert_non_null(strstr(fake_daemon_stop(), "is not signed by the cluster"));
    buf_deinit(&key);
    temp_dir_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_interrupted_rotation_is_repeated_with_the_same_keys),
        cmocka_unit_test(a_key_follows_only_the_rotations_of_its_cluster),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
