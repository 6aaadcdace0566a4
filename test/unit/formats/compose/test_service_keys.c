/*
 * Every key of a service file works for a Compose service, or is refused with a reason.
 *
 * The test walks the table of service keys. It puts each key's example into a service file and under x-kith, and
 * requires that both change the specification in the same way. A key for which that is not possible needs a verdict.
 */
#include "core/wire/print.h"
#include "formats/compose/translate.h"
#include "formats/spec/service_file.h"
#include "key_examples.h"
#include "loading.h"

#include <stdio.h>

static struct buf failures;

/* ---- the two ways to a specification ---- */

struct outcome {
    struct service_spec spec;
    const char *error; /* NULL: accepted */
};

static struct outcome read_service_file(const char *entries)
{
    struct spec_errors errors;
    struct service_file file;

    entries =
        add_default(add_default(entries, "run: {image: a}"), "network: {networks: [app_default]}");
    entries = add_default(entries, "ports: {http: {inside: 80}}");
    struct bytes text = bytes_str(arena_printf(&mem, "{service: app-web, %s}", entries));

    spec_errors_init(&errors, "service.yaml", text, &mem);
    if (service_file_read(&file, text, &mem, &errors))
        return (struct outcome){.error = errors.list[0].message};
    return (struct outcome){.spec = file.specs[0]};
}

static const char *double_dollars(const char *text)
{
    const char *dollar = strchr(text, '$');

    return dollar ? arena_printf(&mem, "%.*s$$%s", (int)(dollar - text), text,
                                 double_dollars(dollar + 1))
                  : text;
}

static struct outcome read_compose_file(const char *entries, const char *extension, const char *top)
{
    const char *text =
        arena_printf(&mem, "services: {web: {%s, x-kith: {%s}}, db: {image: a}}\n%s",
                     add_default(entries, "image: a"),
                     double_dollars(add_default(extension, "ports: {http: {inside: 80}}")),
                     top ? top : "secrets: {staff: {external: true}}");
    struct outcome ret = {0};
    struct translated result;
    struct loading l;

    if (loading_begin(&l, text) &&
        compose_translate(&result, &l.c, &l.project, &(struct translate_options){0}))
        wire_copy(&mem, &service_spec_struct, &ret.spec,
                  &result.specs[bytes_equal_str(result.specs[0].name, "app-db")]);
    else
        ret.error = arena_str(&mem, buf_bytes(&l.c.errors));
    loading_end(&l);
    return ret;
}

/* ---- comparison ---- */

/* The same struct in four specifications: with and without the key, from either kind of file. */
struct versions {
    const char *file, *plain_file, *compose, *plain_compose;
};

/* The defaults differ, so this compares the fields that the key changes on either side. Returns their number. */
static uint32_t compare_changes(const char *entries, const struct wire_struct *type,
                                struct versions v)
{
    uint32_t changed = 0;

    for (const struct wire_field *f = type->fields; f < type->fields + type->fields_n; f++) {
        if (wire_field_equal(f, v.file, v.plain_file) &&
            wire_field_equal(f, v.compose, v.plain_compose))
            continue;
        changed++;
        if (f->sub && !f->list && !f->optional) {
            compare_changes(entries, f->sub,
                            (struct versions){v.file + f->offset, v.plain_file + f->offset,
                                              v.compose + f->offset, v.plain_compose + f->offset});
        } else if (!wire_field_equal(f, v.file, v.compose)) {
            const struct wire_struct field = {.name = "", .fields = f, .fields_n = 1};

            buf_printf(&failures, "%s: a service file gives ", entries);
            wire_print(&failures, &field, v.file);
            buf_str(&failures, ", but Compose ");
            wire_print(&failures, &field, v.compose);
            buf_byte(&failures, '\n');
        }
    }
    return changed;
}

/* The checks of x-kith also see values from Compose's keys, which have no position under it. */
static void check_combinations(const char *extension)
{
    static const char *const others[] = {
        "network_mode: 'service:db'",
        "working_dir: relative",
        "user: 'a:b:c'",
        "deploy: {mode: global}, network_mode: host",
        "deploy: {replicas: 0}, restart: on-failure, volumes: [/d]",
        "healthcheck: {test: x}, ports: ['81:80'], depends_on: [db], mem_limit: 9m"};

    for (size_t i = 0; i < SCHEMA_COUNT(others); i++) {
        const char *error = read_compose_file(others[i], extension, NULL).error;

        if (error && !strstr(error, "compose.yaml:1:"))
            buf_printf(&failures, "%s with %s: no position in %s\n", extension, others[i], error);
    }
}

static void check_verdict(const struct verdict *v)
{
    struct outcome compose =
        read_compose_file(v->compose ? v->compose : "", v->compose ? "" : v->file, v->top);

    check_combinations(v->file);
    if (v->refusal) {
        if (!compose.error || !strstr(compose.error, v->refusal))
            buf_printf(&failures, "%s: it is not refused with \"%s\"\n", v->file, v->refusal);
        return;
    }
    struct outcome file = read_service_file(v->file), plain_file = read_service_file(""),
                   plain_compose = read_compose_file("", "", NULL);
    const char *error = file.error ? file.error : compose.error;

    if (v->compose_only) {
        assert_true(file.error && !compose.error);
        return;
    }
    assert_true(!plain_file.error && !plain_compose.error);
    if (!error &&
        !compare_changes(v->file, &service_spec_struct,
                         (struct versions){(const char *)&file.spec, (const char *)&plain_file.spec,
                                           (const char *)&compose.spec,
                                           (const char *)&plain_compose.spec}))
        error = "it changes nothing";
    if (error)
        buf_printf(&failures, "%s needs a verdict: {%s}: %s\n", v->paths, v->file, error);
}

static void every_key_works_or_is_refused(void **state)
{
    (void)state;
    visit_examples(check_verdict);
    fputs(buf_cstr(&failures), stderr);
    assert_int_equal(failures.len, 0);
    buf_deinit(&failures);
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_key_works_or_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
