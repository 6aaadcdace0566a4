#include "api/dns/query_name.h"

#include "ask.h"
#include "lib/base/rng.h"
#include "test.h"

#include <arpa/inet.h>
#include <string.h>

static struct domain domains[2];
static struct message m;
static struct question q;

static struct query_name asked(const char *name)
{
    ask_make(&m, name, DNS_A, 0);
    assert_int_equal(question_read(&q, m.data, m.len), 0);
    return query_name_parse(&q, domains, 2);
}

static void is(struct query_name_text t, const char *text)
{
    assert_int_equal(t.len, strlen(text));
    assert_memory_equal(t.text, text, t.len);
}

static void services_are_asked_for_in_three_forms(void **state)
{
    (void)state;
    struct query_name a = asked("Web.service.KITH.");

    assert_int_equal(a.kind, QUERY_NAME_SERVICE);
    is(a.name, "web");
    assert_int_equal(a.tag.len, 0);
    assert_int_equal(a.domain_at, 12);
    a = asked("v1.web.service.svc.example.com.");
    assert_int_equal(a.kind, QUERY_NAME_SERVICE);
    assert_int_equal(a.domain, 1);
    is(a.name, "web");
    is(a.tag, "v1");
    assert_false(a.tag_or_port);
    a = asked("_web._http.service.kith.");
    is(a.name, "web");
    is(a.tag, "http");
    assert_true(a.tag_or_port);
    a = asked("_web._tcp.service.kith.");
    is(a.name, "web");
    assert_int_equal(a.tag.len, 0);
    a = asked("_.web.service.kith."); /* an underscore alone is not RFC 2782 syntax */
    is(a.tag, "_");
}

static void other_names_have_their_kinds(void **state)
{
    (void)state;
    static const struct {
        const char *name;
        enum query_name_kind kind;
    } names[] = {
        {"kith.", QUERY_NAME_ZONE},
        {"service.kith.", QUERY_NAME_DIRECTORY},
        {"node.kith.", QUERY_NAME_DIRECTORY},
        {"addr.kith.", QUERY_NAME_DIRECTORY},
        {"ns.kith.", QUERY_NAME_SERVER},
        {"h1.node.kith.", QUERY_NAME_NODE},
        {"db1.example.com.node.kith.", QUERY_NAME_NODE},
        {"query.kith.", QUERY_NAME_DIRECTORY},
        {"geo-db.eu.query.kith.", QUERY_NAME_QUERY},
        {"mesh.kith.", QUERY_NAME_DIRECTORY},
        {"web.mesh.kith.", QUERY_NAME_MESH},
        {"a.web.mesh.kith.", QUERY_NAME_INVALID},
        {"1.7f000001.addr.kith.", QUERY_NAME_INVALID},
        {"7f000001.addr.kith.", QUERY_NAME_ADDRESS},
        {"7f00000.addr.kith.", QUERY_NAME_INVALID},
        {"7f00000g.addr.kith.", QUERY_NAME_INVALID},
        {"a.b.c.service.kith.", QUERY_NAME_INVALID},
        {"web.kith.", QUERY_NAME_CLUSTER},
        {"service.eu.kith.", QUERY_NAME_CLUSTER},
        {"eu.dc.kith.", QUERY_NAME_CLUSTER},
        {"dc.kith.", QUERY_NAME_DIRECTORY},
        {"api.eu.kith.", QUERY_NAME_INVALID},
        {"akith.", QUERY_NAME_EXTERNAL},
        {"kith.example.", QUERY_NAME_EXTERNAL},
        {".", QUERY_NAME_EXTERNAL},
        {"example.com.", QUERY_NAME_EXTERNAL},
        {"1.0.0.127.in-addr.arpa.", QUERY_NAME_REVERSE},
        {"0.0.127.in-addr.arpa.", QUERY_NAME_NETWORK},
        {"in-addr.arpa.", QUERY_NAME_EXTERNAL},
        {"8.b.d.0.1.0.0.2.ip6.arpa.", QUERY_NAME_NETWORK},
        {"256.0.0.127.in-addr.arpa.", QUERY_NAME_EXTERNAL},
        {"01.0.0.127.in-addr.arpa.", QUERY_NAME_EXTERNAL},
        {"x.0.0.127.in-addr.arpa.", QUERY_NAME_EXTERNAL},
        {"1.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.8.b.d.0.1.0.0.2.ip6.arpa.",
         QUERY_NAME_REVERSE},
        {"10.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.8.b.d.0.1.0.0.2.ip6.arpa.",
         QUERY_NAME_EXTERNAL},
    };

    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (asked(names[i].name).kind != names[i].kind)
            fail_msg("%s", names[i].name);
    }
}

