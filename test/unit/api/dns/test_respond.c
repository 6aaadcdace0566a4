/* Queries against a lookup file that a real writer writes. */
#include "api/dns/respond.h"

#include "ask.h"
#include "daemon/store/lookup_file.h"
#include "test.h"

#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static char dir[64];
static struct lookup_file *file;
static struct respond_config config;
static struct responder *responder;
static struct message m;
static uint8_t out[DNS_MESSAGE_MAX];
static kith_time now_us;

/* ---- what the daemon tells ---- */

static struct ulid id_of(uint8_t n)
{
    return (struct ulid){.b = {1, [15] = n}};
}

static void tell_member(uint8_t n, const char *name, const char *host, enum member_state state)
{
    struct pair tags[] = {{.key = bytes_str("zone"), .value = bytes_str("eu")}};
    struct lookup_member member = {.id = id_of(n),
                                   .state = state,
                                   .name = bytes_str(name),
                                   .host = bytes_str(host),
                                   .incarnation = 1,
                                   .tags = tags,
                                   .tags_n = 1};

    assert_int_equal(lookup_file_put_member(file, &member), 0);
}

/* `n` endpoints on 10.0.0.1, 10.0.0.2, ..., on ports from 8000; the odd ones have the tag v2, all have v1. */
static void tell_service(const char *name, uint32_t n, uint16_t port)
{
    static struct lookup_endpoint list[5000];
    static char addrs[5000][16];
    struct bytes tags[] = {bytes_str("v1"), bytes_str("v2")};

    for (uint32_t i = 0; i < n; i++) {
        snprintf(addrs[i], sizeof(addrs[i]), "10.0.%u.%u", i / 250, i % 250 + 1);
        list[i] = (struct lookup_endpoint){.instance = id_of((uint8_t)i),
                                           .node_name = bytes_str("h1"),
                                           .addr = bytes_str(addrs[i]),
                                           .port_name = bytes_str(i % 2 ? "admin" : "http"),
                                           .port = (uint16_t)(port + i),
                                           .weight = 100,
                                           .rtt_us = i * 1000,
                                           .own_tags = true,
                                           .tags = tags,
                                           .tags_n = 1 + i % 2};
    }
    struct lookup_service s = {.name_space = bytes_str("default"),
                               .name = bytes_str(name),
                               .endpoints = list,
                               .endpoints_n = n};

    assert_int_equal(lookup_file_put(file, &s), 0);
}

static void tell_one(const char *name, const char *addr, uint16_t port)
{
    struct lookup_endpoint e = {.instance = id_of(9),
                                .node_name = bytes_str("h1"),
                                .addr = bytes_str(addr),
                                .port_name = bytes_str(port ? "main" : ""),
                                .port = port,
                                .weight = 70000,
                                .rtt_us = LOOKUP_FAR};
    struct lookup_service s = {.name_space = bytes_str("default"),
                               .name = bytes_str(name),
                               .endpoints = &e,
                               .endpoints_n = 1};

    assert_int_equal(lookup_file_put(file, &s), 0);
}

static void tell_gone(const char *name)
{
    struct lookup_service s = {
        .name_space = bytes_str("default"), .name = bytes_str(name), .gone = true};

    assert_int_equal(lookup_file_put(file, &s), 0);
}

/* ---- asking ---- */

static enum respond_verdict ask_by(bool tcp, const char *name, uint16_t type, uint16_t edns,
                                   ldns_pkt **ret)
{
    size_t len = 0;

    ask_make(&m, name, type, edns);
    responder_begin(responder, now_us);
    enum respond_verdict verdict = responder_answer(responder, m.data, m.len, tcp, out, &len);

    responder_end(responder);
    *ret = verdict == RESPOND_ANSWER ? ask_read(out, len) : NULL;
    return verdict;
}

static ldns_pkt *ask(const char *name, uint16_t type)
{
    ldns_pkt *pkt;

    assert_int_equal(ask_by(false, name, type, 1232, &pkt), RESPOND_ANSWER);
    return pkt;
}

