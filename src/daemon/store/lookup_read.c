#include "daemon/store/lookup_read.h"

/* Each failed attempt means that the writer has replaced the row. */
#define TRIES_MAX 1000

/* ---- consistent copies of rows ---- */

struct row_copy {
    struct lookup_row_ref row;      /* its words are in the arena */
    struct lookup_row_ref original; /* in the file */
    uint64_t flags;
};

/* Returns 0 or LOOKUP_TORN. Sets *changed if a concurrent write made the copy inconsistent. */
static int copy_row(const struct lookup_row_ref *row, struct arena *mem, struct row_copy *ret,
                    bool *changed)
{
    uint64_t *words = arena_array(mem, row->words, sizeof(*words));

    for (uint32_t i = 0; i < row->words; i++)
        words[i] = lookup_get(&row->at[i]);
    *changed = !lookup_is_unchanged(row);
    *ret = (struct row_copy){
        .row = *row, .original = *row, .flags = words[LOOKUP_ROW_NAMES] & LOOKUP_ROW_NO_SERVICE};
    ret->row.at = words;
    ret->row.end = words + row->words;
    return !*changed && (row->space_len > LOOKUP_NAME_MAX || row->name_len > LOOKUP_NAME_MAX)
               ? LOOKUP_TORN
               : 0;
}

/* Finds and copies a row. Returns LOOKUP_NO_ROW for a tombstone too. */
static int find_row(const struct lookup_map *m, struct bytes space, struct bytes name,
                    struct arena *mem, struct row_copy *ret)
{
    struct lookup_name key =
        lookup_name((const char *)space.data, space.len, (const char *)name.data, name.len);
    struct lookup_row_ref row;
    bool changed = true;

    for (int tries = 0; changed && tries < TRIES_MAX; tries++) {
        int problem = lookup_find(m, &key, &row);

        if (problem == 0)
            problem = copy_row(&row, mem, ret, &changed);
        if (problem)
            return problem;
    }
    if (changed)
        return LOOKUP_TORN;
    return ret->flags & LOOKUP_ROW_GONE ? LOOKUP_NO_ROW : 0;
}

/* ---- fields of a row; each function returns false if the field is out of bounds ---- */

static bool read_text(const struct row_copy *c, uint64_t at, uint64_t len, struct bytes *ret)
{
    if (!lookup_in_bounds(&c->row, at, lookup_words_of(len)))
        return false;
    *ret = bytes_of(c->row.at + at, len);
    return true;
}

static bool read_ref(const struct row_copy *c, struct lookup_text_ref text, struct bytes *ret)
{
    return read_text(c, text.at, text.len, ret);
}

static bool read_span(const struct row_copy *c, uint64_t span, struct bytes *ret)
{
    return read_text(c, (uint32_t)span, span >> 32, ret);
}

static bool read_texts(const struct row_copy *c, uint64_t at, uint64_t count, struct arena *mem,
                       const struct bytes **ret)
{
    if (count == 0)
        return true;
    if (count > c->row.words)
        return false;
    struct bytes *list = arena_array(mem, count, sizeof(*list));

    for (uint64_t i = 0; i < count; i++) {
        if (!lookup_in_bounds(&c->row, at, 1) ||
            !read_text(c, at + 1, (uint32_t)c->row.at[at], &list[i]))
            return false;
        at += 1 + lookup_words_of(list[i].len);
    }
    *ret = list;
    return true;
}

static bool read_pairs(const struct row_copy *c, uint64_t span, struct arena *mem,
                       const struct pair **ret, uint32_t *ret_n)
{
    uint64_t at = (uint32_t)span, count = span >> 32;

    if (count == 0)
        return true;
    if (count > c->row.words)
        return false;
    struct pair *list = arena_array(mem, count, sizeof(*list));

    for (uint64_t i = 0; i < count; i++) {
        if (!lookup_in_bounds(&c->row, at, 1))
            return false;
        uint64_t lens = c->row.at[at++];

        if (!read_text(c, at, (uint32_t)lens, &list[i].key))
            return false;
        at += lookup_words_of((uint32_t)lens);
        if (!read_text(c, at, lens >> 32, &list[i].value))
            return false;
        at += lookup_words_of(lens >> 32);
    }
    *ret = list;
    *ret_n = (uint32_t)count;
    return true;
}

