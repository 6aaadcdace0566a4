#include "client/admin/log_feed.h"

#include "formats/view/term_escape.h"
#include "formats/view/view_logs.h"

#include <string.h>

void log_feed_deinit(struct log_feed *f)
{
    arena_deinit(&f->mem);
}

static const struct logs *request_from_host(struct connection *conn, struct log_feed *f,
                                            const struct get_logs *request)
{
    int status;
    struct conn_result res =
        connection_try(conn, WIRE_GET_LOGS, request, connection_timeout_ms(conn, CONN_TIMEOUT_MS));
    const struct failed *refusal = !res.result && res.kind == WIRE_FAILED ? res.response : NULL;

    if (!res.result && res.kind == WIRE_LOGS)
        return res.response;
    f->bad_query = refusal && refusal->code == FAIL_CODE_BAD_REQUEST;
    if (f->failed || f->quiet)
        return NULL;
    if (res.result == KITH_CLIENT_TIMEOUT) {
        (void)kith_failed_with("timeout",
                               BYTES_FMT " did not respond in time to a request for output",
                               BYTES_ARG(f->host.len ? f->host : bytes_str("the host")));
        return NULL;
    }
    /* This waits for a busy host, and reports the error. */
    return connection_request(conn, WIRE_GET_LOGS, request, WIRE_LOGS, &status);
}

static const struct logs *request_page(struct connection *conn, struct log_feed *f,
                                       struct get_logs request)
{
    struct ulid_text id = ulid_text(&f->instance);
    struct wire_error err;

    if (!ulid_is_zero(&f->instance)) /* a name may mean another instance by now */
        request.instance = bytes_str(id.s);
    arena_reset(conn->mem);
    if (wire_check(&get_logs_struct, &request, &err)) {
        (void)kith_failed("%s: %s", err.field, err.why);
        f->failed = f->bad_query = true;
        return NULL;
    }
    const struct logs *response = request_from_host(conn, f, &request);

    if (response && !response->page &&
        (f->query.grep.len || f->query.until_ms || f->query.stream)) {
        if (!f->failed)
            (void)kith_failed(BYTES_FMT
                              " runs a release that cannot filter the output of %s: upgrade it",
                              BYTES_ARG(f->host.len ? f->host : bytes_str("its host")),
                              ulid_text(&response->instance).s);
        response = NULL;
    }
    f->failed = !response;
    if (response) {
        f->instance = response->instance;
        f->untimed = !response->page;
    }
    return response;
}

/* Splits the raw bytes from an earlier release into records. Such a release skips expired output silently, so the
 * gap record is added here. */
static struct log_page parse_legacy_page(const struct log_feed *f, const struct logs *response,
                                         struct arena *mem)
{
    struct buf records = {0};
    struct log_record r = {.offset = response->offset};

    if (f->query.exact_offset && response->offset > f->next_offset) {
        struct log_record gap = {.offset = f->next_offset,
                                 .stream = LOG_STREAM_KITH,
                                 .gap = LOG_GAP_EXPIRED,
                                 .gap_bytes = response->offset - f->next_offset};

        buf_append(&records, &gap, sizeof(gap));
    }
    for (size_t at = 0; at < response->data.len; at += r.text.len, r.offset += r.text.len) {
        const uint8_t *line = response->data.data + at,
                      *end = memchr(line, '\n', response->data.len - at);

        r.text = bytes_of(line, end ? (size_t)(end - line) + 1 : response->data.len - at);
        buf_append(&records, &r, sizeof(r));
    }
    struct log_page page = {.records_n = (uint32_t)(records.len / sizeof(r)),
                            .more = response->data.len == LOGS_DATA_MAX,
                            .end = UINT64_MAX};
    void *copy = arena_alloc(mem, records.len + 1);

    page.records = records.len ? memcpy(copy, records.data, records.len) : NULL;
    buf_deinit(&records);
    return page;
}

void log_feed_rewind(struct connection *conn, struct log_feed *f, uint64_t lines)
{
    struct log_query query = f->query;
    struct get_logs request = f->request;

    request.query = &query;
    request.tail_bytes = LOGS_DATA_MAX; /* for an earlier release, which reads forwards */
    query.exact_offset = false;
    for (bool more = true; more;) {
        query.tail_lines = lines < LOG_PAGE_RECORDS_MAX_ITEMS ? (uint32_t)lines + !lines
                                                              : LOG_PAGE_RECORDS_MAX_ITEMS;
        const struct logs *response = request_page(conn, f, request);

        if (!response)
            return;
        struct log_page page =
            response->page ? *response->page : parse_legacy_page(f, response, conn->mem);

        f->end_offset = f->end_offset ? f->end_offset : page.end;
        f->next_offset = response->next;
        for (uint32_t i = page.records_n; i-- > 0 && lines > 0; lines -= !page.records[i].gap)
            f->next_offset = page.records[i].offset;
        if (lines > 0)
            f->next_offset = response->offset;
        request.offset = response->offset;
        more = lines > 0 && response->page && page.more;
        if (lines > 0 && !response->page && response->offset > 0 && !request.since_ms)
            kith_progress(
                "warning: the host of %s runs a release that counts only the lines of the last 256 KiB",
                ulid_text(&f->instance).s);
    }
    f->query.exact_offset = true;
}

bool log_feed_fetch(struct connection *conn, struct log_feed *f)
{
    struct get_logs request = f->request;

    request.query = &f->query;
    request.offset = f->next_offset;
    if (f->query.exact_offset && !f->next_offset && !request.since_ms)
        request.since_ms = 1; /* how an earlier release is asked for offset 0 */
    const struct logs *response = request_page(conn, f, request);

    arena_reset(&f->mem);
    f->count = f->cursor = 0;
    f->more = false;
    if (!response)
        return false;
    struct log_page page =
        response->page ? *response->page : parse_legacy_page(f, response, conn->mem);
    struct log_record *records = arena_array(&f->mem, page.records_n, sizeof(*records));

    for (; f->count < page.records_n; f->count++) {
        records[f->count] = page.records[f->count];
        records[f->count].text = arena_bytes(&f->mem, records[f->count].text);
    }
    f->records = records;
    f->end_offset = f->end_offset ? f->end_offset : page.end;
    f->more = page.more;
    f->next_offset = response->next;
    f->query.exact_offset = true;
    return true;
}

void log_feed_report_last(struct connection *conn, const struct ulid *instance, struct bytes label,
                          uint32_t lines, int64_t since_ms)
{
    struct log_feed feed = {.instance = *instance, .request.since_ms = since_ms, .quiet = true};
    struct arena saved_mem = *conn->mem;
    struct buf report = {0};

    *conn->mem = (struct arena){0};
    log_feed_rewind(conn, &feed, lines);
    if (!feed.failed)
        (void)log_feed_fetch(conn, &feed);
    for (uint32_t i = 0; i < feed.count && lines > 0; i++) {
        if (feed.records[i].gap)
            continue;
        buf_printf(&report, BYTES_FMT " | ", BYTES_ARG(label));
        term_escape_lines(&report, view_log_line(&feed.records[i]));
        buf_byte(&report, '\n');
        lines--;
    }
    if (report.len)
        kith_progress("%.*s", (int)report.len - 1, buf_cstr(&report));
    buf_deinit(&report);
    log_feed_deinit(&feed);
    arena_deinit(conn->mem);
    *conn->mem = saved_mem;
}