/* Answered with this code and so many records; the first one as text. */
static void expect(const char *name, uint16_t type, unsigned rcode, size_t n, const char *first)
{
    ldns_pkt *pkt = ask(name, type);

    if (ldns_pkt_get_rcode(pkt) != rcode || ldns_pkt_ancount(pkt) != n)
        fail_msg("%s: %s, %u records", name,
                 ldns_lookup_by_id(ldns_rcodes, (int)ldns_pkt_get_rcode(pkt))->name,
                 ldns_pkt_ancount(pkt));
    if (n && ask_count(ldns_pkt_answer(pkt), first) != 1)
        fail_msg("%s: no %s but %s", name, first, ask_text(ldns_pkt_answer(pkt), 0));
    if (n == 0 && rcode != DNS_REFUSED)
        assert_int_equal(ldns_pkt_nscount(pkt), 1); /* the zone, for how long it is so */
    assert_int_equal(ldns_pkt_aa(pkt), rcode != DNS_REFUSED);
    assert_false(ldns_pkt_ra(pkt));
    ldns_pkt_free(pkt);
}

/* ---- stories ---- */

static void endpoints_are_found_by_each_type(void **state)
{
    (void)state;
    tell_service("web", 3, 8000);
    expect("web.service.kith.", DNS_A, 0, 3, "A 10.0.0.2");
    expect("WEB.Service.Kith.", DNS_A, 0, 3, "A 10.0.0.2");
    expect("web.service.kith.", DNS_AAAA, 0, 0, NULL);
    expect("web.service.kith.", DNS_SRV, 0, 3, "SRV 1 100 8001 0a000002.addr.kith.");
    expect(
        "web.service.kith.", DNS_TXT, 0, 3,
        "TXT \"instance=01000000000000000000000000\" \"node=h1\" \"addr=10.0.0.1\" \"port=8000\" "
        "\"port_name=http\" \"tag=v1\"");
    expect("web.service.kith.", DNS_ANY, 0, 1, "HINFO \"RFC8482\" \"\"");
    expect("web.service.kith.", DNS_PTR, 0, 0, NULL);
    expect("0a000002.addr.kith.", DNS_A, 0, 1, "A 10.0.0.2");
    expect("0a000002.addr.kith.", DNS_AAAA, 0, 0, NULL);
}

static void tags_and_ports_filter_endpoints(void **state)
{
    (void)state;
    tell_service("web", 3, 8000);
    expect("v1.web.service.kith.", DNS_SRV, 0, 3, "SRV 1 100 8000 0a000001.addr.kith.");
    expect("v2.web.service.kith.", DNS_SRV, 0, 1, "SRV 1 100 8001 0a000002.addr.kith.");
    expect("_web._v2.service.kith.", DNS_SRV, 0, 1, "SRV 1 100 8001 0a000002.addr.kith.");
    expect("_web._http.service.kith.", DNS_SRV, 0, 2, "SRV 1 100 8002 0a000003.addr.kith.");
    expect("http.web.service.kith.", DNS_SRV, DNS_NXDOMAIN, 0, NULL); /* a port is no tag */
    expect("_web._tcp.service.kith.", DNS_SRV, 0, 3, "SRV 1 100 8002 0a000003.addr.kith.");
    expect("v3.web.service.kith.", DNS_SRV, DNS_NXDOMAIN, 0, NULL);
    expect("v2.web.service.kith.", DNS_AAAA, 0, 0, NULL);
    expect("v2.web.service.kith.", 15 /* MX */, 0, 0, NULL);
    expect("v3.web.service.kith.", 15 /* MX */, DNS_NXDOMAIN, 0, NULL);
}

static void nodata_is_distinguished_from_nxdomain(void **state)
{
    (void)state;
    tell_service("empty", 0, 1);
    expect("empty.service.kith.", DNS_A, 0, 0, NULL);
    expect("service.kith.", DNS_A, 0, 0, NULL);
    expect("nothing.service.kith.", DNS_A, DNS_NXDOMAIN, 0, NULL);
    expect("nothing.kith.", DNS_A, DNS_NXDOMAIN, 0, NULL);
    expect("example.com.", DNS_A, DNS_REFUSED, 0, NULL);
}

