#include "formats/spec/signals.h"

#include "formats/spec/units.h"

#include <signal.h>
#include <strings.h>

#define REALTIME_FIRST 34 /* SIGRTMIN of glibc, which Docker also counts from */
#define REALTIME_LAST  64

#define SIGNAL(name)                                                                               \
    {                                                                                              \
#name, SIG##name                                                                           \
    }

/* STOP is omitted: a program cannot handle it, and it does not terminate the program. */
static const struct {
    const char *name;
    uint8_t number;
} signals[] = {
    SIGNAL(TERM), SIGNAL(INT),   SIGNAL(QUIT),   SIGNAL(HUP),  SIGNAL(USR1), SIGNAL(USR2),
    SIGNAL(KILL), SIGNAL(WINCH), SIGNAL(PWR),    SIGNAL(ABRT), SIGNAL(ALRM), SIGNAL(BUS),
    SIGNAL(CHLD), SIGNAL(CONT),  SIGNAL(FPE),    SIGNAL(ILL),  SIGNAL(IO),   SIGNAL(PIPE),
    SIGNAL(PROF), SIGNAL(SEGV),  SIGNAL(SYS),    SIGNAL(TRAP), SIGNAL(TSTP), SIGNAL(TTIN),
    SIGNAL(TTOU), SIGNAL(URG),   SIGNAL(VTALRM), SIGNAL(XCPU), SIGNAL(XFSZ),
};

#define COUNT (sizeof(signals) / sizeof(*signals))

static bool skip_prefix(struct bytes *text, const char *prefix)
{
    size_t len = bytes_str(prefix).len;

    if (text->len < len || strncasecmp((const char *)text->data, prefix, len) != 0)
        return false;
    *text = bytes_of(text->data + len, text->len - len);
    return true;
}

static uint8_t validate_number(uint64_t number)
{
    for (size_t i = 0; i < COUNT; i++) {
        if (signals[i].number == number)
            return signals[i].number;
    }
    return number >= REALTIME_FIRST && number <= REALTIME_LAST ? (uint8_t)number : 0;
}

static uint8_t parse_realtime(struct bytes rest, bool from_first)
{
    uint64_t offset = 0;

    if (rest.len && (!skip_prefix(&rest, from_first ? "+" : "-") ||
                     units_parse_uint(rest, &offset) || offset > REALTIME_LAST - REALTIME_FIRST))
        return 0;
    return (uint8_t)(from_first ? REALTIME_FIRST + offset : REALTIME_LAST - offset);
}

uint8_t signals_parse(struct bytes name)
{
    uint64_t number;

    if (units_parse_uint(name, &number) == 0)
        return validate_number(number);
    (void)skip_prefix(&name, "SIG");
    if (skip_prefix(&name, "RTMIN"))
        return parse_realtime(name, /* from_first= */ true);
    if (skip_prefix(&name, "RTMAX"))
        return parse_realtime(name, /* from_first= */ false);
    for (size_t i = 0; i < COUNT; i++) {
        struct bytes rest = name;

        if (skip_prefix(&rest, signals[i].name) && !rest.len)
            return signals[i].number;
    }
    return 0;
}

void signals_print(struct buf *out, uint8_t number)
{
    size_t i = 0;

    while (i < COUNT && signals[i].number != number)
        i++;
    if (number >= REALTIME_FIRST)
        buf_printf(out, "RTMIN+%d", number - REALTIME_FIRST);
    else
        buf_str(out, signals[i < COUNT ? i : 0].name);
}
