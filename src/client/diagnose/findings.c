#include "client/diagnose/findings.h"

#include "core/wire/text.h"
#include "formats/view/term_escape.h"
#include "formats/view/view_yaml.h"
#include "lib/base/mem.h"

#include <stdarg.h>

#define LEVEL_WIDTH 9
#define CHECK_WIDTH 14

static const char *const levels[] = {[FINDING_OK] = "ok",
                                     [FINDING_SKIPPED] = "skipped",
                                     [FINDING_WARNING] = "warning",
                                     [FINDING_FAILED] = "failed"};

void findings_deinit(struct findings *f)
{
    mem_free(f->items);
    arena_deinit(&f->mem);
}

static struct bytes copy_text(struct findings *f, struct bytes text)
{
    return wire_text_sanitize(&f->mem, text, 3 * text.len);
}

void findings_add(struct findings *f, enum finding_level level, const char *check,
                  const char *advice, const char *format, ...)
{
    struct buf text = {0};
    va_list args;

    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    f->items = mem_grow(f->items, f->count + 1, sizeof(*f->items));
    f->items[f->count++] =
        (struct finding){.level = level,
                         .check = check,
                         .text = copy_text(f, buf_bytes(&text)),
                         .advice = copy_text(f, bytes_str(advice ? advice : ""))};
    f->warnings += level == FINDING_WARNING;
    f->failures += level == FINDING_FAILED;
    buf_deinit(&text);
}

void findings_set_subject(struct findings *f, struct bytes subject, const char *rule)
{
    f->items[f->count - 1].subject = copy_text(f, subject);
    f->items[f->count - 1].rule = rule;
}

void findings_match_alert(struct findings *f, struct bytes subject, struct bytes rule)
{
    struct finding *alert = &f->items[f->count - 1];

    findings_set_subject(f, subject, /* rule= */ NULL);
    for (const struct finding *item = f->items; item < alert && !alert->duplicate; item++)
        alert->duplicate = item->rule && item->level >= alert->level &&
                           bytes_equal_str(rule, item->rule) &&
                           (!item->subject.len || bytes_equal(item->subject, subject));
    f->warnings -= alert->duplicate && alert->level == FINDING_WARNING;
    f->failures -= alert->duplicate && alert->level == FINDING_FAILED;
}

void findings_print(struct buf *out, const struct findings *f)
{
    for (uint32_t i = 0; i < f->count; i++) {
        const struct finding *item = &f->items[i];
        /* The summary counts exactly the rows that say "failed" or "warning". */
        const char *label = item->duplicate ? "related" : levels[item->level];

        buf_printf(out, "%-*s%-*s", LEVEL_WIDTH, label, CHECK_WIDTH, item->check);
        term_escape_line(out, item->text);
        if (item->advice.len) {
            buf_printf(out, "\n%*s", LEVEL_WIDTH + CHECK_WIDTH, "");
            term_escape_line(out, item->advice);
        }
        buf_byte(out, '\n');
    }
    if (f->failures || f->warnings)
        buf_printf(out, "\n%u problem%s, %u warning%s.\n", f->failures, f->failures == 1 ? "" : "s",
                   f->warnings, f->warnings == 1 ? "" : "s");
    else
        buf_str(out, "\nNo problems found.\n");
}

json_t *findings_to_json(const struct findings *f)
{
    json_t *checks = json_array();

    for (uint32_t i = 0; i < f->count; i++) {
        const struct finding *item = &f->items[i];

        json_array_append_new(
            checks, json_pack("{s:s, s:s, s:o, s:o, s:o, s:b}", "check", item->check, "result",
                              levels[item->level], "text", view_json_text(item->text), "advice",
                              view_json_text(item->advice), "subject",
                              view_json_text(item->subject), "duplicate", item->duplicate));
    }
    return json_pack("{s:b, s:I, s:I, s:o}", "ok", !f->failures, "problems",
                     (json_int_t)f->failures, "warnings", (json_int_t)f->warnings, "checks",
                     checks);
}
