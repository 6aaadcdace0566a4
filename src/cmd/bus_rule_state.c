/*
 * What a running rule knows is kept in the bucket BUS_RULE_STATE: where it is in its streams, and what it
 * remembers. That may be larger than a message: then the rest lies in parts, by turns under NAME.0.PART and
 * NAME.1.PART, and the key NAME, written last, says which of them count.
 *
 * It is written only over what this process wrote or read. Otherwise another one runs the rule, and this one ends.
 */
#include "cmd/bus_rule.h"
#include "cmd/kith_ask.h"

#include <inttypes.h>
#include <stdlib.h>

#define TWINS_MS 60000 /* half of what streams remember */
#define HEADERS  4096  /* bytes of a message that are left for them */

static size_t part_size(const struct bus_link *b)
{
    uint64_t most = nats_server(b->nats)->payload_max;

    return most > 2 * HEADERS ? (size_t)most - HEADERS : HEADERS;
}

static uint64_t number_in(const struct bus_stored *m, const char *name)
{
    uint64_t n = 0;

    nats_number_read(&n, nats_frame_header(m->headers, name));
    return n;
}

/* ---- loading ---- */

static int read_parts(struct bus_link *b, const struct rule_job *job, const struct bus_stored *head,
                      struct buf *ret, struct arena *mem)
{
    uint64_t parts = number_in(head, "Rule-Parts"), turn = number_in(head, "Rule-Turn");

    buf_append(ret, head->payload.data, head->payload.len);
    for (uint64_t i = 1; i < parts; i++) {
        struct bus_stored m = {0};

        bus_renew(b);
        if (bus_bucket_get(b, &m, BUS_RULE_STATE,
                           arena_printf(mem, "%s.%" PRIu64 ".%" PRIu64, job->name, turn, i), mem))
            return KITH_FAILED;
        buf_append(ret, m.payload.data, m.payload.len);
    }
    return KITH_DONE;
}

/* Sources are known by their subjects, so that a change of one leaves the others where they are. */
static void read_places(struct rule_job *job, const struct bus_stored *head, struct arena *mem)
{
    json_t *places = json_loadb((const char *)nats_frame_header(head->headers, "Rule-Places").data,
                                nats_frame_header(head->headers, "Rule-Places").len, 0, NULL);

    for (uint32_t i = 0; i < job->spec->from_n; i++)
        job->sources[i].seq = (uint64_t)json_integer_value(
            json_object_get(places, arena_str(mem, job->spec->from[i])));
    json_decref(places);
}

/* When it was kept, if streams may have forgotten the ids of results since then. */
static int64_t kept_long_ago(const struct bus_stored *head)
{
    struct value text = value_text(head->time), time = expr_time(&text);
    int64_t ms = 0;

    return time.kind == VALUE_NUMBER && decimal_whole(&ms, time.number) &&
                   ask_wall_ms() - ms > TWINS_MS
               ? ms
               : 0;
}

int rule_job_load(struct bus_link *b, struct rule_job *job)
{
    struct arena mem = {0};
    struct buf state = {0};
    struct bus_stored head = {0};
    int r = bus_bucket_get(b, &head, BUS_RULE_STATE, job->name, &mem),
        status = r == BUS_WRONG ? KITH_FAILED : KITH_DONE;

    if (r == 0) {
        job->state_seq = head.seq;
        job->turn = number_in(&head, "Rule-Turn");
    }
    bool same = r == 0 && number_in(&head, "Rule-Revision") == job->revision;

    /* Of a file that says from when on what was known counts no more; and a state is made anew by another file. */
    if (r == 0 && (same || (!job->since_ms && job->rule.mode != RULE_STATE)))
        read_places(job, &head, &mem);
    if (same)
        status = read_parts(b, job, &head, &state, &mem);
    if (same)
        job->kept_ms = kept_long_ago(&head);
    if (status == KITH_DONE && same && rule_run_load(job->run, buf_bytes(&state), ask_wall_ms()))
        status = kith_failed(
            "%s: what was kept of it cannot be read: `kith rule rm %s`, and apply it again",
            job->name, job->name);
    buf_deinit(&state);
    arena_deinit(&mem);
    return status;
}

