#include "test.h"

#include "lib/base/capabilities.h"
#include "workload/runtime/container.h"
#include <linux/capability.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static struct bytes image_entry[] = {{(const uint8_t *)"/entry", 6}};
static struct bytes image_command[] = {{(const uint8_t *)"serve", 5}};
static struct bytes own[] = {{(const uint8_t *)"mine", 4}};
static const struct image_config image = {
    .entrypoint = image_entry, .entrypoint_n = 1, .command = image_command, .command_n = 1};

static void expect_argv(const struct run_intent *intent, const char *wanted)
{
    struct arena mem = {0};
    struct buf got = {0};
    const struct bytes *argv;
    uint32_t n = container_argv(intent, &image, &argv, &mem);
    for (uint32_t i = 0; i < n; i++)
        buf_printf(&got, "%s" BYTES_FMT, i > 0 ? " " : "", BYTES_ARG(argv[i]));
    assert_string_equal(buf_cstr(&got), wanted);
    buf_deinit(&got);
    arena_deinit(&mem);
}

static void service_command_overrides_the_image_command(void **state)
{
    (void)state;
    struct run_intent intent = {0};
    expect_argv(&intent, "/entry serve");
    intent.argv = own;
    intent.argv_n = 1;
    expect_argv(&intent, "mine");
    intent.container.use_entrypoint = true;
    expect_argv(&intent, "/entry mine");
    intent.argv_n = 0; /* args: [] */
    expect_argv(&intent, "/entry");
}

static void expect_in(struct buf *text, const char *part, bool there)
{
    if ((strstr(buf_cstr(text), part) != NULL) != there)
        fail_msg("%s is %s in %s", part, there ? "not" : "still", buf_cstr(text));
}

static void service_variables_override_image_variables(void **state)
{
    (void)state;
    struct pair of_image[] = {{bytes_str("A"), bytes_str("1")}, {bytes_str("B"), bytes_str("2")}};
    struct pair of_service[] = {{bytes_str("B"), bytes_str("say \"x\"\n\\")}};
    struct image_config config = {.env = of_image, .env_n = 2, .workdir = bytes_str("/app")};
    struct run_intent intent = {.env = of_service, .env_n = 1, .argv = own, .argv_n = 1};
    struct container_user web = {.uid = 1000, .gid = 50}, root = {0};
    struct container_plan plan = {.intent = &intent,
                                  .image = &config,
                                  .user = &web,
                                  .root = "/r",
                                  .init = "/i",
                                  .cgroup = "c",
                                  .grantable = CAPABILITIES_ALL,
                                  .apparmor = "strict",
                                  .seccomp = bytes_str("{}")};
    struct buf text = {0}, process = {0};
    container_write_config(&text, &plan);
    assert_true(container_write_process(&process, buf_cstr(&text), &root, "/"));
    expect_in(&process, "\"apparmorProfile\":\"strict\"", true);
    buf_deinit(&process);
    expect_in(&text, "\"A=1\"", true);
    expect_in(&text, "\"B=2\"", false);
    expect_in(&text, "\"B=say \\\"x\\\"\\u000a\\\\\"", true);
    expect_in(&text, "\"PATH=/usr/local/sbin:", true);
    expect_in(&text, "\"cwd\":\"/app\"", true);
    expect_in(&text, "\"uid\":1000,\"gid\":50", true);
    expect_in(&text, "\"effective\":[\"CAP_NET_BIND_SERVICE\"]", true);
    buf_reset(&text);
    plan.user = &root;
    container_write_config(&text, &plan);
    expect_in(&text, "\"effective\":[\"CAP_CHOWN\"", true);
    expect_in(&text, "ambient", false);
    expect_in(&text, "{\"type\":\"cgroup\"}", false);
    buf_reset(&text);
    plan.cgroup = "/v2";
    container_write_config(&text, &plan);
    expect_in(&text, "{\"type\":\"cgroup\"}", true);
    buf_deinit(&text);
}

