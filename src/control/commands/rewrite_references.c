#include "control/commands/rewrite_references.h"

#include "base/variables.h"

/* ${endpoint.SERVICE} and ${mesh.SERVICE} */
static struct bytes reword(const struct rewording *how, struct bytes text)
{
    struct variable v = {0};
    struct buf out = {0};
    size_t copied = 0;

    while (variable_next(text, v.end, &v)) {
        if (!v.closed || !v.arg.len ||
            !(bytes_equal_str(v.name, "endpoint") || bytes_equal_str(v.name, "mesh")))
            continue;
        size_t at = (size_t)(v.arg.data - text.data);
        struct bytes name = how->name_of(how->arg, v.arg);

        buf_append(&out, text.data + copied, at - copied);
        buf_append(&out, name.data, name.len);
        copied = at + v.arg.len;
    }
    if (!copied)
        return text;
    buf_append(&out, text.data + copied, text.len - copied);
    struct bytes ret = arena_bytes(how->mem, buf_bytes(&out));

    buf_deinit(&out);
    return ret;
}

static void reword_texts(const struct rewording *how, const struct bytes **list, uint32_t n)
{
    struct bytes *ret = arena_array(how->mem, n, sizeof(*ret));

    for (uint32_t i = 0; i < n; i++)
        ret[i] = reword(how, (*list)[i]);
    *list = ret;
}

static void reword_names(const struct rewording *how, const struct bytes **list, uint32_t n)
{
    struct bytes *ret = arena_array(how->mem, n, sizeof(*ret));

    for (uint32_t i = 0; i < n; i++)
        ret[i] = how->name_of(how->arg, (*list)[i]);
    *list = ret;
}

static void reword_rules(const struct rewording *how, struct service_spec *spec)
{
    struct affinity_rule *rules = arena_array(how->mem, spec->affinity_n, sizeof(*rules));

    for (uint32_t i = 0; i < spec->affinity_n; i++)
        rules[i] =
            (struct affinity_rule){.kind = spec->affinity[i].kind,
                                   .service = how->name_of(how->arg, spec->affinity[i].service)};
    spec->affinity = rules;
}

static void reword_pairs(const struct rewording *how, const struct pair **list, uint32_t n)
{
    struct pair *ret = arena_array(how->mem, n, sizeof(*ret));

    for (uint32_t i = 0; i < n; i++)
        ret[i] = (struct pair){(*list)[i].key, reword(how, (*list)[i].value)};
    *list = ret;
}

static void reword_files(const struct rewording *how, struct service_spec *spec)
{
    struct file_spec *files = arena_array(how->mem, spec->files_n, sizeof(*files));

    for (uint32_t i = 0; i < spec->files_n; i++) {
        files[i] = spec->files[i];
        files[i].text = reword(how, files[i].text);
        reword_texts(how, &files[i].command.argv, files[i].command.argv_n);
    }
    spec->files = files;
}

static void reword_check(const struct rewording *how, struct check_spec *check)
{
    check->path = reword(how, check->path);
    reword_texts(how, &check->argv, check->argv_n);
}

static void reword_optional(const struct rewording *how, const struct check_spec **check)
{
    if (!*check)
        return;
    struct check_spec *ret = arena_alloc(how->mem, sizeof(*ret));

    *ret = **check;
    reword_check(how, ret);
    *check = ret;
}

struct service_spec reword_spec(const struct rewording *how, const struct service_spec *from)
{
    struct service_spec spec = *from;

    reword_names(how, &spec.needs, spec.needs_n);
    reword_names(how, &spec.wants, spec.wants_n);
    reword_rules(how, &spec);
    reword_names(how, &spec.mesh.allow, spec.mesh.allow_n);
    if (spec.mesh.fallback.len)
        spec.mesh.fallback = how->name_of(how->arg, spec.mesh.fallback);
    reword_texts(how, &spec.argv, spec.argv_n);
    reword_check(how, &spec.check);
    reword_optional(how, &spec.startup);
    reword_optional(how, &spec.liveness);
    reword_texts(how, &spec.before_start.argv, spec.before_start.argv_n);
    reword_texts(how, &spec.before_stop.argv, spec.before_stop.argv_n);
    reword_pairs(how, &spec.env, spec.env_n);
    reword_pairs(how, &spec.container.hosts, spec.container.hosts_n);
    reword_files(how, &spec);
    return spec;
}