static void a_members_name_may_have_dots(void **state)
{
    (void)state;
    char text[16];

    assert_int_equal(query_name_dotted(text, sizeof(text), asked("h1.node.kith.").name), 2);
    assert_memory_equal(text, "h1", 2);
    assert_int_equal(
        query_name_dotted(text, sizeof(text), asked("db1.example.com.node.kith.").name), 15);
    assert_memory_equal(text, "db1.example.com", 15);
    assert_int_equal(
        query_name_dotted(text, sizeof(text), asked("db111.example.com.node.kith.").name), 0);
}

static void addresses_are_read_from_names(void **state)
{
    (void)state;
    struct query_name a = asked("0a00010f.addr.kith.");
    char text[INET6_ADDRSTRLEN];

    assert_string_equal(inet_ntop(a.family, &a.addr, text, sizeof(text)), "10.0.1.15");
    a = asked("20010DB8000000000000000000000001.addr.kith.");
    assert_string_equal(inet_ntop(a.family, &a.addr, text, sizeof(text)), "2001:db8::1");
    a = asked("4.3.2.1.in-addr.arpa.");
    assert_string_equal(inet_ntop(a.family, &a.addr, text, sizeof(text)), "1.2.3.4");
    a = asked("1.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.8.b.d.0.1.0.0.2.ip6.arpa.");
    assert_string_equal(inet_ntop(a.family, &a.addr, text, sizeof(text)), "2001:db8::1");
}

static void domain_length_is_limited(void **state)
{
    (void)state;
    struct domain d;
    char text[300];

    assert_int_equal(domain_read(&d, "a.B.c."), 0);
    assert_memory_equal(d.name, "\1a\1b\1c", d.len);
    assert_int_not_equal(domain_read(&d, "."), 0);
    assert_int_not_equal(domain_read(&d, ""), 0);
    assert_int_not_equal(domain_read(&d, "a..b"), 0);
    assert_int_not_equal(domain_read(&d, "-a"), 0);
    assert_int_not_equal(domain_read(&d, "a.b-.c"), 0);
    assert_int_not_equal(domain_read(&d, "a b"), 0);
    assert_int_not_equal(domain_read(&d, "a\\.b"), 0);
    assert_int_equal(domain_read(&d, "a-1._b"), 0);
    memset(text, 'a', sizeof(text));
    for (size_t i = 50; i < 250; i += 50)
        text[i] = '.';
    text[200] = '\0';
    assert_int_not_equal(domain_read(&d, text), 0);
}

static int start(void **state)
{
    (void)state;
    assert_int_equal(domain_read(&domains[0], "kith"), 0);
    assert_int_equal(domain_read(&domains[1], "svc.Example.com."), 0);
    return 0;
}

static void random_name(char text[400], struct rng *rng)
{
    static const unsigned lengths[] = {0, 1, 1, 2, 7, 59, 60, 61, 62, 63, 63, 63, 64};
    size_t len = 0;

    for (uint64_t labels = 1 + rng_below(rng, 5); labels > 0; labels--) {
        for (unsigned n = lengths[rng_below(rng, sizeof lengths / sizeof *lengths)]; n > 0; n--)
            text[len++] = "aZ9-_ *"[rng_below(rng, 7)];
        text[len++] = '.';
    }
    text[len - rng_below(rng, 2)] = '\0';
}

static void names_are_written_as_ldns_writes_them(void **state)
{
    (void)state;
    uint8_t name[DNS_NAME_MAX];
    unsigned valid = 0;
    struct rng rng;
    char text[400];

    rng_seed(&rng, 1);
    for (int i = 0; i < 20000; i++) {
        random_name(text, &rng);
        ldns_rdf *theirs = ldns_dname_new_frm_str(text);
        size_t len = theirs ? ldns_rdf_size(theirs) : 0;

        len = len > 1 && len <= DNS_NAME_MAX ? len : 0;
        assert_int_equal(name_from_text(name, text), len);
        if (len > 0)
            assert_memory_equal(name, ldns_rdf_data(theirs), len);
        valid += len > 0;
        ldns_rdf_deep_free(theirs);
    }
    assert_in_range(valid, 5000, 15000);
    assert_int_equal(name_from_text(name, "a\\.b"), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(services_are_asked_for_in_three_forms),
        cmocka_unit_test(other_names_have_their_kinds),
        cmocka_unit_test(a_members_name_may_have_dots),
        cmocka_unit_test(addresses_are_read_from_names),
        cmocka_unit_test(domain_length_is_limited),
        cmocka_unit_test(names_are_written_as_ldns_writes_them),
    };

    return cmocka_run_group_tests(tests, start, NULL);
}