/* ---- services ---- */

static bool read_endpoint(const struct row_copy *c, uint32_t i, struct lookup_endpoint *ret,
                          struct lookup_endpoint_ref *ref)
{
    if (!lookup_endpoint(&c->row, i, ref) || !read_ref(c, ref->addr, &ret->addr) ||
        !read_ref(c, ref->port_name, &ret->port_name) ||
        !read_ref(c, ref->node_name, &ret->node_name))
        return false;
    lookup_copy_id(ref, LOOKUP_ENDPOINT_INSTANCE, ret->instance.b);
    lookup_copy_id(ref, LOOKUP_ENDPOINT_NODE, ret->node.b);
    ret->port = ref->port;
    ret->weight = ref->weight;
    ret->rtt_us = ref->distance_us;
    return true;
}

/* Reads the check at *at, and advances *at past it. */
static bool read_check(const struct row_copy *c, uint64_t *at, struct arena *mem,
                       struct endpoint_check *ret)
{
    struct bytes *const texts[LOOKUP_CHECK_TEXTS] = {&ret->id, &ret->name, &ret->notes,
                                                     &ret->output};

    if (!lookup_in_bounds(&c->row, *at, 1))
        return false;
    ret->health = (enum endpoint_health)(uint8_t)c->row.at[*at];
    ret->ttl_ms = (uint32_t)(c->row.at[*at] >> 32);
    if ((uint8_t)(c->row.at[*at] >> LOOKUP_CHECK_KIND)) {
        struct check_plan *plan = arena_alloc(mem, sizeof(*plan));

        plan->kind = (enum check_plan_kind)(uint8_t)(c->row.at[*at] >> LOOKUP_CHECK_KIND);
        ret->plan = plan;
    }
    ++*at;
    for (unsigned i = 0; i < LOOKUP_CHECK_TEXTS; i++) {
        if (!lookup_in_bounds(&c->row, *at, 1) ||
            !read_text(c, *at + 1, (uint32_t)c->row.at[*at], texts[i]))
            return false;
        *at += 1 + lookup_words_of(texts[i]->len);
    }
    return true;
}

/* `at` is the offset of the checks' span. */
static bool read_checks(const struct row_copy *c, uint64_t at, struct arena *mem,
                        const struct endpoint_check **ret, uint32_t *ret_n)
{
    if (!lookup_in_bounds(&c->row, at, 1))
        return false;
    uint64_t from = (uint32_t)c->row.at[at], count = c->row.at[at] >> 32;

    if (count > c->row.words)
        return false;
    struct endpoint_check *list = arena_array(mem, count, sizeof(*list));

    for (uint64_t i = 0; i < count; i++) {
        if (!read_check(c, &from, mem, &list[i]))
            return false;
    }
    *ret = list;
    *ret_n = (uint32_t)count;
    return true;
}

static bool read_endpoint_detail(const struct row_copy *c, const uint64_t *more,
                                 const struct lookup_endpoint_ref *ref, struct arena *mem,
                                 struct lookup_endpoint *ret)
{
    uint64_t health = more[LOOKUP_MORE_HEALTH];

    ret->health = (enum endpoint_health)(uint8_t)health;
    ret->own_tags = health & LOOKUP_MORE_OWN;
    ret->health_from_host = health & LOOKUP_MORE_HOST;
    ret->own_health = (enum endpoint_health)(uint8_t)(health >> 16);
    ret->ttl_ms = (uint32_t)(health >> 32);
    if (ret->own_tags) {
        ret->tags_n = ref->tags_n;
        if (!read_texts(c, ref->tags_at, ref->tags_n, mem, &ret->tags))
            return false;
    }
    if (!read_span(c, more[LOOKUP_MORE_NAME], &ret->registration))
        return false;
    uint64_t checks_at = (uint32_t)more[LOOKUP_MORE_NAME] + lookup_words_of(ret->registration.len);

    if (health & LOOKUP_MORE_CHECKS &&
        !read_checks(c, checks_at, mem, &ret->checks, &ret->checks_n))
        return false;
    return read_span(c, more[LOOKUP_MORE_OUTPUT], &ret->output) &&
           read_pairs(c, more[LOOKUP_MORE_META], mem, &ret->meta, &ret->meta_n);
}

