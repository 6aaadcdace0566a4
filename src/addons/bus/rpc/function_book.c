#include "addons/bus/rpc/function_book.h"

#include "lib/base/mem.h"
#include "lib/jsonschema/json_exact.h"
#include "lib/jsonschema/json_schema.h"
#include "lib/jsonschema/schema_text.h"

#include <stdlib.h>
#include <string.h>

void function_book_deinit(struct function_book *b)
{
    for (size_t i = 0; i < b->count; i++) {
        json_schema_free(b->all[i]->input);
        json_schema_free(b->all[i]->output);
    }
    mem_free(b->all);
    arena_deinit(&b->mem);
    *b = (struct function_book){0};
}

/* The copy is NUL-terminated. */
static struct bytes copy_text(struct arena *mem, struct bytes text)
{
    return bytes_of(arena_str(mem, text), text.len);
}

struct known_function *function_book_add(struct function_book *b, struct bytes service,
                                         const struct function_spec *spec)
{
    struct known_function *f = arena_alloc(&b->mem, sizeof(*f));

    f->service = copy_text(&b->mem, service);
    f->version = version_parse(spec->version);
    f->spec = (struct function_spec){.name = copy_text(&b->mem, spec->name),
                                     .version = copy_text(&b->mem, spec->version),
                                     .description = copy_text(&b->mem, spec->description),
                                     .input = copy_text(&b->mem, spec->input),
                                     .output = copy_text(&b->mem, spec->output),
                                     .input_type = copy_text(&b->mem, spec->input_type),
                                     .output_type = copy_text(&b->mem, spec->output_type),
                                     .pure = spec->pure,
                                     .idempotent = spec->idempotent};
    b->all = mem_grow(b->all, b->count + 1, sizeof(struct known_function *));
    b->all[b->count++] = f;
    return f;
}

static struct bytes text_of(struct arena *mem, const json_t *f, const char *name)
{
    const char *text = json_string_value(json_object_get(f, name));

    return text ? arena_bytes(mem, bytes_str(text)) : (struct bytes){0};
}

static struct bytes json_of(struct arena *mem, const json_t *value)
{
    char *text = value ? json_dumps(value, JSON_ENCODE_ANY) : NULL;
    struct bytes ret = text ? arena_bytes(mem, bytes_str(text)) : (struct bytes){0};

    free(text);
    return ret;
}

static void read_list(struct function_book *b, const json_t *list)
{
    const json_t *f;
    size_t i;

    json_array_foreach(list, i, f)
    {
        struct function_spec spec = {.name = text_of(&b->mem, f, "name"),
                                     .version = text_of(&b->mem, f, "version"),
                                     .description = text_of(&b->mem, f, "about"),
                                     .input = json_of(&b->mem, json_object_get(f, "input")),
                                     .output = json_of(&b->mem, json_object_get(f, "output")),
                                     .input_type = text_of(&b->mem, f, "input_type"),
                                     .output_type = text_of(&b->mem, f, "output_type"),
                                     .pure = json_is_true(json_object_get(f, "pure")),
                                     .idempotent = json_is_true(json_object_get(f, "idempotent"))};
        struct known_function *known = function_book_add(b, text_of(&b->mem, f, "service"), &spec);

        known->by_program = json_is_true(json_object_get(f, "program"));
        known->needs_range = json_is_true(json_object_get(f, "needs_range"));
    }
}

bool function_book_read(struct function_book *b, struct bytes text, const char **service)
{
    json_t *all = json_loadb((const char *)text.data, text.len, 0, NULL);
    const char *name = json_string_value(json_object_get(all, "service"));

    read_list(b, json_object_get(all, "functions"));
    if (name)
        *service = arena_str(&b->mem, bytes_str(name));
    for (size_t i = 0; name && i < b->count; i++)
        b->all[i]->service = bytes_str(*service);
    json_decref(all);
    return name && b->count;
}

void function_book_read_callable(struct function_book *b, struct bytes text)
{
    json_t *all = json_loadb((const char *)text.data, text.len, 0, NULL);

    read_list(b, json_object_get(all, "callable"));
    json_decref(all);
}

static bool is_better_default(const struct known_function *a, const struct known_function *b)
{
    if (a->needs_range != b->needs_range)
        return b->needs_range;
    if (a->version.parts[0] != b->version.parts[0])
        return a->version.parts[0] < b->version.parts[0];
    return version_compare(a->version, b->version) > 0;
}

