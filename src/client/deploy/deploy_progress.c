#include "client/deploy/deploy_progress.h"

#include "client/deploy/progress_bar.h"
#include "formats/view/diagnostics.h"
#include "formats/view/term_escape.h"
#include "lib/base/mem.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#define CURSOR_UP  "\033[%uA"
#define CLEAR_LINE "\r\033[K"
/* A wrapped line would take two rows, and the next redraw would miss one. */
#define WRAP_OFF "\033[?7l"
#define WRAP_ON  "\033[?7h"

struct service_line {
    struct buf stage;   /* such as "web 1/2 updating" */
    struct buf reasons; /* those that were printed in this stage, without their digits */
};

struct deploy_progress {
    bool redraws;
    kith_time changed_us; /* the last change of any stage */
    struct buf screen, next_screen;
    uint32_t count;
    struct service_line lines[];
};

struct deploy_progress *deploy_progress_new(uint32_t services)
{
    struct deploy_progress *p = mem_alloc(sizeof(*p) + services * sizeof(*p->lines));

    p->count = services;
    p->redraws = services < progress_measure_terminal().rows;
    return p;
}

void deploy_progress_free(struct deploy_progress *p)
{
    for (uint32_t i = 0; i < p->count; i++) {
        buf_deinit(&p->lines[i].stage);
        buf_deinit(&p->lines[i].reasons);
    }
    buf_deinit(&p->screen);
    buf_deinit(&p->next_screen);
    mem_free(p);
}

/* Returns whether the reason is new. One that differs only in its digits is a countdown, or a crash loop. */
static bool remember_reason(struct service_line *line, struct bytes reason)
{
    struct buf key = {0};

    buf_byte(&key, '\n');
    for (size_t i = 0; i < reason.len; i++) {
        if (!isdigit(reason.data[i]))
            buf_byte(&key, reason.data[i]);
    }
    buf_byte(&key, '\n');
    bool is_new = !strstr(buf_cstr(&line->reasons), buf_cstr(&key));

    if (is_new)
        buf_append(&line->reasons, key.data, key.len);
    buf_deinit(&key);
    return is_new;
}

void deploy_progress_update(struct deploy_progress *p, uint32_t index,
                            const struct stack_service *s, kith_time now_us)
{
    struct service_line *line = &p->lines[index];
    struct buf text = {0};

    buf_printf(&text, BYTES_FMT " %u/%u " BYTES_FMT, BYTES_ARG(s->name), s->ready, s->desired,
               BYTES_ARG(s->state));
    bool changed = !bytes_equal(buf_bytes(&text), buf_bytes(&line->stage));
    bool is_news =
        changed && (line->stage.len || s->settled); /* the plan has announced the first stage */

    if (changed) {
        buf_reset(&line->stage);
        buf_append(&line->stage, text.data, text.len);
        buf_reset(&line->reasons);
        p->changed_us = now_us;
    }
    if (s->waiting_for.len && now_us >= p->changed_us + DEPLOY_PROGRESS_QUIET) {
        buf_printf(&text, ": " BYTES_FMT, BYTES_ARG(s->waiting_for));
        is_news = remember_reason(line, s->waiting_for);
    }
    if (p->redraws) {
        buf_str(&p->next_screen, CLEAR_LINE);
        term_escape_line(&p->next_screen, buf_bytes(&text));
        buf_byte(&p->next_screen, '\n');
    } else if (is_news) {
        kith_progress("%s", buf_cstr(&text));
    }
    buf_deinit(&text);
}

void deploy_progress_draw(struct deploy_progress *p)
{
    if (!bytes_equal(buf_bytes(&p->screen), buf_bytes(&p->next_screen))) {
        if (p->screen.len)
            fprintf(stderr, CURSOR_UP, p->count);
        fprintf(stderr, WRAP_OFF "%s" WRAP_ON, buf_cstr(&p->next_screen));
    }
    buf_deinit(&p->screen);
    p->screen = p->next_screen;
    p->next_screen = (struct buf){0};
}