static bool read_detail_row(const struct row_copy *c, struct arena *mem, struct lookup_service *ret)
{
    uint32_t count = c->row.endpoints;
    uint64_t at = c->row.endpoints_at + (uint64_t)count * LOOKUP_ENDPOINT_WORDS;

    if (!lookup_in_bounds(&c->row, at, LOOKUP_DETAIL_WORDS + (uint64_t)count * LOOKUP_MORE_WORDS))
        return false;
    const uint64_t *head = c->row.at + at, *more = head + LOOKUP_DETAIL_WORDS;
    struct lookup_endpoint *list = arena_array(mem, count, sizeof(*list));

    if (head[LOOKUP_DETAIL_HEALTHY] > count)
        return false;
    ret->endpoints = list;
    ret->endpoints_n = (uint32_t)head[LOOKUP_DETAIL_HEALTHY];
    ret->failing = list + ret->endpoints_n;
    ret->failing_n = count - ret->endpoints_n;
    ret->tags_n = (uint32_t)(head[LOOKUP_DETAIL_TAGS] >> 32);
    if (!read_texts(c, (uint32_t)head[LOOKUP_DETAIL_TAGS], ret->tags_n, mem, &ret->tags) ||
        !read_pairs(c, head[LOOKUP_DETAIL_META], mem, &ret->meta, &ret->meta_n))
        return false;
    for (uint32_t i = 0; i < count; i++) {
        struct lookup_endpoint_ref ref;

        if (!read_endpoint(c, i, &list[i], &ref) ||
            !read_endpoint_detail(c, more + (uint64_t)i * LOOKUP_MORE_WORDS, &ref, mem, &list[i]))
            return false;
    }
    return true;
}

/* Reads a service that has no DETAIL row: every endpoint is passing and has the service's tags. */
static bool read_basic_row(const struct row_copy *c, struct arena *mem, struct lookup_service *ret)
{
    uint32_t count = c->row.endpoints;
    struct lookup_endpoint *list = arena_array(mem, count, sizeof(*list));

    ret->endpoints = list;
    ret->endpoints_n = count;
    for (uint32_t i = 0; i < count; i++) {
        struct lookup_endpoint_ref ref;

        if (!read_endpoint(c, i, &list[i], &ref))
            return false;
        if (i == 0) {
            ret->tags_n = ref.tags_n;
            if (!read_texts(c, ref.tags_at, ref.tags_n, mem, &ret->tags))
                return false;
        }
    }
    return true;
}

static int find_detail_row(const struct lookup_map *m, struct bytes space, struct bytes name,
                           struct arena *mem, struct row_copy *ret)
{
    char key[LOOKUP_NAME_MAX] = LOOKUP_DETAIL;
    size_t len = space.len < sizeof(key) ? space.len : sizeof(key) - 1;

    if (len)
        memcpy(key + 1, space.data, len);
    return find_row(m, bytes_of(key, len + 1), name, mem, ret);
}

int lookup_read_service(const struct lookup_map *m, struct bytes space, struct bytes name,
                        struct arena *mem, struct lookup_service *ret)
{
    struct row_copy detail, basic;
    int problem = find_detail_row(m, space, name, mem, &detail);

    *ret = (struct lookup_service){.name_space = arena_bytes(mem, space),
                                   .name = arena_bytes(mem, name)};
    for (int tries = 0; problem == LOOKUP_NO_ROW; tries++) {
        problem = tries < TRIES_MAX ? find_row(m, space, name, mem, &basic) : LOOKUP_TORN;
        if (problem)
            return problem;
        /* The basic row is complete only if there was no DETAIL row while it was current. One may have appeared since
         * the last look, and even have gone again. */
        problem = find_detail_row(m, space, name, mem, &detail);
        if (problem == LOOKUP_NO_ROW && lookup_is_unchanged(&basic.original))
            return read_basic_row(&basic, mem, ret) ? 0 : LOOKUP_TORN;
    }
    if (problem)
        return problem;
    return read_detail_row(&detail, mem, ret) ? 0 : LOOKUP_TORN;
}

/* ---- members ---- */