/* ---- saving ---- */

static const char *print_headers(const struct rule_job *job, size_t parts, struct arena *mem)
{
    struct rule_counts c = rule_run_counts(job->run);
    json_t *places = json_object();

    for (uint32_t i = 0; i < job->sources_n; i++)
        json_object_set_new(places, arena_str(mem, job->spec->from[i]),
                            json_integer((json_int_t)job->sources[i].seq));
    char *text = json_dumps(places, JSON_COMPACT);
    const char *ret = arena_printf(mem,
                                   "Rule-Revision: %" PRIu64
                                   "\r\nRule-Places: %s\r\nRule-Parts: %zu\r\nRule-Turn: %" PRIu64
                                   "\r\nRule-Taken: %" PRIu64 "\r\nRule-Results: %" PRIu64
                                   "\r\nRule-Late: %" PRIu64 "\r\nRule-Keeps: %zu\r\n"
                                   "Nats-Expected-Last-Subject-Sequence: %" PRIu64 "\r\n",
                                   job->revision, text ? text : "{}", parts, job->turn, c.taken,
                                   c.results, c.late + c.wrong_time, c.panes, job->state_seq);

    free(text);
    json_decref(places);
    return ret;
}

static int save_parts(struct bus_link *b, const struct rule_job *job, struct bytes state,
                      size_t size, struct arena *mem)
{
    int status = KITH_DONE;

    for (size_t i = 1; status == KITH_DONE && i * size < state.len; i++) {
        size_t len = state.len - i * size < size ? state.len - i * size : size;
        struct ulid drawn = ask_fresh_id();
        struct ulid_text id = ulid_text(&drawn);
        struct bus_letter l = {
            .subject = bytes_str(arena_printf(mem, "$KV." BUS_RULE_STATE ".%s.%" PRIu64 ".%zu",
                                              job->name, job->turn, i)),
            .payload = bytes_of(state.data + i * size, len),
            .id = id.s};

        bus_renew(b);
        status = bus_store(b, &l, 1);
    }
    return status;
}

static int save_head(struct bus_link *b, struct rule_job *job, const char *headers,
                     struct bytes payload, struct arena *mem)
{
    struct bus_refusal refusal = {0};
    struct nats_frame f;
    struct nats_message m = {
        .subject = bytes_str(arena_printf(mem, "$KV." BUS_RULE_STATE ".%s", job->name)),
        .headers = bytes_str(headers),
        .payload = payload};

    bus_renew(b);
    int r = nats_request(b->nats, m, &f, b->until_us);
    json_t *kept = r ? NULL : bus_accept(f.payload, &refusal);

    job->state_seq = (uint64_t)json_integer_value(json_object_get(kept, "seq"));
    json_decref(kept);
    if (r)
        return bus_failed(b, r);
    return kept ? KITH_DONE
                : kith_failed("%s: another process runs it, or it was removed: %s", job->name,
                              refusal.text);
}

int rule_job_save(struct bus_link *b, struct rule_job *job)
{
    kith_time began_us = ask_now();
    struct arena mem = {0};
    struct buf state = {0};
    size_t size = part_size(b);

    rule_run_save(job->run, &state);
    job->turn = !job->turn;
    struct bytes all = buf_bytes(&state);
    const char *headers = print_headers(job, (all.len + size - 1) / size, &mem);
    int status = save_parts(b, job, all, size, &mem);

    if (status == KITH_DONE)
        status =
            save_head(b, job, headers, bytes_of(all.data, all.len < size ? all.len : size), &mem);
    job->changed = false;
    job->saved_us = ask_now();
    job->saving_us = job->saved_us - began_us;
    buf_deinit(&state);
    arena_deinit(&mem);
    return status;
}
