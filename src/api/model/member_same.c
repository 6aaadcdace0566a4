#include "api/model/member_same.h"

static bool same_pairs(const struct pair *a, uint32_t a_n, const struct pair *b, uint32_t b_n)
{
    bool same = a_n == b_n;

    for (uint32_t i = 0; same && i < a_n; i++)
        same = bytes_equal(a[i].key, b[i].key) && bytes_equal(a[i].value, b[i].value);
    return same;
}

bool member_same_face(const struct lookup_member *a, const struct lookup_member *b)
{
    return bytes_equal(a->name, b->name) && bytes_equal(a->host, b->host) &&
           same_pairs(a->tags, a->tags_n, b->tags, b->tags_n);
}

static bool same_check(const struct endpoint_check *a, const struct endpoint_check *b)
{
    return a->health == b->health && a->ttl_ms == b->ttl_ms && bytes_equal(a->id, b->id) &&
           bytes_equal(a->name, b->name) && bytes_equal(a->notes, b->notes) &&
           bytes_equal(a->output, b->output);
}

bool member_same_checks(const struct lookup_member *a, const struct lookup_member *b)
{
    bool same = a->checks_n == b->checks_n;

    for (uint32_t i = 0; same && i < a->checks_n; i++)
        same = same_check(&a->checks[i], &b->checks[i]);
    return same;
}