static void capabilities_combine_as_in_docker(void **state)
{
    (void)state;
    struct bytes all = bytes_str("ALL"), admin = bytes_str("cap_net_admin"),
                 kill = bytes_str("KILL");
    uint64_t admin_bit = capabilities_parse(admin), kill_bit = capabilities_parse(kill);
    struct container_spec spec = {0};
    assert_int_equal(admin_bit, UINT64_C(1) << CAP_NET_ADMIN);
    assert_int_equal(capabilities_parse(bytes_str("CHECKPOINT_RESTORE")),
                     UINT64_C(1) << CAP_CHECKPOINT_RESTORE);
    assert_int_equal(container_capabilities(&spec, true), CAPABILITIES_PODMAN);
    spec.in_stack = true;
    assert_int_equal(container_capabilities(&spec, true), CAPABILITIES_DOCKER);
    assert_false(container_capabilities(&spec, false) & CAPABILITY_NET_RAW);
    spec = (struct container_spec){
        .cap_add = &admin, .cap_add_n = 1, .cap_drop = &kill, .cap_drop_n = 1};
    assert_int_equal(container_capabilities(&spec, true),
                     (CAPABILITIES_PODMAN & ~kill_bit) | admin_bit);
    spec.cap_drop = &all;
    assert_int_equal(container_capabilities(&spec, true), admin_bit);
    spec.cap_add = &all;
    spec.cap_drop = &kill;
    assert_int_equal(container_capabilities(&spec, true), CAPABILITIES_ALL & ~kill_bit);
}

static void write_file(const char *root, const char *name, const char *text)
{
    char path[128];
    snprintf(path, sizeof path, "%s/etc/%s", root, name);
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    fputs(text, file);
    fclose(file);
}

static void expect_user(const char *root, const char *user, unsigned uid, unsigned gid,
                        unsigned groups)
{
    struct container_user found;
    struct buf why = {0};
    assert_int_equal(container_find_user(&found, root, user, &why), 0);
    assert_int_equal(found.uid, uid);
    assert_int_equal(found.gid, gid);
    assert_int_equal(found.groups_n, groups);
    buf_deinit(&why);
}

static void users_are_those_of_the_image(void **state)
{
    (void)state;
    char root[] = "/tmp/kith-test-XXXXXX", etc[64], path[128];
    struct container_user found;
    struct buf why = {0};
    assert_non_null(mkdtemp(root));
    snprintf(etc, sizeof etc, "%s/etc", root);
    mkdir(etc, 0755);
    write_file(root, "passwd", "root:x:0:0::/:/bin/sh\nweb:x:7:8::/:/bin/sh\n");
    write_file(root, "group", "logs:x:50:web\nother:x:51:\n");
    expect_user(root, "", 0, 0, 0);
    expect_user(root, "web", 7, 8, 1);
    expect_user(root, "7", 7, 8, 1);
    expect_user(root, "web:other", 7, 51, 0);
    expect_user(root, "1234:99", 1234, 99, 0);
    assert_int_equal(container_find_user(&found, root, "nobody", &why), 1);
    assert_string_equal(buf_cstr(&why), "the image has no user \"nobody\"");
    /* A link in it leads to the image's files, not to the host's. */
    snprintf(path, sizeof path, "%s/passwd", etc);
    unlink(path);
    assert_int_equal(symlink("/etc/passwd-", path), 0);
    assert_int_equal(container_find_user(&found, root, "daemon", &why), 1);
    unlink(path);
    snprintf(path, sizeof path, "%s/group", etc);
    unlink(path);
    rmdir(etc);
    rmdir(root);
    buf_deinit(&why);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(service_command_overrides_the_image_command),
        cmocka_unit_test(service_variables_override_image_variables),
        cmocka_unit_test(capabilities_combine_as_in_docker),
        cmocka_unit_test(users_are_those_of_the_image),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
