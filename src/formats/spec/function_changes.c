#include "formats/spec/function_changes.h"

#include "core/wire/handlers.h"
#include "lib/base/ascii.h"
#include "lib/jsonschema/schema_change.h"
#include "lib/jsonschema/schema_text.h"

/* Whether `wide` accepts every value that `narrow` does. */
static bool is_superset(struct bytes wide, struct bytes narrow, struct buf *why)
{
    struct buf detail = {0};
    struct json_schema *from = schema_text_parse(narrow.len ? narrow : bytes_str("true"), &detail);
    struct json_schema *to = schema_text_parse(wide.len ? wide : bytes_str("true"), &detail);
    bool ret = !from || !to || schema_change(from, to, &detail) != SCHEMA_INCOMPATIBLE;

    if (!ret)
        buf_str(why, buf_cstr(&detail));
    json_schema_free(from);
    json_schema_free(to);
    buf_deinit(&detail);
    return ret;
}

bool function_is_compatible(const struct function_spec *old, const struct function_spec *next,
                            struct buf *why)
{
    if (!bytes_equal(old->input_type, next->input_type) ||
        !bytes_equal(old->output_type, next->output_type)) {
        buf_str(why, "its input_type or output_type is different");
        return false;
    }
    if (!is_superset(next->input, old->input, why))
        return false;
    if (is_superset(old->output, next->output, why))
        return true;
    struct buf own = {0};

    buf_printf(&own, "a result that existing callers do not expect: %s", buf_cstr(why));
    buf_reset(why);
    buf_str(why, buf_cstr(&own));
    buf_deinit(&own);
    return false;
}

/* A queue need not state its version. */
static uint64_t major_version(struct bytes version)
{
    uint64_t major;

    return ascii_take_number(&version, UINT64_MAX - 1, &major) ? major : 1;
}

/* `victims` is what a breaking change would reject. */
static bool check_change(const struct function_spec *old, const struct function_spec *next,
                         const char *victims, struct buf *why)
{
    uint64_t major = major_version(old->version);
    struct buf detail = {0};
    bool ok = !bytes_equal(old->name, next->name) || major != major_version(next->version) ||
              function_is_compatible(old, next, &detail);

    if (!ok)
        buf_printf(why,
                   BYTES_FMT "%s" BYTES_FMT " would reject %s of the running version%s" BYTES_FMT
                             ": %s; use version %llu.0.0, or keep it compatible",
                   BYTES_ARG(next->name), next->version.len ? " " : "", BYTES_ARG(next->version),
                   victims, old->version.len ? " " : "", BYTES_ARG(old->version), buf_cstr(&detail),
                   (unsigned long long)major + 1);
    buf_deinit(&detail);
    return ok;
}

static bool check_handler(const struct service_spec *old, const struct handler_spec *next,
                          struct buf *why)
{
    const struct handler_spec *running = handlers_find(old, next->kind, next->name);
    struct arena mem = {0};

    if (!running)
        return true;
    struct function_spec from = handler_as_function(old->stack.name, running, &mem),
                         to = handler_as_function(old->stack.name, next, &mem);
    bool ok = check_change(&from, &to, next->kind == HANDLER_KIND_QUEUE ? "jobs" : "callers", why);

    arena_deinit(&mem);
    return ok;
}

bool function_changes_check(const struct service_spec *old, const struct service_spec *next,
                            struct buf *why)
{
    for (uint32_t i = 0; i < next->functions_n; i++) {
        for (uint32_t k = 0; k < old->functions_n; k++) {
            if (!check_change(&old->functions[k], &next->functions[i], "callers", why))
                return false;
        }
    }
    for (uint32_t i = 0; i < next->handlers_n; i++) {
        if (!check_handler(old, &next->handlers[i], why))
            return false;
    }
    return true;
}