/* Responses are cached only while they are current. */
static void a_change_is_answered_at_once(void **state)
{
    (void)state;
    tell_service("web", 2, 8000);
    expect("web.service.kith.", DNS_SRV, 0, 2, "SRV 1 100 8000 0a000001.addr.kith.");
    uint64_t made = responder_counts(responder)->built;

    for (int i = 0; i < 10; i++)
        expect("web.service.kith.", DNS_SRV, 0, 2, "SRV 1 100 8000 0a000001.addr.kith.");
    assert_int_equal(responder_counts(responder)->built, made);
    for (uint16_t type = 40; type < 50; type++) /* types that there are none of are not kept */
        ldns_pkt_free(ask("web.service.kith.", type));
    assert_int_equal(responder_counts(responder)->cached, 10);
    made = responder_counts(responder)->built;
    tell_service("other", 1, 1);
    expect("web.service.kith.", DNS_SRV, 0, 2, "SRV 1 100 8000 0a000001.addr.kith.");
    assert_int_equal(responder_counts(responder)->built,
                     made); /* another service's change is none */
    tell_service("web", 1, 9000);
    expect("web.service.kith.", DNS_SRV, 0, 1, "SRV 1 100 9000 0a000001.addr.kith.");
    tell_gone("web");
    expect("web.service.kith.", DNS_SRV, DNS_NXDOMAIN, 0, NULL);
    tell_service("web", 1, 9001);
    expect("web.service.kith.", DNS_SRV, 0, 1, "SRV 1 100 9001 0a000001.addr.kith.");
}

/* The file is replaced when it grows, and cached responses point into the previous file. */
static void replaced_lookup_file_is_reopened(void **state)
{
    (void)state;
    char name[32];

    tell_service("web", 2, 8000);
    for (unsigned i = 0; i < 3000; i++) {
        snprintf(name, sizeof(name), "s%u", i);
        tell_service(name, 2, (uint16_t)i);
        if (i % 100)
            continue;
        now_us += KITH_SEC;
        expect("web.service.kith.", DNS_SRV, 0, 2, "SRV 1 100 8000 0a000001.addr.kith.");
    }
}

static void name_with_capitals_needs_its_exact_case(void **state)
{
    (void)state;
    tell_one("Data_Base", "10.1.1.1", 5432);
    expect("Data_Base.service.kith.", DNS_A, 0, 1, "A 10.1.1.1");
    expect("data_base.service.kith.", DNS_A, DNS_NXDOMAIN, 0, NULL);
    expect("_Data_Base._main.service.kith.", DNS_SRV, 0, 1, "SRV 1 65535 5432 0a010101.addr.kith.");
}

static void addresses_of_other_kinds_have_their_records(void **state)
{
    (void)state;
    tell_one("six", "2001:db8::7", 80);
    expect("six.service.kith.", DNS_AAAA, 0, 1, "AAAA 2001:db8::7");
    expect("six.service.kith.", DNS_A, 0, 0, NULL);
    expect("six.service.kith.", DNS_SRV, 0, 1,
           "SRV 1 65535 80 20010db8000000000000000000000007.addr.kith.");
    expect("20010db8000000000000000000000007.addr.kith.", DNS_AAAA, 0, 1, "AAAA 2001:db8::7");
    tell_one("named", "db.example.com", 80);
    expect("named.service.kith.", DNS_A, 0, 1, "CNAME db.example.com.");
    expect("named.service.kith.", DNS_SRV, 0, 1, "SRV 1 65535 80 db.example.com.");
    tell_one("odd", "no name..at all", 80);
    expect("odd.service.kith.", DNS_A, 0, 0, NULL);
    expect("odd.service.kith.", DNS_SRV, 0, 0, NULL);
    tell_one("silent", "10.1.1.1", 0);
    expect("silent.service.kith.", DNS_SRV, 0, 0, NULL);
    expect("silent.service.kith.", DNS_A, 0, 1, "A 10.1.1.1");
}

