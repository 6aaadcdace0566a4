#ifndef KITH_DEPLOY_PROGRESS_BAR_H
#define KITH_DEPLOY_PROGRESS_BAR_H
/* The progress of a transfer on standard error: a bar on a terminal, and otherwise a line every few seconds. */
#include "lib/base/time.h"

#include <stdint.h>

struct progress {
    const char *label; /* must be safe to print on a terminal */
    uint64_t total_bytes;
    kith_time updated_us; /* time of the last update, or 0 */
    bool drawn;           /* the bar is on the screen */
};

struct terminal_size {
    uint16_t columns, rows;
};

/* Zero unless standard error is a terminal that can redraw a line. */
struct terminal_size progress_measure_terminal(void);

void progress_show(struct progress *p, uint64_t bytes);
/* Removes the bar. Call it before printing anything else. */
void progress_clear(struct progress *p);

#endif
