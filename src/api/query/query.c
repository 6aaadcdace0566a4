#include "api/query/query.h"

#include "lib/base/ascii.h"
#include "lib/base/buf.h"
#include "lib/regex/regex.h"

#include <string.h>
#include <strings.h>

/* ---- templates ---- */

struct rendering {
    struct bytes name, prefix;
    const struct regex *pattern; /* NULL unless it matches the name */
    struct arena *mem;
};

/* Resolves a placeholder, given without "${" and "}". Returns false if it is unknown. */
static bool resolve_variable(const struct rendering *r, struct bytes variable, struct bytes *ret)
{
    *ret = (struct bytes){0};
    if (bytes_equal_str(variable, "name.full"))
        *ret = r->name;
    else if (bytes_equal_str(variable, "name.prefix"))
        *ret = r->prefix;
    else if (bytes_equal_str(variable, "name.suffix"))
        *ret = bytes_of(r->name.data + r->prefix.len, r->name.len - r->prefix.len);
    else if (variable.len == strlen("match(0)") && bytes_starts(variable, bytes_str("match(")) &&
             ascii_is_digit(variable.data[6]) && variable.data[7] == ')')
        *ret = r->pattern ? regex_group(r->pattern, r->name, variable.data[6] - '0')
                          : (struct bytes){0};
    else
        return false;
    return true;
}

static struct bytes render_template(const struct rendering *r, struct bytes text)
{
    struct buf out = {0};

    for (size_t i = 0; i < text.len;) {
        struct bytes rest = bytes_of(text.data + i, text.len - i), value;
        const uint8_t *end =
            bytes_starts(rest, bytes_str("${")) ? memchr(rest.data, '}', rest.len) : NULL;

        if (end &&
            resolve_variable(r, bytes_of(rest.data + 2, (size_t)(end - rest.data) - 2), &value)) {
            buf_append(&out, value.data, value.len);
            i += (size_t)(end - rest.data) + 1;
        } else {
            buf_byte(&out, text.data[i++]);
        }
    }
    struct bytes copy = arena_bytes(r->mem, buf_bytes(&out));

    buf_deinit(&out);
    return copy;
}

static uint32_t render_all(const struct rendering *r, const struct bytes **list, uint32_t n,
                           bool remove_empty)
{
    struct bytes *texts = arena_array(r->mem, n, sizeof(*texts));
    uint32_t count = 0;

    for (uint32_t i = 0; i < n; i++) {
        texts[count] = render_template(r, (*list)[i]);
        count += texts[count].len > 0 || !remove_empty;
    }
    *list = texts;
    return count;
}

struct prepared_query query_expand(const struct prepared_query *q, struct bytes name,
                                   struct arena *mem)
{
    struct prepared_query ret = *q;
    const struct regex *pattern = q->regexp.len ? regex_compile(q->regexp, mem) : NULL;

    if (!q->template || name.len < q->name.len)
        return ret;
    if (pattern && regex_find(pattern, name, QUERY_STEPS) != 1)
        pattern = NULL;
    struct rendering r = {name, bytes_of(name.data, q->name.len), pattern, mem};

    ret.service = render_template(&r, q->service);
    ret.tags_n = render_all(&r, &ret.tags, q->tags_n, q->remove_empty);
    ret.failover_n = render_all(&r, &ret.failover, q->failover_n, /* remove_empty= */ true);
    return ret;
}

const char *query_validate(const struct prepared_query *q, struct arena *mem)
{
    if (q->regexp.len && !q->template)
        return "a Regexp requires a Template";
    if (q->regexp.len && !regex_compile(q->regexp, mem))
        return "the Regexp is not a valid regular expression";
    return NULL;
}

/* ---- selecting endpoints ---- */

/* Case-insensitive, as in Consul. */
static bool is_among(struct bytes tag, const struct bytes *tags, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        if (tags[i].len == tag.len &&
            strncasecmp((const char *)tags[i].data, (const char *)tag.data, tag.len) == 0)
            return true;
    }
    return false;
}

static bool has_tags(const struct prepared_query *q, const struct bytes *tags, uint32_t n)
{
    for (uint32_t i = 0; i < q->tags_n; i++) {
        struct bytes tag = q->tags[i];
        bool negated = tag.len && tag.data[0] == '!';

        if (negated)
            tag = bytes_of(tag.data + 1, tag.len - 1);
        if (is_among(tag, tags, n) == negated)
            return false;
    }
    return true;
}

static bool has_pairs(const struct pair *wanted, uint32_t wanted_n, const struct pair *pairs,
                      uint32_t n)
{
    uint32_t found = 0;

    for (uint32_t i = 0; i < wanted_n; i++) {
        for (uint32_t k = 0; k < n; k++) {
            if (bytes_equal(pairs[k].key, wanted[i].key) &&
                bytes_equal(pairs[k].value, wanted[i].value)) {
                found++;
                break;
            }
        }
    }
    return found == wanted_n;
}

bool query_selects(const struct prepared_query *q, const struct lookup_service *s,
                   const struct lookup_endpoint *e, const struct lookup_member *node)
{
    if (e->health == ENDPOINT_HEALTH_CRITICAL ||
        (q->only_passing && e->health != ENDPOINT_HEALTH_PASSING))
        return false;
    if (q->node_meta_n &&
        (!node || !has_pairs(q->node_meta, q->node_meta_n, node->tags, node->tags_n)))
        return false;
    return has_tags(q, e->own_tags ? e->tags : s->tags, e->own_tags ? e->tags_n : s->tags_n) &&
           has_pairs(q->service_meta, q->service_meta_n, e->own_tags ? e->meta : s->meta,
                     e->own_tags ? e->meta_n : s->meta_n);
}
