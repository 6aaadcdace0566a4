#include "cmd/kith/observe/findings.h"

#include "cmd/kith/object.h"
#include "view/safe.h"

#include <stdarg.h>

#define LEVEL_WIDTH 9
#define CHECK_WIDTH 14

static const char *const levels[] = {[FINDING_OK] = "ok",
                                     [FINDING_SKIPPED] = "skipped",
                                     [FINDING_WARNING] = "warning",
                                     [FINDING_FAILED] = "failed"};

void findings_add(struct findings *f, enum finding_level level, const char *check,
                  const char *advice, const char *format, ...)
{
    struct buf text = {0};
    va_list args;

    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    if (!f->all)
        f->all = json_array();
    json_array_append_new(f->all,
                          json_pack("{s:s, s:s, s:o, s:o}", "check", check, "result", levels[level],
                                    "text", object_text(buf_bytes(&text)), "advice",
                                    object_text(bytes_str(advice ? advice : ""))));
    f->warnings += level == FINDING_WARNING;
    f->failures += level == FINDING_FAILED;
    buf_deinit(&text);
}

static const char *field(const json_t *finding, const char *name)
{
    return json_string_value(json_object_get(finding, name));
}

static void print_lines(const struct findings *f)
{
    struct buf *out = &f->k->out;

    for (size_t i = 0; i < json_array_size(f->all); i++) {
        const json_t *one = json_array_get(f->all, i);

        buf_printf(out, "%-*s%-*s", LEVEL_WIDTH, field(one, "result"), CHECK_WIDTH,
                   field(one, "check"));
        safe_line(out, bytes_str(field(one, "text")));
        if (*field(one, "advice")) {
            buf_printf(out, "\n%*s", LEVEL_WIDTH + CHECK_WIDTH, "");
            safe_line(out, bytes_str(field(one, "advice")));
        }
        buf_byte(out, '\n');
    }
    if (f->failures || f->warnings)
        buf_printf(out, "\n%u problem%s, %u warning%s.\n", f->failures, f->failures == 1 ? "" : "s",
                   f->warnings, f->warnings == 1 ? "" : "s");
    else
        buf_str(out, "\nNo problems found.\n");
}

int findings_print(struct findings *f)
{
    if (object_wanted(f->k))
        object_show(f->k, json_pack("{s:b, s:O}", "ok", !f->failures, "checks", f->all));
    else
        print_lines(f);
    json_decref(f->all);
    f->all = NULL;
    int status = kith_print(f->k);

    return status == KITH_DONE && f->failures ? KITH_FAILED : status;
}