static void members_are_found_by_name_and_address(void **state)
{
    (void)state;
    tell_member(1, "Host-1", "10.9.0.1", MEMBER_STATE_ALIVE);
    tell_member(2, "host-2", "2001:db8::2", MEMBER_STATE_ALIVE);
    tell_member(3, "host-3", "10.9.0.3", MEMBER_STATE_LEFT);
    tell_member(4, "db1.Example.com", "10.9.0.4", MEMBER_STATE_ALIVE);
    now_us += KITH_MIN;
    expect("db1.example.com.node.kith.", DNS_A, 0, 1, "A 10.9.0.4");
    expect("4.0.9.10.in-addr.arpa.", DNS_PTR, 0, 1, "PTR db1.Example.com.node.kith.");
    expect("example.com.node.kith.", DNS_A, 0, 0, NULL); /* there is a name below it */
    expect("ample.com.node.kith.", DNS_A, DNS_NXDOMAIN, 0, NULL);
    expect("db2.example.com.node.kith.", DNS_A, DNS_NXDOMAIN, 0, NULL);
    expect("host-1.node.kith.", DNS_A, 0, 1, "A 10.9.0.1");
    expect("host-1.node.kith.", DNS_TXT, 0, 1,
           "TXT \"id=01000000000000000000000001\" \"name=Host-1\" \"state=alive\" \"zone=eu\"");
    expect("host-2.node.kith.", DNS_AAAA, 0, 1, "AAAA 2001:db8::2");
    expect("host-2.node.kith.", DNS_A, 0, 0, NULL);
    expect("host-3.node.kith.", DNS_A, DNS_NXDOMAIN, 0, NULL);
    expect("1.0.9.10.in-addr.arpa.", DNS_PTR, 0, 1, "PTR Host-1.node.kith.");
    expect("2.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.8.b.d.0.1.0.0.2.ip6.arpa.", DNS_PTR, 0,
           1, "PTR host-2.node.kith.");
    expect("9.0.9.10.in-addr.arpa.", DNS_PTR, DNS_REFUSED, 0, NULL);
}

/* With QNAME minimisation (RFC 9156), intermediate names must not return NXDOMAIN, which would deny everything below
 * them (RFC 8020). */
static void empty_non_terminals_exist(void **state)
{
    (void)state;
    tell_service("web", 1, 8000);
    tell_member(1, "db1.example.com", "10.9.0.1", MEMBER_STATE_ALIVE);
    now_us += KITH_MIN;
    expect("_tcp.service.kith.", DNS_A, 0, 0, NULL);
    expect("com.node.kith.", DNS_A, 0, 0, NULL);
    expect("example.com.node.kith.", DNS_A, 0, 0, NULL);
    expect("DB1.example.com.node.kith.", DNS_A, 0, 1, "A 10.9.0.1");
    expect("db2.example.com.node.kith.", DNS_A, DNS_NXDOMAIN, 0, NULL);
    expect("ample.com.node.kith.", DNS_A, DNS_NXDOMAIN, 0, NULL);
    expect("10.in-addr.arpa.", DNS_PTR, 0, 0, NULL);
    expect("9.10.in-addr.arpa.", DNS_A, 0, 0, NULL);
    expect("8.10.in-addr.arpa.", DNS_A, DNS_REFUSED, 0, NULL);
    expect("1.0.9.10.in-addr.arpa.", DNS_TXT, 0, 0, NULL);
    expect("1.0.9.10.in-addr.arpa.", DNS_PTR, 0, 1, "PTR db1.example.com.node.kith.");
}

/* Names and addresses can be reused. */
static void live_members_take_precedence_over_dead_ones(void **state)
{
    (void)state;
    tell_member(1, "old", "10.9.0.1", MEMBER_STATE_DEAD);
    tell_member(2, "new", "10.9.0.1", MEMBER_STATE_ALIVE);
    tell_member(3, "same", "10.9.0.3", MEMBER_STATE_DEAD);
    tell_member(4, "same", "10.9.0.4", MEMBER_STATE_ALIVE);
    tell_member(5, "other", "10.9.0.5", MEMBER_STATE_ALIVE);
    now_us += KITH_MIN;
    expect("1.0.9.10.in-addr.arpa.", DNS_PTR, 0, 1, "PTR new.node.kith.");
    expect("same.node.kith.", DNS_A, 0, 1, "A 10.9.0.4");
    expect("old.node.kith.", DNS_A, 0, 1, "A 10.9.0.1");
}

static void zone_apex_records_are_served(void **state)
{
    (void)state;
    expect("kith.", DNS_NS, 0, 1, "NS ns.kith.");
    expect("ns.kith.", DNS_A, 0, 1, "A 10.0.0.9");
    expect("kith.", DNS_A, 0, 0, NULL);
    ldns_pkt *pkt = ask("kith.", DNS_SOA);

    assert_memory_equal(ask_text(ldns_pkt_answer(pkt), 0), "SOA ns.kith. hostmaster.kith. ", 30);
    ldns_pkt_free(pkt);
    expect("web.service.consul.", DNS_A, DNS_NXDOMAIN, 0, NULL); /* of the second domain */
}

