#include "client/admin/log_printer.h"

#include "client/admin/log_sources.h"
#include "client/connection/revocation.h"
#include "formats/view/rfc3339.h"
#include "formats/view/term_escape.h"
#include "formats/view/view_logs.h"

#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

#define PAGES_BYTES     (32u << 20) /* budget for the pages of all instances */
#define PAGE_BYTES_MIN  (4u << 10)
#define RESCAN_INTERVAL (3 * KITH_SEC) /* for new instances, while following */
#define NO_SOURCE       SIZE_MAX

struct printer {
    struct connection *conn;
    struct log_options options;
    struct log_output output;
    struct log_sources sources;
    size_t open_source; /* the source whose last printed line is unterminated */
    enum log_stream open_stream;
    int status;
};

static void flush_output(struct printer *p)
{
    if (p->status == KITH_DONE)
        p->status = p->output.flush(p->output.user);
}

/* ---- records ---- */

static bool has_labels(const struct printer *p)
{
    return p->sources.count > 1 || p->sources.words_n > 1;
}

static bool has_prefixes(const struct printer *p)
{
    return has_labels(p) || p->options.timestamps;
}

static void print_label(struct buf *out, const struct printer *p, const struct log_source *s)
{
    const struct log_info *i = &s->info;

    if (p->sources.words_n > 1)
        buf_printf(out, BYTES_FMT "/" BYTES_FMT " " BYTES_FMT, BYTES_ARG(i->service),
                   BYTES_ARG(i->slot), BYTES_ARG(i->node_name));
    else
        buf_printf(out, BYTES_FMT " " BYTES_FMT, BYTES_ARG(i->node_name), BYTES_ARG(i->slot));
    if (s->exited)
        buf_printf(out, " %s", ulid_text(&i->instance).s);
}

static void end_open_line(struct printer *p)
{
    if (p->open_source != NO_SOURCE)
        buf_byte(p->output.buf, '\n');
    p->open_source = NO_SOURCE;
}

static json_t *json_of_text(struct bytes text)
{
    return text.len ? json_stringn((const char *)text.data, text.len) : json_null();
}

static void print_json(struct printer *p, const struct log_source *s, const struct log_record *r)
{
    json_t *object = view_log_to_json(r);

    json_object_set_new(object, "service", json_of_text(s->info.service));
    json_object_set_new(object, "slot", json_of_text(s->info.slot));
    json_object_set_new(object, "instance", json_string(ulid_text(&s->feed.instance).s));
    json_object_set_new(object, "host", json_of_text(s->info.node_name));
    char *text = json_dumps(object, JSON_COMPACT);

    term_escape_json(p->output.buf, bytes_str(text ? text : "null"));
    buf_byte(p->output.buf, '\n');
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
    view_log_describe_gap(&text, gap);
    kith_progress("warning: %s", buf_cstr(&text));
    buf_deinit(&text);
}

static void print_record(struct printer *p, size_t source, const struct log_record *r)
{
    struct log_source *s = &p->sources.items[source];
    struct buf *out = p->output.buf;

    if (p->options.query.stream && r->stream == LOG_STREAM_COMBINED && !s->warned_combined) {
        kith_progress(
            "warning: an earlier release has stored both streams of %s as one, so --stream shows both",
            ulid_text(&s->feed.instance).s);
        s->warned_combined = true;
    }
    if (p->options.as_json) {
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
        if (p->options.timestamps && !s->feed.untimed)
            buf_printf(out, "%s ", rfc3339_text(r->time_ms).s);
    }
    view_log_put(out, STDOUT_FILENO, r->text);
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
    /* `complete_lines` makes the host withhold an unfinished last line for a few seconds. */
    s->feed.query.complete_lines =
        p->options.follows && (has_labels(p) || p->options.as_json || p->options.query.grep.len);
    if (p->status != KITH_DONE || !log_feed_fetch(p->conn, &s->feed))
        return;
    if (s->starts_mid_line && s->feed.count > 1 && s->feed.records[0].offset > 0 &&
        !s->feed.records[0].gap)
        s->feed.cursor++;
    s->starts_mid_line = false;
    if (s->feed.untimed && !was_untimed && (p->options.timestamps || p->options.as_json))
        kith_progress("warning: the host of %s runs a release without timestamps: upgrade it",
                      ulid_text(&s->feed.instance).s);
}

/* Returns a source's next record, or NULL. Fetches no page beyond the end that the log had at the first response. */
static const struct log_record *peek_record(struct printer *p, struct log_source *s,
                                            bool fetch_more)
{
    struct log_feed *f = &s->feed;

    while (fetch_more && f->cursor == f->count && f->more && f->next_offset < f->end_offset &&
           p->status == KITH_DONE)
        fetch_page(p, s);
    if (f->cursor == f->count || p->status != KITH_DONE)
        return NULL;
    const struct log_record *r = &f->records[f->cursor];
    /* It was printed after the last lines had been counted. */
    bool is_surplus =
        p->options.has_lines && !p->options.follows && !r->gap && r->offset >= f->end_offset;

    return is_surplus ? NULL : r;
}

