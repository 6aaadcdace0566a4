#include "client/admin/omitted_data.h"
#include "fake_daemon.h"
#include "lib/base/volume_names.h"

#include <string.h>

#include "test.h"

static const char *warnings_for(bool clone, bool has_directory)
{
    struct mount_spec mounts[] = {
        {.kind = MOUNT_KIND_VOLUME, .target = bytes_str("/named")},
        {.kind = MOUNT_KIND_CONTENT,
         .target = bytes_str("/conf"),
         .subpath = bytes_str(BLOB_SINGLE_FILE)},
        {.kind = MOUNT_KIND_HOST, .target = bytes_str("/media"), .host = bytes_str("/srv/media")},
        {.kind = MOUNT_KIND_SLOT, .target = bytes_str("/anonymous")},
    };
    struct service_spec spec = {.name = bytes_str("shop-app"),
                                .stack.service = bytes_str("app"),
                                .data = DATA_KIND_PERSISTENT,
                                .backup = &(struct backup_spec){.interval_ms = 60000},
                                .container = {.image = bytes_str("app"),
                                              .mounts = mounts,
                                              .mounts_n = has_directory ? 4 : 3}};

    (void)fake_daemon_start(NULL);
    if (clone)
        omitted_data_warn_of_clone(&spec, "production");
    else
        omitted_data_warn_of_backup(&spec);
    return fake_daemon_stop();
}

static void a_backup_has_modified_files_only_with_the_data_directory(void **state)
{
    (void)state;
    const char *text = warnings_for(/* clone= */ false, /* has_directory= */ false);

    assert_true(strstr(text, "/conf") && strstr(text, "/media") && !strstr(text, "/named"));
    text = warnings_for(/* clone= */ false, /* has_directory= */ true);
    assert_true(strstr(text, "/media") && !strstr(text, "/conf") && !strstr(text, "/anonymous"));
}

static void a_clone_has_only_named_volumes(void **state)
{
    (void)state;
    const char *text = warnings_for(/* clone= */ true, /* has_directory= */ true);

    assert_true(strstr(text, "/conf") && strstr(text, "/srv/media") && strstr(text, "/anonymous"));
    assert_null(strstr(text, "/named"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_backup_has_modified_files_only_with_the_data_directory),
        cmocka_unit_test(a_clone_has_only_named_volumes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