/* This host sees half of the members as dead, so it must assume that it is the isolated one. */
static void responses_are_marked_stale_during_a_partition(void **state)
{
    (void)state;
    tell_service("web", 2, 8000);
    tell_member(1, "h1", "10.9.0.1", MEMBER_STATE_ALIVE);
    tell_member(2, "h2", "10.9.0.2", MEMBER_STATE_DEAD);
    now_us += KITH_MIN;
    ldns_pkt *pkt = ask("web.service.kith.", DNS_SRV);

    assert_int_equal(ldns_pkt_ancount(pkt), 2);
    assert_int_equal(ldns_rr_ttl(ldns_rr_list_rr(ldns_pkt_answer(pkt), 0)), RESPOND_STALE_TTL_S);
    assert_non_null(ldns_pkt_edns_data(pkt));
    assert_memory_equal(ldns_rdf_data(ldns_pkt_edns_data(pkt)), "\0\17\0\2\0\3", 6);
    ldns_pkt_free(pkt);
    tell_member(3, "h3", "10.9.0.3", MEMBER_STATE_ALIVE);
    now_us += KITH_MIN;
    pkt = ask("web.service.kith.", DNS_SRV);
    assert_int_equal(ldns_rr_ttl(ldns_rr_list_rr(ldns_pkt_answer(pkt), 0)), 30);
    assert_null(ldns_pkt_edns_data(pkt));
    ldns_pkt_free(pkt);
}

/* The records exceed one message. UDP and TCP return as many as fit, and repeated queries cover them all. */
static void a_service_of_thousands_is_answered_in_parts(void **state)
{
    (void)state;
    static bool seen[5000];
    size_t n = 0;
    ldns_pkt *pkt;

    tell_service("huge", 5000, 1);
    for (int round = 0; round < 200 && n < 5000; round++) {
        now_us += 2 * ANSWER_CACHE_PARTIAL_US;
        assert_int_equal(ask_by(true, "huge.service.kith.", DNS_A, 0, &pkt), RESPOND_ANSWER);
        assert_true(ldns_pkt_ancount(pkt) > 4000);
        for (size_t i = 0; i < ldns_pkt_ancount(pkt); i++) {
            const uint8_t *a =
                ldns_rdf_data(ldns_rr_a_address(ldns_rr_list_rr(ldns_pkt_answer(pkt), i)));
            unsigned at = a[2] * 250u + a[3] - 1u;

            n += !seen[at];
            seen[at] = true;
        }
        ldns_pkt_free(pkt);
    }
    assert_int_equal(n, 5000);
    pkt = ask("huge.service.kith.", DNS_A);
    assert_true(ldns_pkt_tc(pkt));
    ldns_pkt_free(pkt);
}

static void unanswerable_queries_get_the_right_rcode(void **state)
{
    (void)state;
    size_t len;

    expect("web.service.kith.", 65, DNS_NXDOMAIN, 0,
           NULL);                      /* HTTPS: a type that there is none of here */
    ldns_pkt *pkt = ask("kith.", 252); /* a transfer */

    assert_int_equal(ldns_pkt_get_rcode(pkt), DNS_NOTIMP);
    ldns_pkt_free(pkt);
    ask_make(&m, "version.bind.", DNS_TXT, 0);
    m.data[m.len - 1] = 3; /* class CH */
    assert_int_equal(responder_answer(responder, m.data, m.len, false, out, &len), RESPOND_ANSWER);
    assert_int_equal(out[3] & 15, DNS_REFUSED);
    m.data[5] = 2; /* questions */
    assert_int_equal(responder_answer(responder, m.data, m.len, false, out, &len), RESPOND_ANSWER);
    assert_int_equal(out[3] & 15, DNS_FORMERR);
    assert_int_equal(len, DNS_HEADER);
    m.data[2] |= 0x80;
    assert_int_equal(responder_answer(responder, m.data, m.len, false, out, &len), RESPOND_NOTHING);
    ask_make(&m, "web.service.kith.", DNS_A, 1232);
    len = responder_truncate(responder, m.data, m.len, out);
    assert_true(len > 0 && out[2] & 2);
}