/* Prints the current pages in time order. With `fetch_more`, continues with the following pages. */
static void merge_pages(struct printer *p, bool fetch_more)
{
    for (;;) {
        int64_t earliest_ms = INT64_MAX, second_ms = INT64_MAX;
        size_t earliest = NO_SOURCE;
        const struct log_record *r;

        for (size_t i = 0; i < p->sources.count; i++) {
            if ((r = peek_record(p, &p->sources.items[i], fetch_more)) == NULL ||
                r->time_ms >= second_ms)
                continue;
            second_ms = r->time_ms < earliest_ms ? earliest_ms : r->time_ms;
            earliest = r->time_ms < earliest_ms ? i : earliest;
            earliest_ms = r->time_ms < earliest_ms ? r->time_ms : earliest_ms;
        }
        if (earliest == NO_SOURCE)
            break;
        struct log_source *s = &p->sources.items[earliest];

        for (; (r = peek_record(p, s, fetch_more)) != NULL && r->time_ms <= second_ms;
             s->feed.cursor++)
            print_record(p, earliest, r);
    }
    flush_output(p);
}

static void start_source(struct printer *p, struct log_source *s, bool from_start)
{
    const struct log_options *o = &p->options;
    struct log_feed *f = &s->feed;

    f->query = p->options.query;
    f->request.since_ms = p->sources.since_ms;
    f->request.tail_bytes = o->tail_bytes;
    if (!from_start &&
        (o->has_lines || (o->has_tail && !f->request.tail_bytes && !f->request.since_ms)))
        log_feed_rewind(p->conn, f, o->lines);
    else if (from_start || (p->sources.with_exited && !o->has_tail))
        f->query.exact_offset = !f->request.since_ms;
    else
        s->starts_mid_line = !f->request.since_ms &&
                             (has_prefixes(p) || p->options.as_json || p->options.query.grep.len);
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

/* A quiet service causes no SIGPIPE, and sshd sends no signal to a command without a terminal. */
static bool has_reader(void)
{
    return poll(&(struct pollfd){.fd = STDOUT_FILENO}, 1, 0) <= 0;
}

static void follow_sources(struct printer *p)
{
    struct log_sources *all = &p->sources;
    kith_time scanned_us = clock_now_us();

    while (p->status == KITH_DONE && has_reader() &&
           (all->has_services || (all->count && !all_failed(all)))) {
        bool rescan = clock_now_us() - scanned_us > RESCAN_INTERVAL, more = false;
        size_t known = all->count;
        const char *revoked =
            rescan && (!all->count || all_failed(all)) ? revocation_find(p->conn) : NULL;

        if (revoked) {
            p->status = kith_failed("cannot follow the output any more: %s", revoked);
            return;
        }
        if (rescan && all->has_services)
            log_sources_update(p->conn, all);
        scanned_us = rescan ? clock_now_us() : scanned_us;
        for (size_t i = 0; i < all->count; i++) {
            struct log_source *s = &all->items[i];

            if (i >= known)
                start_source(p, s, /* from_start= */ true);
            else if (rescan || s->feed.more || !(s->feed.failed || s->exited))
                fetch_page(p, s);
            more |= s->feed.more;
        }
        merge_pages(p, /* fetch_more= */ false);
        if (!more)
            connection_pause();
    }
}

static bool is_search(const struct printer *p)
{
    return p->options.query.grep.len || p->options.query.until_ms || p->options.query.stream ||
           p->options.as_json || p->options.all;
}

static int print_logs(struct printer *p)
{
    struct log_sources *all = &p->sources;
    bool unknown = false;

    for (size_t i = 0; i < all->count; i++) {
        start_source(p, &all->items[i], /* from_start= */ false);
        if (all->items[i].feed.bad_query)
            return KITH_FAILED; /* every host would refuse it */
    }
    merge_pages(p, /* fetch_more= */ true);
    for (size_t i = 0; i < all->count; i++) {
        const struct log_source *s = &all->items[i];

        unknown |= s->unresolved && s->feed.failed;
        all->incomplete |= s->feed.failed;
        if (s->feed.next_offset == 0 && !s->feed.failed && s->pending_reason.len)
            kith_progress("kith: %s has printed nothing: " BYTES_FMT,
                          ulid_text(&s->info.instance).s, BYTES_ARG(s->pending_reason));
    }
    if (p->options.follows)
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

int log_printer_run(struct connection *conn, const struct log_options *options,
                    struct log_output output)
{
    struct printer p = {
        .conn = conn, .options = *options, .output = output, .open_source = NO_SOURCE};

    p.sources =
        (struct log_sources){.words = options->words,
                             .words_n = options->words_n,
                             .stack = options->stack,
                             .with_exited = options->all || options->since_ms ||
                                            options->query.until_ms || options->query.grep.len,
                             .since_ms = options->since_ms,
                             .until_ms = options->query.until_ms};
    log_sources_find(conn, &p.sources);
    int status = print_logs(&p);

    log_sources_deinit(&p.sources);
    return status;
}
