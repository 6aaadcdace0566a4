#include "api/v1/compose_request.h"

#include "api/v1/native_request.h"

#include <string.h>

static const char *text_of(json_t *value, struct arena *mem)
{
    return arena_str(mem, bytes_str(json_string_value(value)));
}

/* These readers return NULL on success, or else a description of the expected value. */

static const char *read_text(const char **ret, json_t *value, struct arena *mem)
{
    if (!json_is_string(value))
        return "a string";
    *ret = text_of(value, mem);
    return NULL;
}

static const char *read_switch(bool *ret, json_t *value)
{
    *ret = json_is_true(value);
    return json_is_boolean(value) ? NULL : "true or false";
}

static const char *read_list(struct compose_list *ret, json_t *value, struct arena *mem)
{
    const char **items = arena_array(mem, COMPOSE_REQUEST_LIST_MAX, sizeof(*items));
    size_t count = json_array_size(value);
    bool good = json_is_array(value) && count <= COMPOSE_REQUEST_LIST_MAX;

    for (size_t i = 0; good && i < count; i++)
        good = !read_text(&items[i], json_array_get(value, i), mem);
    *ret = (struct compose_list){items, (uint32_t)count};
    return good ? NULL : "an array of at most 32 strings";
}

static const char *read_variables(const char *const **ret, json_t *object, struct arena *mem)
{
    static const char expected[] = "an object of strings, without `=` in its keys";
    const char **next = arena_array(mem, json_object_size(object) + 1, sizeof(*next)), *name;
    json_t *value;

    *ret = next;
    json_object_foreach(object, name, value)
    {
        if (!json_is_string(value) || strchr(name, '='))
            return expected;
        *next++ = arena_printf(mem, "%s=%s", name, json_string_value(value));
    }
    return json_is_object(object) ? NULL : expected;
}

static const char *read_option(struct compose_request *r, const char *key, json_t *value,
                               struct arena *mem)
{
    if (strcmp(key, "ignore") == 0)
        return read_list(&r->options.ignore, value, mem);
    if (strcmp(key, "publish") == 0)
        return read_list(&r->options.publish, value, mem);
    if (strcmp(key, "restore") == 0)
        return read_switch(&r->restore, value);
    if (strcmp(key, "pull") == 0)
        return read_switch(&r->pull, value);
    if (strcmp(key, "remove_orphans") == 0)
        return read_switch(&r->remove_orphans, value);
    if (strcmp(key, "dry_run") == 0)
        return read_switch(&r->dry_run, value);
    if (strcmp(key, "rehearse") == 0)
        return read_switch(&r->rehearse, value);
    if (strcmp(key, "skip_rehearsal") == 0)
        return read_switch(&r->skip_rehearsal, value);
    return "omitted: the keys are compose, variables, profiles, ignore, publish, restore, pull, "
           "remove_orphans, rehearse, skip_rehearsal and dry_run";
}

static const char *read_redeploy_option(struct compose_request *r, const char *key, json_t *value,
                                        struct arena *mem)
{
    if (strcmp(key, "path") == 0)
        return read_text(&r->path, value, mem);
    if (strcmp(key, "revision") == 0)
        return read_text(&r->revision, value, mem);
    if (strcmp(key, "force") == 0)
        return read_switch(&r->force, value);
    if (strcmp(key, "pull") == 0 || strcmp(key, "remove_orphans") == 0 ||
        strcmp(key, "rehearse") == 0 || strcmp(key, "skip_rehearsal") == 0 ||
        strcmp(key, "dry_run") == 0)
        return read_option(r, key, value, mem);
    return "omitted: the keys are compose, path, revision, pull, force, remove_orphans, rehearse, skip_rehearsal and dry_run";
}

bool compose_request_read(struct compose_request *ret, struct exchange *x,
                          enum compose_request_kind kind, struct arena *mem)
{
    json_t *body = native_parse_body(x), *value;
    const char *key, *text = NULL, *expected = NULL;

    *ret = (struct compose_request){0};
    if (!body)
        return false;
    json_object_foreach(body, key, value)
    {
        if (strcmp(key, "compose") == 0)
            expected = read_text(&text, value, mem);
        else if (kind == COMPOSE_REQUEST_REDEPLOY)
            expected = read_redeploy_option(ret, key, value, mem);
        else if (strcmp(key, "variables") == 0)
            expected = read_variables(&ret->file.variables, value, mem);
        else if (strcmp(key, "profiles") == 0)
            expected = read_list(&ret->file.profiles, value, mem);
        else if (kind == COMPOSE_REQUEST_DEPLOY)
            expected = read_option(ret, key, value, mem);
        else if (strcmp(key, "name") == 0)
            expected = read_text(&ret->file.name, value, mem);
        else
            expected = "omitted: the keys are compose, variables, profiles and name";
        if (expected)
            break;
    }
    if (!expected && kind == COMPOSE_REQUEST_REDEPLOY && text && !ret->revision) {
        key = "revision";
        expected = "that of the source which was edited";
    }
    if (!expected && ret->rehearse && (ret->dry_run || ret->restore || ret->skip_rehearsal)) {
        key = "rehearse";
        expected = "omitted with dry_run, restore or skip_rehearsal";
    }
    bool lacks_text = !text && (kind != COMPOSE_REQUEST_REDEPLOY || ret->path);

    if (expected)
        response_error(x, 400, "bad_request", "\"%s\" must be %s", key, expected);
    else if (lacks_text)
        response_error(
            x, 400, "bad_request",
            "the body must be a JSON object with the text of the file under \"compose\"");
    else if (text)
        ret->file.text = bytes_str(text);
    json_decref(body);
    return !lacks_text && !expected;
}