static void external_names_are_forwarded_if_allowed(void **state)
{
    (void)state;
    ldns_pkt *pkt;

    config.forwards = true;
    tell_member(1, "h1", "10.9.0.1", MEMBER_STATE_ALIVE);
    now_us += KITH_MIN;
    assert_int_equal(ask_by(false, "example.com.", DNS_A, 0, &pkt), RESPOND_FORWARD);
    assert_int_equal(ask_by(false, "7.7.7.7.in-addr.arpa.", DNS_PTR, 0, &pkt), RESPOND_FORWARD);
    assert_int_equal(ask_by(false, "1.0.9.10.in-addr.arpa.", DNS_PTR, 0, &pkt), RESPOND_ANSWER);
    assert_true(ldns_pkt_ra(pkt));
    ldns_pkt_free(pkt);
    size_t len = responder_fail(responder, m.data, m.len, out);

    pkt = ask_read(out, len);
    assert_int_equal(ldns_pkt_get_rcode(pkt), DNS_SERVFAIL);
    ldns_pkt_free(pkt);
    ask_make(&m, "example.com.", DNS_A, 0);
    m.data[2] = 0; /* the client does not want that */
    assert_int_equal(responder_answer(responder, m.data, m.len, false, out, &len), RESPOND_ANSWER);
    assert_int_equal(out[3] & 15, DNS_REFUSED);
}

static void nearest_first_keeps_its_order(void **state)
{
    (void)state;
    tell_service("web", 3, 8000);
    config.zone.near = true;
    for (int i = 0; i < 3; i++) {
        ldns_pkt *pkt = ask("web.service.kith.", DNS_SRV);

        assert_string_equal(ask_text(ldns_pkt_answer(pkt), 0),
                            "SRV 1 100 8000 0a000001.addr.kith.");
        assert_string_equal(ask_text(ldns_pkt_answer(pkt), 2),
                            "SRV 4 100 8002 0a000003.addr.kith.");
        ldns_pkt_free(pkt);
    }
}

/* The lookup file does not exist when the thread starts. */
static void before_there_is_a_file_the_answer_is_a_failure(void **state)
{
    (void)state;
    struct respond_config other = config;

    other.lookups = "/nonexistent";
    struct responder *r = responder_new(&other);
    size_t len;

    ask_make(&m, "web.service.kith.", DNS_A, 1232);
    responder_begin(r, 0);
    assert_int_equal(responder_answer(r, m.data, m.len, false, out, &len), RESPOND_ANSWER);
    responder_end(r);
    assert_int_equal(out[3] & 15, DNS_SERVFAIL);
    responder_free(r);
}

/* ---- around each ---- */

static int start(void **state)
{
    (void)state;
    struct lookup_file_config files = {.dir = dir};
    struct buf why = {0};

    strcpy(dir, "/tmp/kith-dns-XXXXXX");
    assert_non_null(mkdtemp(dir));
    assert_int_equal(lookup_file_open(&file, &files, &why), 0);
    assert_int_equal(lookup_file_begin(file), 0);
    assert_int_equal(lookup_file_publish(file), 0);
    config = (struct respond_config){.zone = {.domains_n = 2,
                                              .ttl_s = 30,
                                              .negative_ttl_s = 5,
                                              .family = AF_INET,
                                              .addr = {10, 0, 0, 9}},
                                     .lookups = dir};
    assert_int_equal(domain_read(&config.zone.domains[0], "kith"), 0);
    assert_int_equal(domain_read(&config.zone.domains[1], "consul"), 0);
    responder = responder_new(&config);
    now_us = KITH_SEC;
    return 0;
}

static int remove_one(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
    (void)st;
    (void)type;
    (void)ftw;
    return remove(path);
}

static int end(void **state)
{
    (void)state;
    responder_free(responder);
    lookup_file_close(file);
    return nftw(dir, remove_one, 16, FTW_DEPTH | FTW_PHYS);
}

