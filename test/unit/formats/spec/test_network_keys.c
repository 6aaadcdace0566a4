#include "formats/spec/keys/network_keys.h"

#include "formats/spec/service_file.h"
#include "formats/spec/service_write.h"
#include "test.h"

static const struct service_spec *parse(struct bytes text, struct arena *mem)
{
    struct spec_errors errors;
    struct service_file file;

    spec_errors_init(&errors, "f", text, mem);
    return service_file_read(&file, text, mem, &errors) == 0 ? &file.specs[0] : NULL;
}

static const struct service_spec *with_network(const char *value, struct arena *mem)
{
    return parse(
        bytes_str(arena_printf(mem, "service: a\nrun: {image: redis}\nnetwork: %s\n", value)), mem);
}

static void every_form_is_read_and_written_back(void **state)
{
    static const struct {
        const char *value;
        enum network_mode mode;
    } forms[] = {
        {"host", NETWORK_MODE_HOST},
        {"none", NETWORK_MODE_NONE},
        {"private", NETWORK_MODE_PRIVATE},
        {"{service: vpn}", NETWORK_MODE_SERVICE},
        {"{mode: host, dns: [192.0.2.1]}", NETWORK_MODE_HOST},
        {"{networks: [front, back]}", NETWORK_MODE_PRIVATE},
        {"{networks: {front: {external: true}, back: {aliases: [db], internal: true}},\n"
         "  publish: [80, '127.0.0.1:53:53/udp', {ports: '443-444:443-444', local: true}],\n"
         "  links: {database: shop-db}, dns: [192.0.2.1], dns_search: [example.com],\n"
         "  ipv6: false, dns_options: ['ndots:2']}",
         NETWORK_MODE_PRIVATE},
    };
    struct arena mem = {0};

    (void)state;
    for (size_t k = 0; k < sizeof(forms) / sizeof(*forms); k++) {
        const struct service_spec *spec = with_network(forms[k].value, &mem), *again;
        struct buf text = {0};

        assert_non_null(spec);
        assert_int_equal(spec->network.mode, forms[k].mode);
        service_write(&text, spec);
        again = parse(buf_bytes(&text), &mem);
        assert_true(again && wire_equal(&service_spec_struct, spec, again));
        buf_deinit(&text);
    }
    arena_deinit(&mem);
}

static void invalid_settings_are_rejected(void **state)
{
    static const char *const wrong[] = {"bridge", "[a]", "{publish: ['80/sctp']}",
                                        "{networks: {a: {driver: x}}}", "{confined: false}"};
    struct arena mem = {0};

    (void)state;
    for (size_t k = 0; k < sizeof(wrong) / sizeof(*wrong); k++)
        assert_null(with_network(wrong[k], &mem));
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_form_is_read_and_written_back),
        cmocka_unit_test(invalid_settings_are_rejected),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