struct known_function *function_book_find(const struct function_book *b, struct bytes name)
{
    struct known_function *best = NULL;

    for (size_t i = 0; i < b->count; i++) {
        if (bytes_equal(b->all[i]->spec.name, name) &&
            (!best || is_better_default(b->all[i], best)))
            best = b->all[i];
    }
    return best;
}

/* ---- schemas ---- */

static bool matches_schema(struct json_schema **schema, struct bytes text, const json_t *value,
                           struct buf *why)
{
    if (!text.len)
        return true;
    if (!*schema)
        *schema = schema_text_parse(text, why);
    json_t *plain = json_exact_approximate(value);
    bool allowed = *schema && json_schema_accepts(*schema, plain, why);

    json_decref(plain);
    return allowed;
}

bool function_may_repeat(const struct known_function *f)
{
    return f && (f->spec.pure || f->spec.idempotent);
}

bool function_check_input(struct known_function *f, const json_t *arguments, struct buf *why)
{
    return matches_schema(&f->input, f->spec.input, arguments, why);
}

bool function_check_output(struct known_function *f, const json_t *result, struct buf *why)
{
    return matches_schema(&f->output, f->spec.output, result, why);
}

/* ---- OpenAPI ---- */

/* Gives a schema with references its own $id, so that they still resolve within it when it is embedded. */
static json_t *make_embedded_schema(const struct known_function *f, struct bytes text,
                                    const char *what)
{
    json_t *ret = text.len ? json_exact_read(text, 0, /* error= */ NULL) : json_true();

    if (json_is_object(ret) && !json_object_get(ret, "$id") &&
        memmem(text.data, text.len, "$ref", 4))
        json_object_set_new(ret, "$id",
                            json_sprintf("urn:kith:" BYTES_FMT ":" BYTES_FMT ":%s",
                                         BYTES_ARG(f->spec.name), BYTES_ARG(f->spec.version),
                                         what));
    return ret;
}

static json_t *make_content(struct bytes type, json_t *schema)
{
    return json_pack("{s:{s:o}}", type.len ? (const char *)type.data : "application/json", "schema",
                     schema);
}

static json_t *make_operation(const struct known_function *f, const char *id)
{
    const struct function_spec *s = &f->spec;
    const char *effect = s->pure ? "pure" : s->idempotent ? "idempotent" : "once";

    return json_pack(
        "{s:s, s:s%, s:[s%], s:s%, s:s, s:{s:b, s:o}, s:{s:{s:s, s:o}, s:{s:s}, s:{s:s}, s:{s:s}, s:{s:s}}}",
        "operationId", id, "summary", s->description.len ? (const char *)s->description.data : "",
        s->description.len, "tags", f->service.data, f->service.len, "x-kith-version",
        s->version.data, s->version.len, "x-kith-effect", effect, "requestBody", "required", 1,
        "content", make_content(s->input_type, make_embedded_schema(f, s->input, "input")),
        "responses", "200", "description", "its result", "content",
        make_content(s->output_type, make_embedded_schema(f, s->output, "output")), "400",
        "description", "the arguments do not match the schema", "500", "description", "it failed",
        "503", "description", "no instance serves it now", "504", "description", "it timed out");
}

json_t *function_book_openapi(const struct function_book *b)
{
    json_t *paths = json_object();

    for (size_t i = 0; i < b->count; i++) {
        struct buf path = {0};

        buf_printf(&path, "/" BYTES_FMT, BYTES_ARG(b->all[i]->spec.name));
        if (b->all[i] != function_book_find(b, b->all[i]->spec.name))
            buf_printf(&path, "@" BYTES_FMT, BYTES_ARG(b->all[i]->spec.version));
        json_object_set_new(
            paths, buf_cstr(&path),
            json_pack("{s:o}", "post", make_operation(b->all[i], buf_cstr(&path) + 1)));
        buf_deinit(&path);
    }
    return json_pack(
        "{s:s, s:{s:s, s:s, s:s}, s:o}", "openapi", "3.1.0", "info", "title",
        "Functions of this cluster", "version", "1", "description",
        "Each path is a subject of the message bus, where a request with the body is answered.",
        "paths", paths);
}
