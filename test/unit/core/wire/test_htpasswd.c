#include "core/wire/htpasswd.h"

#include "test.h"

#include <string.h>

#define CHARS_22     "abcdefghijklmnopqrst./"
#define CHARS_43     CHARS_22 "ABCDEFGHIJKLMNOPQRSTU"
#define BCRYPT(cost) "ann:$2y$" cost "$" CHARS_43 "0123456789\n"

static void expect_problem(const char *file, const char *problem)
{
    struct buf why = {0};

    assert_int_equal(htpasswd_check(bytes_str(file), &why), !*problem);
    assert_non_null(strstr(buf_cstr(&why), problem));
    buf_deinit(&why);
}

static void only_whole_hashes_are_accepted(void **state)
{
    (void)state;
    expect_problem("# staff\n\n" BCRYPT("05") "b:$apr1$salt$" CHARS_22
                                              ":Bo\r\nc:$5$rounds=1000$s$" CHARS_43
                                              "\nd:{SHA}qUqP5cyxm6YcTAhz05Hph5gvu9M=",
                   "");
    expect_problem("# nobody\n", "there is no user");
    expect_problem(BCRYPT("05") "bo:password", "line 2 is not USER:HASH");
    expect_problem("bo:", "line 1 is not");
    expect_problem(":$1$salt$" CHARS_22, "line 1 is not");
    expect_problem("bo:$$apr1$$salt$$" CHARS_22, "line 1 is not");
    expect_problem("bo:$6$salt$" CHARS_43, "line 1 is not");
}

static void the_cost_is_bounded(void **state)
{
    (void)state;
    struct buf file = {0};

    expect_problem(BCRYPT("13"), "takes longer");
    expect_problem("bo:$5$rounds=999999999$s$" CHARS_43, "takes longer");
    for (int i = 0; i < 9; i++)
        buf_str(&file, BCRYPT("12"));
    expect_problem(buf_cstr(&file), "line 9 exceeds the total cost");
    buf_deinit(&file);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_whole_hashes_are_accepted),
        cmocka_unit_test(the_cost_is_bounded),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
