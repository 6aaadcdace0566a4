/* `kith flag report`: reports request outcomes and user scores for a feature flag, from scripts and logs. */
#include "cmd/kith/cli_request.h"
#include "core/flags/flag_check.h"
#include "core/flags/flag_tally.h"
#include "formats/spec/units.h"

#include <math.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define BATCH 1024u

static const char *read_score(const char *text, struct flag_report *r)
{
    char *end;
    double score = strtod(text, &end) * 1000;

    if (end == text || *end || !(fabs(score) <= (double)FLAG_SCORE_MAX))
        return "a score is a number between -1000000 and 1000000";
    r->scored = true;
    r->score = llround(score);
    return NULL;
}

/* Returns NULL or an error message. */
static const char *read_word(const char *word, struct flag_report *r, struct arena *mem)
{
    int64_t took_us = 0;

    if (strncmp(word, "user=", 5) == 0)
        r->user = arena_bytes(mem, bytes_str(word + 5));
    else if (strncmp(word, "service=", 8) == 0)
        r->service = arena_bytes(mem, bytes_str(word + 8));
    else if (strncmp(word, "score=", 6) == 0)
        return read_score(word + 6, r);
    else if (strncmp(word, "took=", 5) == 0 &&
             units_parse_duration_us(bytes_str(word + 5), &took_us) == 0)
        r->duration_us = (uint64_t)took_us;
    else if (strcmp(word, "failed") == 0)
        r->failed = true;
    else if (strcmp(word, "ok") != 0)
        return "expected user=ID, then ok or failed, took=12ms, score=NUMBER or service=NAME";
    return NULL;
}

static int send_batch(struct kith *k, struct report_flag *request)
{
    struct wire_error err;
    int status = wire_check(&report_flag_struct, request, &err)
                     ? kith_usage(k, "%s: %s", err.field, err.why)
                     : cli_request_show(k, WIRE_REPORT_FLAG, request, WIRE_DONE, VIEW_ONE);

    request->reports_n = 0;
    arena_reset(&k->mem);
    return status;
}

/* Parses one report, and counts it in *n unless the line is empty. */
static int read_line(struct kith *k, char *line, struct flag_report *r, uint32_t *n)
{
    char *rest = NULL, *word = strtok_r(line, " \t\r\n", &rest);

    *r = (struct flag_report){0};
    *n += word != NULL;
    for (; word; word = strtok_r(NULL, " \t\r\n", &rest)) {
        const char *error = read_word(word, r, &k->mem);

        if (error)
            return kith_failed("%.60s: %s", word, error);
    }
    return KITH_DONE;
}

/* Sends a batch when it is full, or as soon as no more input is ready. */
static int report_lines(struct kith *k, struct report_flag *request, struct flag_report *reports)
{
    struct pollfd in = {.fd = STDIN_FILENO, .events = POLLIN};
    int status = KITH_DONE;
    char *line = NULL;
    size_t capacity = 0;

    setvbuf(stdin, NULL, _IONBF, 0); /* so that poll() sees all unread input */
    while (status == KITH_DONE && getline(&line, &capacity, stdin) >= 0) {
        status = read_line(k, line, &reports[request->reports_n], &request->reports_n);
        if (status == KITH_DONE && request->reports_n &&
            (request->reports_n == BATCH || poll(&in, 1, 0) == 0))
            status = send_batch(k, request);
    }
    free(line);
    return status == KITH_DONE && request->reports_n ? send_batch(k, request) : status;
}

int kith_flag_report(struct kith *k)
{
    static struct flag_report reports[BATCH];
    struct report_flag request = {.name = bytes_str(kith_word(k, 0)), .reports = reports};
    bool lines = args_has(&k->args, FLAG_LINES);

    if (!flag_is_name(request.name))
        return kith_usage(k, FLAG_NAME_RULE);
    if (lines == (kith_word(k, 1) != NULL))
        return kith_usage(k, "give one report, such as user=u17 failed, or --lines");
    if (lines)
        return report_lines(k, &request, reports);
    for (int i = 1; kith_word(k, i); i++) {
        const char *error = read_word(kith_word(k, i), reports, &k->mem);

        if (error)
            return kith_usage(k, "%s: %s", kith_word(k, i), error);
    }
    request.reports_n = 1;
    return send_batch(k, &request);
}