/* What another server says: these records, in presentation format; `rcode` 0 to 15. */
static struct bytes said(ldns_pkt_rcode rcode, const char *const *records)
{
    static uint8_t *wire;
    size_t len;
    struct bytes other = responder_upstream_query(responder);
    ldns_pkt *pkt;

    free(wire);
    assert_int_equal(ldns_wire2pkt(&pkt, other.data, other.len), LDNS_STATUS_OK);
    ldns_pkt_set_qr(pkt, true);
    ldns_pkt_set_rcode(pkt, (uint8_t)rcode);
    for (; *records; records++) {
        ldns_rr *rr;

        assert_int_equal(ldns_rr_new_frm_str(&rr, *records, 0, NULL, NULL), LDNS_STATUS_OK);
        ldns_pkt_push_rr(pkt, LDNS_SECTION_ANSWER, rr);
    }
    assert_int_equal(ldns_pkt2wire(&wire, pkt, &len), LDNS_STATUS_OK);
    ldns_pkt_free(pkt);
    return bytes_of(wire, len);
}

static ldns_pkt *resolved(struct bytes answer)
{
    responder_begin(responder, now_us);
    size_t len = responder_on_upstream(responder, bytes_of(m.data, m.len), answer, false, out);

    responder_end(responder);
    return ask_read(out, len);
}

static void service_at_a_hostname_returns_its_addresses(void **state)
{
    static const char *const records[] = {"db.example.com. 300 IN CNAME a.example.com.",
                                          "a.example.com. 300 IN A 192.0.2.9", NULL};
    ldns_pkt *pkt;

    (void)state;
    config.forwards = true;
    tell_one("named", "db.example.com", 80);
    assert_int_equal(ask_by(false, "named.service.kith.", DNS_A, 1232, &pkt), RESPOND_RESOLVE);
    pkt = resolved(said(LDNS_RCODE_NOERROR, records));
    assert_int_equal(ldns_pkt_ancount(pkt), 1);
    assert_int_equal(ask_count(ldns_pkt_answer(pkt), "A 192.0.2.9"), 1);
    ldns_pkt_free(pkt);
    pkt = resolved(said(LDNS_RCODE_NXDOMAIN, records + 2));
    assert_int_equal(ldns_pkt_get_rcode(pkt), LDNS_RCODE_NOERROR); /* there are other records */
    assert_int_equal(ldns_pkt_ancount(pkt), 0);
    assert_int_equal(ldns_pkt_nscount(pkt), 1);
    ldns_pkt_free(pkt);
    pkt = resolved((struct bytes){0}); /* nobody answers */
    assert_int_equal(ask_count(ldns_pkt_answer(pkt), "CNAME db.example.com."), 1);
    ldns_pkt_free(pkt);
    for (size_t cut = 0; cut < 60; cut++) { /* nonsense of any length is no answer */
        struct bytes whole = said(LDNS_RCODE_NOERROR, records);

        ldns_pkt_free(resolved(bytes_of(whole.data, cut)));
    }
    assert_int_equal(ask_by(false, "named.service.kith.", DNS_SRV, 1232, &pkt), RESPOND_ANSWER);
    assert_int_equal(ldns_pkt_ancount(pkt), 1);
    ldns_pkt_free(pkt);
    config.forwards = false;
}

#define STORY(name) cmocka_unit_test_setup_teardown(name, start, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(endpoints_are_found_by_each_type),
        STORY(tags_and_ports_filter_endpoints),
        STORY(nodata_is_distinguished_from_nxdomain),
        STORY(a_change_is_answered_at_once),
        STORY(replaced_lookup_file_is_reopened),
        STORY(name_with_capitals_needs_its_exact_case),
        STORY(addresses_of_other_kinds_have_their_records),
        STORY(members_are_found_by_name_and_address),
        STORY(empty_non_terminals_exist),
        STORY(service_at_a_hostname_returns_its_addresses),
        STORY(live_members_take_precedence_over_dead_ones),
        STORY(zone_apex_records_are_served),
        STORY(responses_are_marked_stale_during_a_partition),
        STORY(a_service_of_thousands_is_answered_in_parts),
        STORY(unanswerable_queries_get_the_right_rcode),
        STORY(external_names_are_forwarded_if_allowed),
        STORY(nearest_first_keeps_its_order),
        STORY(before_there_is_a_file_the_answer_is_a_failure),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
