/*
 * Checkpoints of running rules, in the bucket BUS_RULE_STATE: the stream positions and the rule's state. A checkpoint
 * that exceeds one message continues in parts, which alternate between NAME.0.PART and NAME.1.PART. The key NAME is
 * written last, and selects the valid set.
 *
 * NAME is written by compare-and-swap. If that fails, another process runs the rule, and this one stops.
 *
 * A server may lose a checkpoint, or start with an older copy. So after a rule has produced results, its positions are
 * also written to another stream, BUS_RULE_MARKS. A rule whose mark is newer than its checkpoint resumes after the
 * mark.
 */
#include "addons/bus/rules/daemon/bus_rule.h"

#include <inttypes.h>
#include <stdlib.h>

#define DEDUP_SAFE_MS  60000 /* Half of the streams' deduplication window. */
#define HEADER_RESERVE 4096  /* Bytes of a message reserved for headers. */

static size_t part_size(const struct bus_link *b)
{
    uint64_t limit = b->nats ? nats_server(b->nats)->payload_max : 0;

    return limit > 2 * HEADER_RESERVE ? (size_t)limit - HEADER_RESERVE : HEADER_RESERVE;
}

static uint64_t header_number(const struct bus_stored *m, const char *name)
{
    uint64_t n = 0;

    nats_number_read(&n, nats_frame_header(m->headers, name));
    return n;
}

/* ---- loading ---- */

/* Concatenates the parts of a checkpoint. The header Rule-Turn selects the set of parts, 0 or 1. */
static int read_parts(struct bus_link *b, const struct rule_job *job, const struct bus_stored *head,
                      struct buf *ret, struct arena *mem)
{
    uint64_t parts = header_number(head, "Rule-Parts"),
             parts_set = header_number(head, "Rule-Turn");

    buf_append(ret, head->payload.data, head->payload.len);
    for (uint64_t i = 1; i < parts; i++) {
        struct bus_stored m = {0};

        bus_reset_deadline(b);
        if (bus_bucket_get(b, &m, BUS_RULE_STATE,
                           arena_printf(mem, "%s.%" PRIu64 ".%" PRIu64, job->name, parts_set, i),
                           mem))
            return KITH_FAILED;
        buf_append(ret, m.payload.data, m.payload.len);
    }
    return KITH_DONE;
}

/* The header Rule-Places has the positions. They are keyed by subject, so that changing one source does not affect
 * the others. */
static struct rule_position read_position(const struct bus_stored *m, const char *subject)
{
    struct bytes text = nats_frame_header(m->headers, "Rule-Places");
    json_t *positions = text.len ? json_loadb((const char *)text.data, text.len, 0, NULL) : NULL;
    const json_t *position = json_object_get(positions, subject);
    struct rule_position ret = {(uint64_t)json_integer_value(json_array_get(position, 0)),
                                json_integer_value(json_array_get(position, 1))};

    json_decref(positions);
    return ret;
}

/* Positions of an older revision are ignored if the new file has a start time, or if the rule must rebuild a keyed
 * state. */
static bool has_valid_positions(const struct bus_stored *m, const struct rule_job *job)
{
    return header_number(m, "Rule-Revision") >= job->revision ||
           (!job->since_ms && job->rule.mode != RULE_STATE);
}

/* Returns the checkpoint's time if streams may have forgotten the ids of results since then; otherwise 0. */
static int64_t old_checkpoint_ms(const struct bus_stored *head)
{
    struct value text = value_text(head->time), time = expr_to_time(&text);
    int64_t ms = 0;

    return time.kind == VALUE_NUMBER && decimal_to_int(&ms, time.number) &&
                   clock_wall_us() / KITH_MS - ms > DEDUP_SAFE_MS
               ? ms
               : 0;
}

static int load_state(struct bus_link *b, struct rule_job *job, const struct bus_stored *head,
                      struct arena *mem)
{
    struct buf state = {0};
    int status = read_parts(b, job, head, &state, mem);

    job->checkpoint_ms = old_checkpoint_ms(head);
    job->failed = header_number(head, "Rule-Failed");
    if (status == KITH_DONE &&
        rule_run_load(job->run, buf_bytes(&state), clock_wall_us() / KITH_MS))
        status = kith_failed(
            "%s: its saved state cannot be read: run `kith bus rule rm %s`, and apply it again",
            job->name, job->name);
    buf_deinit(&state);
    return status;
}

