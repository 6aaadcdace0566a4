#include "addons/bus/gateway/gateway_error.h"

#include "core/wire/text.h"
#include "lib/base/arena.h"
#include "lib/base/json_writer.h"

#define MESSAGE_MAX 4096

static const struct {
    unsigned status;
    const char *word;
} errors[] = {{200, "ok"},
#define ROW(name, status, word) {status, word},
              GATEWAY_ERRORS(ROW)
#undef ROW
};

unsigned gateway_error_status(enum gateway_error error)
{
    return errors[error].status;
}

const char *gateway_error_word(enum gateway_error error)
{
    return errors[error].word;
}

enum gateway_error gateway_error_read(struct bytes word, unsigned code)
{
    static const enum gateway_error by_code[] = {GATEWAY_INVALID_INPUT, GATEWAY_NO_VERSION,
                                                 GATEWAY_WRONG_TYPE, GATEWAY_NO_INSTANCE,
                                                 GATEWAY_DEADLINE};

    for (size_t i = GATEWAY_OK + 1; i < sizeof(errors) / sizeof(*errors); i++) {
        if (bytes_equal_str(word, errors[i].word))
            return (enum gateway_error)i;
    }
    for (size_t i = 0; i < sizeof(by_code) / sizeof(*by_code); i++) {
        if (errors[by_code[i]].status == code)
            return by_code[i];
    }
    return GATEWAY_HANDLER_FAILED;
}

void gateway_error_print(struct buf *out, enum gateway_error error, const char *message)
{
    struct arena mem = {0};

    buf_str(out, "{\"error\": ");
    json_quote(out, wire_text_sanitize(&mem, bytes_str(message), MESSAGE_MAX), JSON_STYLE_MINIMAL);
    buf_printf(out, ", \"code\": \"%s\"}\n", errors[error].word);
    arena_deinit(&mem);
}

enum gateway_error gateway_fail(struct buf *why, enum gateway_error error, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    buf_vprintf(why, format, args);
    va_end(args);
    return error;
}