static bool decode_member(const struct row_copy *c, struct arena *mem, struct lookup_member *ret)
{
    struct bytes id;

    *ret = (struct lookup_member){.state = MEMBER_STATE_UNKNOWN};
    if (!lookup_in_bounds(&c->row, c->row.endpoints_at, LOOKUP_MEMBER_WORDS) ||
        !read_ref(c, lookup_row_name(&c->row), &id) || id.len != sizeof(ret->id.b))
        return false;
    const uint64_t *w = c->row.at + c->row.endpoints_at;

    memcpy(ret->id.b, id.data, sizeof(ret->id.b));
    ret->state = (enum member_state)(uint32_t)w[LOOKUP_MEMBER_STATE];
    ret->restarting = w[LOOKUP_MEMBER_STATE] & LOOKUP_MEMBER_RESTARTING;
    ret->incarnation = w[LOOKUP_MEMBER_INCARNATION];
    return read_span(c, w[LOOKUP_MEMBER_NAME], &ret->name) &&
           read_span(c, w[LOOKUP_MEMBER_HOST], &ret->host) &&
           read_pairs(c, w[LOOKUP_MEMBER_TAGS], mem, &ret->tags, &ret->tags_n);
}

int lookup_read_member(const struct lookup_map *m, const struct ulid *id, struct arena *mem,
                       struct lookup_member *ret)
{
    struct row_copy c;
    int problem = find_row(m, bytes_str(LOOKUP_MEMBER), bytes_of(id->b, sizeof(id->b)), mem, &c);

    if (problem)
        return problem;
    return decode_member(&c, mem, ret) ? 0 : LOOKUP_TORN;
}

size_t lookup_named_key(struct bytes name, char ret[LOOKUP_NAME_MAX])
{
    size_t len = name.len < LOOKUP_NAME_MAX ? name.len : LOOKUP_NAME_MAX;

    for (size_t i = 0; i < len; i++) {
        uint8_t c = name.data[i];

        ret[i] = (char)(c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
    }
    return len;
}

int lookup_read_named(const struct lookup_map *m, struct bytes name, struct arena *mem,
                      const struct ulid **ret, uint32_t *ret_n)
{
    char key[LOOKUP_NAME_MAX];
    size_t len = lookup_named_key(name, key);
    struct row_copy c;
    int problem = find_row(m, bytes_str(LOOKUP_NAMED), bytes_of(key, len), mem, &c);

    *ret = NULL;
    *ret_n = 0;
    if (problem)
        return problem;
    uint32_t count = (c.row.words - c.row.endpoints_at) / 2;
    struct ulid *list = arena_array(mem, count, sizeof(*list));

    for (uint32_t i = 0; i < count; i++)
        memcpy(list[i].b, c.row.at + c.row.endpoints_at + (size_t)i * 2, sizeof(list[i].b));
    *ret = list;
    *ret_n = count;
    return 0;
}

/* ---- iteration ---- */

static bool is_member(const struct lookup_row_ref *row)
{
    return lookup_text_equals(row, lookup_row_space(row), LOOKUP_MEMBER, sizeof(LOOKUP_MEMBER) - 1);
}

/* Copies the next member row that is not a tombstone. */
static int copy_next_member(const struct lookup_map *m, uint64_t *at, struct arena *mem,
                            struct row_copy *ret)
{
    for (; *at < m->slots; ++*at) {
        struct lookup_row_ref row;
        bool changed = true;
        int problem = 0;

        for (int tries = 0; changed && problem == 0 && tries < TRIES_MAX; tries++) {
            problem = lookup_row_at(m, *at, &row);
            if (problem == 0 && !is_member(&row) && lookup_is_unchanged(&row))
                problem = LOOKUP_NO_ROW;
            if (problem == 0)
                problem = copy_row(&row, mem, ret, &changed);
        }
        if (problem == LOOKUP_NO_ROW || (problem == 0 && ret->flags & LOOKUP_ROW_GONE))
            continue;
        ++*at;
        return changed ? LOOKUP_TORN : problem;
    }
    return LOOKUP_NO_ROW;
}

int lookup_read_next_member(const struct lookup_map *m, uint64_t *at, struct arena *mem,
                            struct lookup_member *ret)
{
    struct row_copy c;
    int problem = copy_next_member(m, at, mem, &c);

    if (problem)
        return problem;
    return decode_member(&c, mem, ret) ? 0 : LOOKUP_TORN;
}
