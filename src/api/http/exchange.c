#include "api/http/exchange.h"

#include "api/http/http_auth.h"
#include "api/http/http_stream.h"
#include "api/http/worker.h"
#include "core/auth/response_filter.h"
#include "core/wire/text.h"
#include "lib/base/json_writer.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void end_writing(struct exchange *x)
{
    if (!x->each)
        return;
    x->each = NULL;
    x->hub->writing--;
    if (x->hub->writer == x)
        x->hub->writer = NULL;
}

void exchange_deinit(struct exchange *x)
{
    end_writing(x);
    directory_unwatch(&x->watcher);
    x->hub->again -= x->again;
    http_stream_free(x->stream);
    worker_release(x->worker);
    buf_deinit(&x->body);
    buf_deinit(&x->question);
    buf_deinit(&x->answer.body);
    arena_deinit(&x->mem);
}

/* ---- what the client has already ---- */

/* FNV-1a, as in cache.c: nothing hangs on it but what one client is told about its own answers. */
static uint64_t hash_of(struct bytes body)
{
    uint64_t h = UINT64_C(14695981039346656037);

    for (size_t i = 0; i < body.len; i++)
        h = (h ^ body.data[i]) * UINT64_C(1099511628211);
    return h ? h : 1;
}

/* Any of the tags that it brought, weak ones too. */
static bool is_known(struct bytes known, uint64_t tag)
{
    char text[24];
    int len = snprintf(text, sizeof(text), "\"%" PRIu64 "\"", tag);

    return known.len > 0 && memmem(known.data, known.len, text, (size_t)len) != NULL;
}

#define PRETTY_MAX (1u << 20) /* bytes; a longer answer stays as it is */

/* With line breaks, for people, as Consul does it for `pretty`. */
static void indent(struct exchange *x)
{
    struct buf *body = &x->answer.body;

    if (!x->consul || x->state != EXCHANGE_READY || !target_flag(&x->target, "pretty") ||
        body->len > PRETTY_MAX)
        return;
    json_t *json = json_loadb((const char *)body->data, body->len, JSON_DECODE_ANY, NULL);
    char *text = json ? json_dumps(json, JSON_INDENT(4) | JSON_ENCODE_ANY) : NULL;

    if (text) {
        buf_reset(body);
        buf_printf(body, "%s\n", text);
    }
    free(text);
    json_decref(json);
}

static void finish(struct exchange *x)
{
    struct answer *a = &x->answer;

    indent(x);
    if (!x->tagged || x->state != EXCHANGE_READY || a->status != 200 ||
        (x->method != METHOD_GET && x->match.route->effect != ROUTE_READS))
        return;
    /* A browser asks with the tag that it got before it signed in as somebody who sees other things. */
    if (!a->tag)
        a->tag = a->about && !a->fleeting && !a->filtered ? a->index : hash_of(buf_bytes(&a->body));
    if (!is_known(x->known, a->tag))
        return;
    a->status = 304;
    a->standing = (struct bytes){0};
    buf_reset(&a->body);
}

/* ---- the way of a request ---- */

/* What was made is an answer about its resource at this index, and is kept for as long as that is so. */
static void settle(struct exchange *x, uint64_t index)
{
    if (x->hub->directory.torn) {
        end_writing(x);
        x->state = EXCHANGE_READY;
        answer_error(x, 503, "not_readable", "the lookup file of this host cannot be read");
        return;
    }
    if (x->spoiled) {
        end_writing(x);
        x->state = EXCHANGE_READY;
        answer_error(x, 400, "too_long", "filter: a regular expression takes too long");
        return;
    }
    if (!x->answer.about)
        return;
    x->answer.index = index;
    if (x->state != EXCHANGE_READY || x->answer.about->index != index)
        return;
    if (x->answer.status != 200 || x->answer.fleeting)
        return;
    x->answer.lasting = true;
    cache_put(&x->hub->cache, x->raw, x->answer.index, x->answer.type, buf_bytes(&x->answer.body));
}

/* False: his token is no longer good, and the answer says so. */
static bool enter(struct exchange *x)
{
    enum bearer_problem problem = http_auth_enter(x);

    if (!problem)
        return true;
    end_writing(x);
    x->state = EXCHANGE_READY;
    http_auth_refuse_token(x, problem);
    return false;
}

static void handle(struct exchange *x)
{
    x->state = EXCHANGE_READY;
    if (!x->hub->directory.ready && x->match.route->effect != ROUTE_OPEN) {
        answer_error(x, 503, "not_ready", "this host is starting: try again in a moment");
        return;
    }
    x->hub->directory.torn = false;
    if (!enter(x))
        return;
    if (http_auth_pass_route(x))
        x->match.route->handle(x);
    http_auth_leave(x);
    settle(x, x->answer.about ? x->answer.about->index : 0);
}

