#include "client/connection/suggest.h"
#include "core/wire/gen/volume.h"
#include "lib/os/file.h"
#include "staged.h"
#include "test.h"

#include <fcntl.h>
#include <unistd.h>

static void expect_hint(struct staged *s, const char *word, const char *expected)
{
    const char *path = staged_write(s, "stderr", "");
    int saved = dup(STDERR_FILENO), file = open(path, O_WRONLY | O_CLOEXEC);
    struct buf printed = {0};

    dup2(file, STDERR_FILENO);
    suggest_volume(&s->conn, word);
    dup2(saved, STDERR_FILENO);
    close(saved);
    close(file);
    assert_int_equal(file_read(&printed, path, 1000), 0);
    assert_string_equal(buf_cstr(&printed), expected);
    buf_deinit(&printed);
}

static void a_short_or_misspelled_name_gets_a_hint(void **state)
{
    struct staged *s = *state;
    struct volume_info volume = {.name = bytes_str("shop_db"), .stack = bytes_str("shop")};

    stage_say(&s->stage, WIRE_GET_VOLUMES, WIRE_VOLUME_LIST,
              &(struct volume_list){.volumes = &volume, .volumes_n = 1});
    stage_start(&s->stage);
    expect_hint(s, "db", "did you mean shop_db?\n");
    expect_hint(s, "shop_dv", "did you mean shop_db?\n");
    expect_hint(s, "uploads", "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STAGED_TEST(a_short_or_misspelled_name_gets_a_hint),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
