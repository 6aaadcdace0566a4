/* `kith logs`: what instances printed. */
#include "cmd/kith/observe/logs.h"

#include "cmd/kith/ask.h"
#include "cmd/kith/deploy/stacks.h"
#include "cmd/kith/observe/log_sources.h"
#include "view/rfc3339.h"
#include "view/safe.h"
#include "view/view_logs.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define PAGES_BYTES    (32u << 20) /* of all instances together */
#define PAGE_BYTES_MIN (4u << 10)
#define SEARCH_AGAIN   (3 * KITH_SEC) /* with --follow: for new instances */
#define NO_SOURCE      SIZE_MAX

struct printer {
    struct kith *k;
    struct log_sources sources;
    struct log_query query;
    bool follows, as_json, stamped;
    size_t open_source; /* whose line has no end yet */
    enum log_stream open_stream;
    int status;
};

void logs_put(struct buf *out, int fd, struct bytes data)
{
    static int is_terminal[STDERR_FILENO + 1]; /* 0: not known yet */

    if (!is_terminal[fd])
        is_terminal[fd] = isatty(fd) ? 1 : -1;
    if (is_terminal[fd] > 0)
        safe_lines(out, data);
    else
        buf_append(out, data.data, data.len);
}

static void flush_output(struct printer *p)
{
    if (p->status == KITH_DONE)
        p->status = kith_print(p->k);
}

/* ---- records ---- */

static bool has_labels(const struct printer *p)
{
    return p->sources.count > 1 || p->sources.words_n > 1;
}

static bool has_prefixes(const struct printer *p)
{
    return has_labels(p) || p->stamped;
}

static void print_label(struct buf *out, const struct printer *p, const struct log_source *s)
{
    const struct log_info *i = &s->info;

    if (p->sources.words_n > 1)
        buf_printf(out, BYTES_FMT "/" BYTES_FMT " " BYTES_FMT, BYTES_ARG(i->service),
                   BYTES_ARG(i->slot), BYTES_ARG(i->node_name));
    else
        buf_printf(out, BYTES_FMT " " BYTES_FMT, BYTES_ARG(i->node_name), BYTES_ARG(i->slot));
    if (s->former)
        buf_printf(out, " %s", ulid_text(&i->instance).s);
}

static void end_open_line(struct printer *p)
{
    if (p->open_source != NO_SOURCE)
        buf_byte(&p->k->out, '\n');
    p->open_source = NO_SOURCE;
}

static json_t *json_of_text(struct bytes text)
{
    return text.len ? json_stringn((const char *)text.data, text.len) : json_null();
}

static void print_json(struct printer *p, const struct log_source *s, const struct log_record *r)
{
    json_t *object = view_log_json(r);

    json_object_set_new(object, "service", json_of_text(s->info.service));
    json_object_set_new(object, "slot", json_of_text(s->info.slot));
    json_object_set_new(object, "instance", json_string(ulid_text(&s->feed.instance).s));
    json_object_set_new(object, "host", json_of_text(s->info.node_name));
    char *text = json_dumps(object, JSON_COMPACT);

    safe_json(&p->k->out, bytes_str(text ? text : "null"));
    buf_byte(&p->k->out, '\n');
    free(text);
    json_decref(object);
}

static void warn_of_gap(struct printer *p, const struct log_source *s, const struct log_record *gap)
{
    struct buf text = {0};

    end_open_line(p);
    flush_output(p);
    if (has_labels(p)) {
        print_label(&text, p, s);
        buf_str(&text, ": ");
    }
    view_log_gap(&text, gap);
    kith_tell("warning: %s", buf_cstr(&text));
    buf_deinit(&text);
}

static void print_record(struct printer *p, size_t source, const struct log_record *r)
{
    struct log_source *s = &p->sources.items[source];
    struct buf *out = &p->k->out;

    if (p->query.stream && r->stream == LOG_STREAM_COMBINED && !s->combined) {
        kith_tell(
            "warning: an earlier release has stored both streams of %s as one, so --stream shows both",
            ulid_text(&s->feed.instance).s);
        s->combined = true;
    }
    if (p->as_json) {
        print_json(p, s, r);
        return;
    }
    if (r->gap) {
        warn_of_gap(p, s, r);
        return;
    }
    if (has_prefixes(p) && (p->open_source != source || p->open_stream != r->stream)) {
        end_open_line(p);
        if (has_labels(p)) {
            print_label(out, p, s);
            buf_str(out, " | ");
        }
        if (p->stamped && !s->feed.untimed)
            buf_printf(out, "%s ", rfc3339_text(r->time_ms).s);
    }
    logs_put(out, STDOUT_FILENO, r->text);
    p->open_source = view_log_line(r).len == r->text.len ? source : NO_SOURCE;
    p->open_stream = r->stream;
}

/* ---- pages ---- */

