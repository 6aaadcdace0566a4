#include "core/mesh/exclusion.h"

#include "registry.h"
#include "test.h"

struct haproxy {
    struct mesh mesh;
    struct registry_service all[REGISTRY_MAX];
    unsigned checks, breaks_at; /* the number of the check that fails to run; 0: none */
    bool refuses_all;
};

/* Refuses status 599, and a second service with status 598. */
static enum exclusion_verdict check(void *arg, struct buf *message)
{
    struct haproxy *h = arg;
    struct mesh_service *s;
    unsigned rivals = 0;

    if (++h->checks == h->breaks_at)
        return EXCLUSION_UNKNOWN;
    TREE_FOREACH (s, mesh_services, &h->mesh.services) {
        rivals += s->spec.fallback_response.status == 598;
        if (s->spec.fallback_response.status == 599 || rivals > 1) {
            buf_append(message, s->name.data, s->name.len);
            return EXCLUSION_REFUSED;
        }
    }
    return h->refuses_all ? EXCLUSION_REFUSED : EXCLUSION_ACCEPTED;
}

/* Service i has status 599 if bit i is set. */
static void begin(struct haproxy *h, unsigned bad)
{
    for (unsigned i = 0; i < REGISTRY_MAX; i++)
        h->all[i] = (struct registry_service){
            .name = {(char)('a' + i)},
            .spec = {.kind = MESH_KIND_HTTP, .fallback_response.status = bad >> i & 1 ? 599 : 503}};
    registry_say(&h->mesh, h->all, REGISTRY_MAX);
}

static unsigned missing(const struct haproxy *h)
{
    unsigned bits = 0;

    for (unsigned i = 0; i < REGISTRY_MAX; i++)
        bits |= (unsigned)!mesh_find(&h->mesh, bytes_str(h->all[i].name)) << i;
    return bits;
}

static void exactly_the_refused_services_are_excluded(void **state)
{
    (void)state;
    for (unsigned bad = 0; bad < 1u << REGISTRY_MAX; bad++) {
        struct haproxy h = {0};
        struct mesh_service *s;

        begin(&h, bad);
        assert_int_equal(exclusion_search(&h.mesh, check, &h), __builtin_popcount(bad));
        assert_int_equal(missing(&h), bad);
        TREE_FOREACH (s, mesh_services, &h.mesh.excluded)
            assert_true(bytes_equal(s->refusal, s->name));
        mesh_deinit(&h.mesh);
    }
}

static void without_evidence_nothing_is_excluded(void **state)
{
    (void)state;
    for (unsigned breaks_at = 0; breaks_at <= 5; breaks_at++) {
        struct haproxy h = {.breaks_at = breaks_at, .refuses_all = !breaks_at};

        begin(&h, 1u << 5);
        assert_int_equal(exclusion_search(&h.mesh, check, &h), 0);
        assert_int_equal(missing(&h), 0);
        mesh_deinit(&h.mesh);
    }
}

static void of_two_that_conflict_the_changed_one_is_excluded(void **state)
{
    (void)state;
    struct haproxy h = {0};

    begin(&h, 0);
    h.all[1].spec.fallback_response.status = h.all[6].spec.fallback_response.status = 598;
    registry_say(&h.mesh, h.all, REGISTRY_MAX);
    mesh_find(&h.mesh, bytes_str("g"))->loaded = true;
    assert_int_equal(exclusion_search(&h.mesh, check, &h), 1);
    assert_int_equal(missing(&h), 1u << 1);
    mesh_deinit(&h.mesh);
}

static void a_service_returns_when_it_or_haproxy_changes(void **state)
{
    (void)state;
    struct haproxy h = {0};

    begin(&h, 7);
    assert_int_equal(exclusion_search(&h.mesh, check, &h), 3);
    h.mesh.needs_reload = false;
    h.all[0].endpoints[h.all[0].endpoints_n++] = registry_endpoint(1, 8000);
    registry_say(&h.mesh, h.all, 1);
    assert_int_equal(missing(&h), 7);
    assert_false(h.mesh.needs_reload);
    h.all[0].spec.fallback_response.status = 503;
    h.all[1].gone = true;
    registry_say(&h.mesh, h.all, 2);
    assert_int_equal(missing(&h), 6);
    assert_true(h.mesh.needs_reload);
    exclusion_clear(&h.mesh);
    assert_int_equal(missing(&h), 2);
    mesh_deinit(&h.mesh);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(exactly_the_refused_services_are_excluded),
        cmocka_unit_test(without_evidence_nothing_is_excluded),
        cmocka_unit_test(of_two_that_conflict_the_changed_one_is_excluded),
        cmocka_unit_test(a_service_returns_when_it_or_haproxy_changes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
