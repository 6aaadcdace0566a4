#include "cmd/kith/terminal.h"

#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

bool terminal_is_tty(void)
{
    return isatty(STDOUT_FILENO);
}

static struct winsize get_window_size(void)
{
    struct winsize w = {.ws_col = 80, .ws_row = 24};

    if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &w) != 0 || w.ws_col == 0 || w.ws_row == 0)
        w = (struct winsize){.ws_col = 80, .ws_row = 24};
    return w;
}

unsigned terminal_columns(void)
{
    unsigned columns = get_window_size().ws_col;

    return columns > 40 ? columns : 40;
}

unsigned terminal_lines(void)
{
    unsigned lines = get_window_size().ws_row;

    return lines > 10 ? lines : 10;
}

/* Uses the same precedence as setlocale(3). */
bool terminal_has_utf8(void)
{
    static const char *const names[] = {"LC_ALL", "LC_CTYPE", "LANG"};

    for (unsigned i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        const char *value = getenv(names[i]);

        if (value && *value)
            return strstr(value, "UTF-8") || strstr(value, "utf8") || strstr(value, "UTF8");
    }
    return false;
}

bool terminal_has_colours(void)
{
    const char *no_color = getenv("NO_COLOR"), *kind = getenv("TERM");

    return terminal_is_tty() && (!no_color || !*no_color) && kind && strcmp(kind, "dumb") != 0;
}