static void fetch_page(struct printer *p, struct log_source *s)
{
    bool was_untimed = s->feed.untimed;
    size_t share = PAGES_BYTES / p->sources.count;

    flush_output(p);
    s->feed.query.page_bytes = (uint32_t)(share > PAGE_BYTES_MIN ? share : PAGE_BYTES_MIN);
    s->feed.query.whole = p->follows && (has_labels(p) || p->as_json || p->query.grep.len);
    if (p->status != KITH_DONE || !log_feed_fetch(p->k, &s->feed))
        return;
    if (s->cut && s->feed.count > 1 && s->feed.records[0].offset > 0 && !s->feed.records[0].gap)
        s->feed.at++;
    s->cut = false;
    if (s->feed.untimed && !was_untimed && (p->stamped || p->as_json))
        kith_tell("warning: the host of %s runs a release without timestamps: upgrade it",
                  ulid_text(&s->feed.instance).s);
}

/* The next record of a source, up to where its output ended at first. NULL: there is none. */
static const struct log_record *peek_record(struct printer *p, struct log_source *s, bool fetches)
{
    struct log_feed *f = &s->feed;

    while (fetches && f->at == f->count && f->more && f->next < f->end && p->status == KITH_DONE)
        fetch_page(p, s);
    return f->at < f->count && p->status == KITH_DONE ? &f->records[f->at] : NULL;
}

/* Prints the pages in order of time; with `fetches` also the following ones. */
static void merge_pages(struct printer *p, bool fetches)
{
    for (;;) {
        int64_t earliest_ms = INT64_MAX, second_ms = INT64_MAX;
        size_t earliest = NO_SOURCE;
        const struct log_record *r;

        for (size_t i = 0; i < p->sources.count; i++) {
            if ((r = peek_record(p, &p->sources.items[i], fetches)) == NULL ||
                r->time_ms >= second_ms)
                continue;
            second_ms = r->time_ms < earliest_ms ? earliest_ms : r->time_ms;
            earliest = r->time_ms < earliest_ms ? i : earliest;
            earliest_ms = r->time_ms < earliest_ms ? r->time_ms : earliest_ms;
        }
        if (earliest == NO_SOURCE)
            break;
        struct log_source *s = &p->sources.items[earliest];

        for (; (r = peek_record(p, s, fetches)) != NULL && r->time_ms <= second_ms; s->feed.at++)
            print_record(p, earliest, r);
    }
    flush_output(p);
}

static void start_source(struct printer *p, struct log_source *s, bool from_start)
{
    const struct args *a = &p->k->args;
    struct log_feed *f = &s->feed;

    f->query = p->query;
    f->request.since_ms = p->sources.since_ms;
    f->request.tail_bytes = (uint32_t)a->number[FLAG_TAIL];
    if (!from_start && (args_has(a, FLAG_LIMIT) ||
                        (args_has(a, FLAG_TAIL) && !f->request.tail_bytes && !f->request.since_ms)))
        log_feed_rewind(p->k, f, (uint64_t)a->number[FLAG_LIMIT]);
    else if (from_start || (p->sources.with_former && !args_has(a, FLAG_TAIL)))
        f->query.exact = !f->request.since_ms;
    else
        s->cut = !f->request.since_ms && (has_prefixes(p) || p->as_json || p->query.grep.len);
    if (!f->failed)
        fetch_page(p, s);
}

static bool all_failed(const struct log_sources *s)
{
    for (size_t i = 0; i < s->count; i++) {
        if (!s->items[i].feed.failed)
            return false;
    }
    return s->count > 0;
}

static void follow_sources(struct printer *p)
{
    struct log_sources *all = &p->sources;
    kith_time searched_us = ask_now();

    while (p->status == KITH_DONE && (all->has_services || (all->count && !all_failed(all)))) {
        bool searches = ask_now() - searched_us > SEARCH_AGAIN, more = false;
        size_t known = all->count;

        if (searches && all->has_services)
            log_sources_update(p->k, all);
        searched_us = searches ? ask_now() : searched_us;
        for (size_t i = 0; i < all->count; i++) {
            struct log_source *s = &all->items[i];

            if (i >= known)
                start_source(p, s, /* from_start= */ true);
            else if (searches || s->feed.more || !(s->feed.failed || s->former))
                fetch_page(p, s);
            more |= s->feed.more;
        }
        merge_pages(p, /* fetches= */ false);
        if (!more)
            ask_pause();
    }
}

/* A script must be able to tell "no match" from "not searched". */
static bool is_search(const struct printer *p)
{
    return p->query.grep.len || p->query.until_ms || p->query.stream || p->as_json ||
           args_has(&p->k->args, FLAG_ALL);
}