static void refuse_method(struct exchange *x)
{
    struct buf allow = {0};

    route_allow(&allow, x->match.methods);
    x->answer.allow = arena_str(&x->mem, buf_bytes(&allow));
    buf_deinit(&allow);
    answer_error(x, 405, "method", "this path accepts %s", x->answer.allow);
}

void exchange_begin(struct exchange *x, const struct route_table *const *tables, struct bytes raw)
{
    int r = target_parse(&x->target, raw, &x->mem);

    x->raw = raw;
    x->consul = x->target.segments_n > 0 && bytes_equal_str(x->target.segments[0], "v1");
    x->tagged = x->target.segments_n > 0 && (bytes_equal_str(x->target.segments[0], "api") ||
                                             bytes_equal_str(x->target.segments[0], "ui"));
    if (r == TARGET_LONG) {
        answer_error(x, 414, "too_long",
                     "a path with its query is limited to 8 KiB, 16 segments and 32 parameters");
        return;
    }
    if (r != 0) {
        answer_error(x, 400, "bad_request", "the path or its query cannot be read");
        return;
    }
    if (http_auth_identify(x) != 0)
        return;
    r = route_find(&x->match, tables, x->method, &x->target);
    if (r == ROUTE_METHOD)
        refuse_method(x);
    else if (r != 0 && x->consul)
        answer_error(x, 404, "not_found", "there is nothing at this path");
    else if (r != 0)
        answer_error(x, 404, "not_found", "there is no route /" BYTES_FMT,
                     BYTES_ARG(x->target.path));
    else if (http_auth_admit(x) == 0)
        handle(x);
    finish(x);
}

/* ---- long answers ---- */

/* Its services until the slice is full. False: there are no more. */
static bool write_services(struct exchange *x)
{
    struct directory *d = &x->hub->directory;
    size_t end = x->answer.body.len + EXCHANGE_SLICE_BYTES;
    const struct dir_service *s = directory_behind(d, x->at, x->on);

    for (unsigned n = 1; s; n++) {
        x->each(x, s);
        if (n == EXCHANGE_SLICE_SERVICES || x->answer.body.len >= end) {
            x->at = arena_bytes(&x->mem, s->name);
            return true;
        }
        s = directory_next_on(s, x->on);
    }
    return false;
}

static void write_slice(struct exchange *x)
{
    struct hub *hub = x->hub;

    if (!hub->writer)
        hub->writer = x;
    x->state = EXCHANGE_WRITING;
    x->until_us = hub->now_us;
    if (hub->writer != x) {
        x->until_us += hub->writing * EXCHANGE_APART_US;
    } else if (!write_services(x)) {
        json_close(&x->answer.body, x->closes);
        end_writing(x);
        x->state = EXCHANGE_READY;
    }
}

void exchange_write(struct exchange *x, const struct ulid *node, exchange_each *each, char bracket)
{
    x->each = each;
    x->on = node;
    x->at = (struct bytes){0};
    x->closes = bracket;
    x->hub->writing++;
    write_slice(x);
}

/* ---- the way of a request, once more ---- */

/* Whoever has registered something, or said how it does, finds that here from his next request on. */
static void wait_until_told(struct exchange *x)
{
    struct directory *d = &x->hub->directory;
    bool wait = d->number < x->told && x->hub->now_us < x->until_us;

    x->state = wait ? EXCHANGE_PARKED : EXCHANGE_READY;
    if (wait)
        directory_watch(&d->caught, &x->watcher);
}

void exchange_resume(struct exchange *x)
{
    directory_unwatch(&x->watcher);
    if (x->catches_up) {
        if (x->hub->key_cache.number < x->catches_up && x->hub->now_us < x->until_us)
            directory_watch(&x->hub->key_cache.caught, &x->watcher);
        else
            x->state = EXCHANGE_READY;
        return;
    }
    if (x->told) {
        wait_until_told(x);
        return;
    }
    if (x->each) {
        x->hub->directory.torn = false;
        if (!enter(x))
            return;
        write_slice(x);
        http_auth_leave(x);
        settle(x, x->answer.index);
        finish(x);
        return;
    }
    x->hub->again -= x->again;
    x->again = false;
    x->waited = true;
    handle(x);
    finish(x);
}

/* ---- waiting for a change ---- */

static bool wait_span(struct exchange *x, kith_time *ret)
{
    int r = target_duration(&x->target, "wait", ret);

    if (r == TARGET_BAD) {
        answer_error(x, 400, "bad_request", "wait: expected a duration such as 30s or 5m");
        return false;
    }
    if (r == TARGET_ABSENT || *ret == 0)
        *ret = EXCHANGE_WAIT_US;
    *ret = kith_time_min(*ret, EXCHANGE_WAIT_MAX_US);
    return true;
}

/* The same was asked before, and nothing has changed since. */
static bool answer_kept(struct exchange *x, const struct resource *r)
{
    const struct cache_entry *e = cache_find(&x->hub->cache, x->raw, r->index);

    if (!e || x->hub->directory.who)
        return false;
    answer_text(x, e->type, "");
    buf_append(&x->answer.body, e->body.data, e->body.len);
    x->answer.fleeting = x->answer.lasting = true;
    x->answer.tag = e->index;
    return true;
}

