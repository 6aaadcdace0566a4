#include "formats/view/diagnostics.h"

#include "formats/view/term_escape.h"

#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>

static bool as_json;
static const char *command;

void diagnostics_set_json(bool on)
{
    as_json = on;
}

bool diagnostics_is_json(void)
{
    return as_json;
}

/* Messages quote files and responses, which must not control the terminal. */
static void print_line(const char *prefix, struct bytes text)
{
    struct buf safe = {0};

    term_escape_lines(&safe, text);
    fprintf(stderr, "%s%s\n", prefix, buf_cstr(&safe));
    buf_deinit(&safe);
}

/* `prefix` is printed only in plain text mode. */
static void print_error(const char *code, const char *prefix, struct bytes text)
{
    struct buf safe = {0};

    if (!as_json) {
        print_line(prefix, text);
        return;
    }
    term_escape_lines(&safe, text); /* also makes the text valid UTF-8 */
    json_t *line = json_pack("{s:s, s:s}", "error", buf_cstr(&safe), "code", code);

    json_dumpf(line, stderr, JSON_COMPACT);
    fputc('\n', stderr);
    json_decref(line);
    buf_deinit(&safe);
}

__attribute__((format(printf, 2, 0))) static void vprint_error(const char *code, const char *format,
                                                               va_list args)
{
    struct buf text = {0};

    buf_vprintf(&text, format, args);
    print_error(code, "kith: ", buf_bytes(&text));
    buf_deinit(&text);
}

int kith_failed(const char *format, ...)
{
    va_list args;

    va_start(args, format);
    vprint_error("failed", format, args);
    va_end(args);
    return KITH_FAILED;
}

int kith_failed_with(const char *code, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    vprint_error(code, format, args);
    va_end(args);
    return KITH_FAILED;
}

void diagnostics_set_command(const char *name)
{
    command = name;
}

int kith_usage_error(const char *format, ...)
{
    va_list args;

    va_start(args, format);
    vprint_error("usage", format, args);
    va_end(args);
    if (!as_json && command)
        fprintf(stderr, "See `kith %s --help`.\n", command);
    else if (!as_json)
        fputs("See `kith --help`.\n", stderr);
    return KITH_USAGE;
}

void kith_progress(const char *format, ...)
{
    struct buf text = {0};
    va_list args;

    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    print_line("", buf_bytes(&text));
    buf_deinit(&text);
}

void kith_print_file_errors(const struct buf *report)
{
    struct bytes text = buf_bytes(report);

    while (text.len > 0 && text.data[text.len - 1] == '\n')
        text.len--;
    if (text.len > 0)
        print_error("invalid_file", "", text);
}