static int print_logs(struct printer *p)
{
    struct log_sources *all = &p->sources;
    bool unknown = false;

    for (size_t i = 0; i < all->count; i++) {
        start_source(p, &all->items[i], /* from_start= */ false);
        if (all->items[i].feed.bad_query)
            return KITH_FAILED; /* every host would say the same */
    }
    merge_pages(p, /* fetches= */ true);
    for (size_t i = 0; i < all->count; i++) {
        const struct log_source *s = &all->items[i];

        unknown |= s->unresolved && s->feed.failed;
        all->incomplete |= s->feed.failed;
        if (s->feed.next == 0 && !s->feed.failed && s->waits.len)
            kith_tell("kith: %s has printed nothing: " BYTES_FMT, ulid_text(&s->info.instance).s,
                      BYTES_ARG(s->waits));
    }
    if (p->follows)
        follow_sources(p);
    if (has_labels(p))
        end_open_line(p);
    flush_output(p);
    if (p->status != KITH_DONE || unknown || all_failed(all))
        return p->status == KITH_DONE ? KITH_FAILED : p->status;
    return all->incomplete && is_search(p)
               ? kith_failed_with("incomplete", "not all output could be searched")
               : KITH_DONE;
}

/* ---- the command ---- */

/* The words, or without any the services of the chosen stack. */
static int name_services(struct kith *k, struct log_sources *s)
{
    int status = KITH_DONE;
    const struct stack_info *stack = k->args.words_n ? NULL : stacks_require(k, NULL, &status);

    s->words = k->args.words;
    s->words_n = (uint32_t)k->args.words_n;
    if (!stack)
        return status;
    const char **names = arena_array(&s->mem, stack->services_n, sizeof(*names));

    for (; s->words_n < stack->services_n; s->words_n++)
        names[s->words_n] = arena_str(&s->mem, stack->services[s->words_n].service);
    s->words = names;
    return s->words_n ? KITH_DONE : kith_failed("the stack has no services");
}

static int read_flags(struct kith *k, struct printer *p)
{
    const struct args *a = &k->args;
    const char *stream = a->text[FLAG_STREAM];

    p->follows = args_has(a, FLAG_FOLLOW);
    p->stamped = args_has(a, FLAG_TIMESTAMPS);
    p->as_json = a->format == VIEW_JSON;
    p->query.grep = bytes_str(args_has(a, FLAG_GREP) ? a->text[FLAG_GREP] : "");
    p->query.until_ms = p->sources.until_ms = args_time_ms(a, FLAG_UNTIL);
    p->sources.since_ms = args_time_ms(a, FLAG_SINCE);
    p->sources.with_former =
        args_has(a, FLAG_ALL) || p->sources.since_ms || p->query.until_ms || p->query.grep.len;
    if (stream && strcmp(stream, "stdout") != 0 && strcmp(stream, "stderr") != 0)
        return kith_usage(k, "--stream %s: expected stdout or stderr", stream);
    if (stream)
        p->query.stream = strcmp(stream, "stdout") == 0 ? LOG_STREAM_STDOUT : LOG_STREAM_STDERR;
    if (!p->as_json && a->format != VIEW_TABLE && a->format != VIEW_WIDE)
        return kith_usage(k, "logs are printed as text or with -o json");
    if (p->query.until_ms && p->follows)
        return kith_usage(k, "--until and --follow exclude each other");
    if (p->query.until_ms && p->query.until_ms < p->sources.since_ms)
        return kith_usage(k, "--until is earlier than --since");
    if (args_has(a, FLAG_TAIL) && (args_has(a, FLAG_LIMIT) || p->sources.since_ms))
        kith_tell("warning: --tail counts bytes, and has no effect with -n or --since");
    else if (a->number[FLAG_TAIL] > 0 && isatty(STDERR_FILENO))
        kith_tell("note: --tail counts bytes; -n %lld shows so many lines",
                  (long long)a->number[FLAG_TAIL]);
    return KITH_DONE;
}

int kith_logs(struct kith *k)
{
    struct printer p = {.k = k, .open_source = NO_SOURCE};
    int status = read_flags(k, &p);

    if (status == KITH_DONE)
        status = name_services(k, &p.sources);
    if (status == KITH_DONE) {
        log_sources_find(k, &p.sources);
        status = print_logs(&p);
    }
    log_sources_deinit(&p.sources);
    return status;
}

void logs_tell_last(struct kith *k, const struct ulid *instance, struct bytes label, uint32_t lines)
{
    struct log_feed feed = {.instance = *instance, .quiet = true};
    struct arena callers = k->mem;
    struct buf report = {0};

    k->mem = (struct arena){0};
    log_feed_rewind(k, &feed, lines);
    if (!feed.failed)
        (void)log_feed_fetch(k, &feed);
    for (uint32_t i = 0; i < feed.count && lines > 0; i++) {
        if (feed.records[i].gap)
            continue;
        buf_printf(&report, BYTES_FMT " | ", BYTES_ARG(label));
        safe_lines(&report, view_log_line(&feed.records[i]));
        buf_byte(&report, '\n');
        lines--;
    }
    kith_tell_report(&report);
    buf_deinit(&report);
    log_feed_deinit(&feed);
    arena_deinit(&k->mem);
    k->mem = callers;
}