/* `head` and `mark` are zeroed if absent. */
static int resume_from(struct bus_link *b, struct rule_job *job, const struct bus_stored *head,
                       const struct bus_stored *mark, struct arena *mem)
{
    bool lost = header_number(mark, "Rule-Saves") > header_number(head, "Rule-Saves");
    /* A keyed state can be rebuilt by replaying messages with results suppressed. Old windows are dropped, because
     * they would close twice. */
    const struct bus_stored *from = lost && job->rule.mode != RULE_STATE ? mark : head;

    job->state_seq = head->seq;
    job->parts_set = header_number(head, "Rule-Turn");
    job->saves = header_number(lost ? mark : head, "Rule-Saves");
    for (uint32_t i = 0; i < job->spec->from_n; i++) {
        struct rule_source *source = &job->sources[i];

        if (has_valid_positions(from, job))
            source->position = read_position(from, source->subject);
        if (has_valid_positions(mark, job))
            source->published = read_position(mark, source->subject);
    }
    if (lost)
        kith_progress("%s: the message bus has lost its latest state: it resumes after the last "
                      "message that it acted on, and its windows start again",
                      job->name);
    return from == head && header_number(head, "Rule-Revision") == job->revision
               ? load_state(b, job, head, mem)
               : KITH_DONE;
}

int rule_job_load(struct bus_link *b, struct rule_job *job)
{
    struct arena mem = {0};
    struct bus_stored head = {0}, mark = {0};
    bool failed = bus_bucket_get(b, &mark, BUS_RULE_MARKS, job->name, &mem) == BUS_READ_ERROR ||
                  bus_bucket_get(b, &head, BUS_RULE_STATE, job->name, &mem) == BUS_READ_ERROR;
    int status = failed ? KITH_FAILED : resume_from(b, job, &head, &mark, &mem);

    arena_deinit(&mem);
    return status;
}

/* ---- saving ---- */

/* Formats the headers that checkpoints and marks share. */
static const char *print_positions(const struct rule_job *job, struct arena *mem)
{
    json_t *positions = json_object();

    for (uint32_t i = 0; i < job->sources_n; i++) {
        const struct rule_source *s = &job->sources[i];

        json_object_set_new(
            positions, s->subject,
            json_pack("[I, I]", (json_int_t)s->position.seq, (json_int_t)s->position.at_ms));
    }
    char *text = json_dumps(positions, JSON_COMPACT);
    const char *ret = arena_printf(
        mem, "Rule-Revision: %" PRIu64 "\r\nRule-Saves: %" PRIu64 "\r\nRule-Places: %s\r\n",
        job->revision, job->saves, text ? text : "{}");

    free(text);
    json_decref(positions);
    return ret;
}

/* Adds the counters that `kith bus rule ls` shows. */
static const char *print_metrics(const struct rule_job *job, struct arena *mem)
{
    struct rule_counts c = rule_run_counts(job->run);

    return arena_printf(
        mem,
        "%sRule-Taken: %" PRIu64 "\r\nRule-Results: %" PRIu64 "\r\nRule-Waiting: %" PRIu64
        "\r\nRule-Failed: %" PRIu64 "\r\nRule-Late: %" PRIu64 "\r\nRule-Keeps: %zu\r\n",
        print_positions(job, mem), c.received, c.results - job->calls.results - job->failed,
        job->calls.results, job->failed, c.late + c.wrong_time, c.panes);
}

static const char *print_headers(const struct rule_job *job, size_t parts, struct arena *mem)
{
    return arena_printf(mem,
                        "%sRule-Parts: %zu\r\nRule-Turn: %" PRIu64
                        "\r\nNats-Expected-Last-Subject-Sequence: %" PRIu64 "\r\n",
                        print_metrics(job, mem), parts, job->parts_set, job->state_seq);
}

