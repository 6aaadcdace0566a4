#include "client/deploy/progress_bar.h"

#include "formats/view/diagnostics.h"
#include "lib/os/clock.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define BAR_US       (100 * KITH_MS)
#define LINE_US      (5 * KITH_SEC)
#define ANNOUNCED_MB 10 /* a smaller transfer prints a line only if it is slow */
#define CLEAR_LINE   "\r\033[K"

struct terminal_size progress_measure_terminal(void)
{
    const char *term = getenv("TERM");
    struct winsize size;

    if (ioctl(STDERR_FILENO, TIOCGWINSZ, &size) != 0 || (term && strcmp(term, "dumb") == 0))
        return (struct terminal_size){0};
    return (struct terminal_size){size.ws_col ? size.ws_col : 80, size.ws_row ? size.ws_row : 24};
}

void progress_show(struct progress *p, uint64_t bytes)
{
    static const char full[] = "========================";
    int columns = progress_measure_terminal().columns, width = (int)sizeof(full) - 1;
    kith_time now_us = clock_now_us();
    double megabytes = (double)bytes / 1e6, total = (double)p->total_bytes / 1e6;
    struct buf line = {0};

    if (p->updated_us && now_us < p->updated_us + (columns ? BAR_US : LINE_US))
        return;
    bool first = !p->updated_us;

    p->updated_us = now_us;
    if (!columns) {
        if (!first || total >= ANNOUNCED_MB)
            kith_progress("sending %s: %.1f of %.1f MB", p->label, megabytes, total);
        return;
    }
    buf_printf(&line, "[%-*.*s] %.1f/%.1f MB %s", width,
               (int)(total > 0 ? width * megabytes / total : width), full, megabytes, total,
               p->label);
    fprintf(stderr, CLEAR_LINE "%.*s", columns - 1, buf_cstr(&line));
    p->drawn = true;
    buf_deinit(&line);
}

void progress_clear(struct progress *p)
{
    if (p->drawn)
        fputs(CLEAR_LINE, stderr);
    p->drawn = false;
}
