#include "test.h"
#include "workload/image/image_store.h"

#include <string.h>

#define SUM "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

static void messages_shorten_a_digest(void **state)
{
    struct fetch f;

    (void)state;
    image_store_prepare(&f, "store", "app@sha256:" SUM, 0);
    assert_string_equal(f.label, "image app@sha256:0123456789ab");
    arena_deinit(&f.mem);
}

static void messages_hide_the_password_of_an_artifact(void **state)
{
    struct fetch f;

    (void)state;
    image_store_prepare(&f, "store", "artifact:" SUM ":https://ada:secret@example.org/app.tar", 0);
    assert_non_null(strstr(f.label, "example.org/app.tar"));
    assert_null(strstr(f.label, "secret"));
    arena_deinit(&f.mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(messages_shorten_a_digest),
        cmocka_unit_test(messages_hide_the_password_of_an_artifact),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