static int save_parts(struct bus_link *b, const struct rule_job *job, struct bytes state,
                      size_t size, struct arena *mem)
{
    int status = KITH_DONE;

    for (size_t i = 1; status == KITH_DONE && i * size < state.len; i++) {
        size_t len = state.len - i * size < size ? state.len - i * size : size;
        struct ulid fresh = connection_new_id();
        struct ulid_text id = ulid_text(&fresh);
        struct bus_outgoing msg = {
            .subject = bytes_str(arena_printf(mem, "$KV." BUS_RULE_STATE ".%s.%" PRIu64 ".%zu",
                                              job->name, job->parts_set, i)),
            .payload = bytes_of(state.data + i * size, len),
            .id = id.s};

        bus_reset_deadline(b);
        status = bus_store(b, &msg, 1);
    }
    return status;
}

/* Returns the key's sequence number if it holds the write `id`; otherwise 0. Needed because the retry of a write
 * whose response was lost is refused. */
static uint64_t find_own_write(struct bus_link *b, const struct rule_job *job, const char *id,
                               struct arena *mem)
{
    struct bus_stored head = {0};

    bus_reset_deadline(b);
    return bus_bucket_get(b, &head, BUS_RULE_STATE, job->name, mem) == 0 &&
                   bytes_equal_str(nats_frame_header(head.headers, "Nats-Msg-Id"), id)
               ? head.seq
               : 0;
}

static int save_head(struct bus_link *b, struct rule_job *job, const char *headers,
                     struct bytes payload, struct arena *mem)
{
    struct bus_refusal refusal = {0};
    struct ulid fresh = connection_new_id();
    struct ulid_text id = ulid_text(&fresh);
    struct nats_message m = {
        .subject = bytes_str(arena_printf(mem, "$KV." BUS_RULE_STATE ".%s", job->name)),
        .headers = bytes_str(arena_printf(mem, "%sNats-Msg-Id: %s\r\n", headers, id.s)),
        .payload = payload};

    bus_reset_deadline(b);
    json_t *ack = bus_publish(b, m, &refusal);

    job->state_seq = ack ? (uint64_t)json_integer_value(json_object_get(ack, "seq"))
                         : find_own_write(b, job, id.s, mem);
    json_decref(ack);
    if (job->state_seq)
        return KITH_DONE;
    return kith_failed(refusal.code == BUS_UNAVAILABLE || !refusal.code
                           ? "%s: its state cannot be saved: %s"
                           : "%s: another process runs it, or it was removed: %s",
                       job->name, refusal.text);
}

static int save_mark(struct bus_link *b, const char *key, const char *headers, struct arena *mem)
{
    struct ulid fresh = connection_new_id();
    struct ulid_text id = ulid_text(&fresh);
    struct bus_outgoing msg = {.subject =
                                   bytes_str(arena_printf(mem, "$KV." BUS_RULE_MARKS ".%s", key)),
                               .headers = bytes_str(headers),
                               .id = id.s};

    bus_reset_deadline(b);
    return bus_store(b, &msg, 1);
}

void rule_job_save_metrics(struct bus_link *b, struct rule_job *job)
{
    uint64_t results = rule_run_counts(job->run).results;
    struct arena mem = {0};

    if (job->reported_results == results && job->reported_waiting == job->calls.results)
        return;
    if (save_mark(b, arena_printf(&mem, "%s" BUS_RULE_METRICS, job->name), print_metrics(job, &mem),
                  &mem) == KITH_DONE) {
        job->reported_results = results;
        job->reported_waiting = job->calls.results;
    }
    arena_deinit(&mem);
}

int rule_job_save(struct bus_link *b, struct rule_job *job)
{
    kith_time began_us = clock_now_us();
    struct arena mem = {0};
    struct buf state = {0};
    size_t size = part_size(b);

    rule_run_save(job->run, &state);
    job->parts_set = !job->parts_set;
    job->saves++;
    struct bytes all = buf_bytes(&state);
    const char *headers = print_headers(job, (all.len + size - 1) / size, &mem);
    int status = save_parts(b, job, all, size, &mem);

    if (status == KITH_DONE)
        status =
            save_head(b, job, headers, bytes_of(all.data, all.len < size ? all.len : size), &mem);
    if (status == KITH_DONE && job->has_output)
        status = save_mark(b, job->name, print_positions(job, &mem), &mem);
    job->changed = job->has_output = false;
    job->last_save_us = clock_now_us();
    job->save_duration_us = job->last_save_us - began_us;
    buf_deinit(&state);
    arena_deinit(&mem);
    return status;
}
