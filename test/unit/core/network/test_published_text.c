#include "core/network/published_text.h"

#include "test.h"

static void dockers_forms_are_read_and_written_back(void **state)
{
    static const char *const forms[] = {"80",
                                        "53/udp",
                                        "8080:80",
                                        "3000-3005",
                                        "9090-9091:8080-8081",
                                        "127.0.0.1:8001:8001",
                                        "127.0.0.1::80",
                                        "127.0.0.1:5000-5010:5000-5010/udp"};

    (void)state;
    for (size_t k = 0; k < sizeof(forms) / sizeof(*forms); k++) {
        struct published_port port = {0};
        struct buf text = {0};

        assert_null(published_text_read(&port, bytes_str(forms[k])));
        published_text_write(&text, &port);
        assert_string_equal(buf_cstr(&text), forms[k]);
        buf_deinit(&text);
    }
}

static void other_forms_are_refused(void **state)
{
    static const char *const wrong[] = {"",        "0",           "65536",      "80/sctp", "81-80",
                                        "1-2:1-3", "[::1]:80:80", "host:80:80", "80:"};
    struct published_port port = {0};

    (void)state;
    for (size_t k = 0; k < sizeof(wrong) / sizeof(*wrong); k++)
        assert_non_null(published_text_read(&port, bytes_str(wrong[k])));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(dockers_forms_are_read_and_written_back),
        cmocka_unit_test(other_forms_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
