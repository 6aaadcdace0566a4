#include "formats/view/diagnostics.h"

#include "formats/view/safe.h"

#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>

static bool as_json;
static const char *command;

void say_as_json(bool on)
{
    as_json = on;
}

bool say_is_json(void)
{
    return as_json;
}

/* Messages quote files and responses, which must not control the terminal. */
static void print_line(const char *before, struct bytes text)
{
    struct buf safe = {0};

    safe_lines(&safe, text);
    fprintf(stderr, "%s%s\n", before, buf_cstr(&safe));
    buf_deinit(&safe);
}

/* `prefix` is printed only in plain text mode. */
static void say_wrong(const char *code, const char *before, struct bytes text)
{
    struct buf safe = {0};

    if (!as_json) {
        print_line(before, text);
        return;
    }
    safe_lines(&safe, text); /* also makes the text valid UTF-8 */
    json_t *line = json_pack("{s:s, s:s}", "error", buf_cstr(&safe), "code", code);

    json_dumpf(line, stderr, JSON_COMPACT);
    fputc('\n', stderr);
    json_decref(line);
    buf_deinit(&safe);
}

__attribute__((format(printf, 2, 0))) static void say_format(const char *code, const char *format,
                                                             va_list args)
{
    struct buf text = {0};

    buf_vprintf(&text, format, args);
    say_wrong(code, "kith: ", buf_bytes(&text));
    buf_deinit(&text);
}

int kith_failed(const char *format, ...)
{
    va_list args;

    va_start(args, format);
    say_format("failed", format, args);
    va_end(args);
    return KITH_FAILED;
}

int kith_failed_with(const char *code, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    say_format(code, format, args);
    va_end(args);
    return KITH_FAILED;
}

void say_command(const char *name)
{
    command = name;
}

int kith_misused(const char *format, ...)
{
    va_list args;

    va_start(args, format);
    say_format("usage", format, args);
    va_end(args);
    if (!as_json && command)
        fprintf(stderr, "See `kith %s --help`.\n", command);
    else if (!as_json)
        fputs("See `kith --help`.\n", stderr);
    return KITH_USAGE;
}

void kith_tell(const char *format, ...)
{
    struct buf text = {0};
    va_list args;

    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    print_line("", buf_bytes(&text));
    buf_deinit(&text);
}

void kith_tell_report(const struct buf *report)
{
    struct bytes text = buf_bytes(report);

    while (text.len > 0 && text.data[text.len - 1] == '\n')
        text.len--;
    if (text.len > 0)
        say_wrong("invalid_file", "", text);
}