bool exchange_blocks(struct exchange *x, struct resource *r)
{
    uint64_t index = 0;
    kith_time span_us;

    x->answer.about = r;
    x->answer.fleeting = x->answer.lasting = false;
    if (x->waited)
        return answer_kept(x, r);
    if (target_number(&x->target, "index", &index) == TARGET_BAD) {
        answer_error(x, 400, "bad_request", "index: expected the index of the previous response");
        return true;
    }
    if (!wait_span(x, &span_us))
        return true;
    if (index == 0 || (index != r->index && index != r->also))
        return answer_kept(x, r);
    x->state = EXCHANGE_PARKED;
    x->until_us = x->hub->now_us + span_us;
    directory_watch(r, &x->watcher);
    return true;
}

void exchange_catch_up(struct exchange *x, uint64_t number)
{
    if (x->hub->key_cache.number >= number)
        return;
    x->catches_up = number;
    x->state = EXCHANGE_PARKED;
    x->until_us = x->hub->now_us + EXCHANGE_CATCH_UP_US;
    directory_watch(&x->hub->key_cache.caught, &x->watcher);
}

int exchange_waits(struct exchange *x)
{
    kith_time span_us;

    if (x->again_us || !target_has(&x->target, "wait"))
        return 0;
    if (!wait_span(x, &span_us))
        return 1;
    if (x->hub->again >= EXCHANGE_AGAIN_MAX) {
        x->answer.retry = "5";
        answer_error(x, 429, "busy", "too many requests of this kind are waiting: try again");
        return 1;
    }
    x->again_us = x->hub->now_us + span_us;
    return 0;
}

/* The answer is none yet that was waited for: it is asked for once more in a while. */
static void ask_again(struct exchange *x)
{
    kith_time apart_us = EXCHANGE_AGAIN_US + x->hub->again * EXCHANGE_AGAIN_FOR_US;
    uint64_t index;

    if (x->state != EXCHANGE_READY || x->gone || x->hub->now_us >= x->again_us)
        return;
    bool same = target_number(&x->target, "index", &index) == 0 && x->answer.status == 200 &&
                index == hash_of(buf_bytes(&x->answer.body));

    if (!same && !x->unsettled)
        return;
    x->again = true;
    x->hub->again++;
    x->state = EXCHANGE_PARKED;
    x->until_us = kith_time_min(x->hub->now_us + apart_us, x->again_us);
}

/* ---- asking the peer ---- */

void exchange_ask(struct exchange *x, enum wire_kind kind, struct buf question,
                  exchange_answered *answered)
{
    buf_deinit(&x->question);
    x->state = EXCHANGE_ASKING;
    if (!x->within_us)
        x->within_us = EXCHANGE_ASK_US;
    x->until_us = x->hub->now_us + x->within_us;
    x->ask = kind;
    x->question = question;
    x->answered = answered;
}

/* Of an answer that tells when others' questions find here what it says; 0: of any other. */
static uint64_t told_by(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct registered_endpoints many;
    struct registered one;
    struct wire_error err;

    if (kind == WIRE_REGISTERED && registered_decode(&one, payload, &x->mem, &err) == 0)
        return one.told;
    if (kind == WIRE_REGISTERED_ENDPOINTS &&
        registered_endpoints_decode(&many, payload, &x->mem, &err) == 0)
        return many.told;
    return 0;
}

static void take(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    uint64_t told = told_by(x, kind, payload);
    struct buf sifted = {0};

    x->told = told > x->told ? told : x->told;
    /* A change is done by now, whatever has become of his token. */
    if (x->match.route->effect == ROUTE_CHANGES && kind == WIRE_DONE) {
        x->answered(x, kind, payload);
    } else if (enter(x)) {
        const struct authority_subject *who = x->hub->directory.who;

        if (who && !x->unsifted && response_filter_apply(who, kind, payload, &sifted)) {
            payload = arena_bytes(&x->mem, buf_bytes(&sifted));
            x->answer.filtered = true;
        }
        x->answered(x, kind, payload);
        http_auth_leave(x);
    }
    buf_deinit(&sifted);
    if (!x->told || x->state != EXCHANGE_READY)
        return;
    x->until_us = x->hub->now_us + EXCHANGE_CATCH_UP_US;
    wait_until_told(x);
}

void exchange_take(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    x->state = EXCHANGE_READY;
    x->unsettled = false;
    if (!kind)
        answer_error(x, 504, "timeout",
                     "the daemon did not respond in time: the change may have been applied, so "
                     "check before you retry");
    else if (kind == WIRE_FAILED && !x->handles_failed)
        answer_failed(x, payload);
    else
        take(x, kind, payload);
    ask_again(x);
    finish(x);
}
