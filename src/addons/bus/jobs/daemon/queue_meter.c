#include "addons/bus/jobs/daemon/queue_meter.h"

#include "addons/bus/jobs/queue_stream.h"
#include "core/wire/gen/queue_depth.h"

#define MEASURE_TIMEOUT (2 * KITH_SEC)
#define JOBS_MAX        1000000000 /* the limit of queue_depth.jobs */

struct measurement {
    json_t *last_seqs;
    const char **names;
    struct queue_depth *depths;
    uint32_t depths_n;
};

static void on_stream_info(void *arg, size_t i, const struct nats_frame *f)
{
    struct measurement *m = arg;
    struct bus_refusal refusal;
    json_t *info = bus_parse_response(f->payload, &refusal);
    json_t *last_seq = json_object_get(m->last_seqs, m->names[i]);
    struct queue_state state = queue_stream_read_state(info);

    if (queue_stream_is_own(info) && m->depths_n < json_object_size(m->last_seqs)) {
        m->depths[m->depths_n++] =
            (struct queue_depth){.queue = bytes_str(m->names[i]),
                                 .jobs = state.jobs < JOBS_MAX ? state.jobs : JOBS_MAX,
                                 .used = json_is_integer(last_seq) &&
                                         (uint64_t)json_integer_value(last_seq) != state.last_seq};
        json_object_set_new(m->last_seqs, m->names[i], json_integer((json_int_t)state.last_seq));
    }
    json_decref(info);
}

static void measure_queues(struct measurement *m, struct bus_link *b, struct arena *mem)
{
    size_t n = 0, count = json_object_size(m->last_seqs);
    struct nats_message *requests = arena_array(mem, count, sizeof(*requests));
    const json_t *last_seq;
    const char *name;

    m->names = arena_array(mem, count, sizeof(*m->names));
    m->depths = arena_array(mem, count, sizeof(*m->depths));
    json_object_foreach(m->last_seqs, name, last_seq)
    {
        m->names[n] = name;
        requests[n++].subject = bytes_str(arena_printf(mem, "$JS.API.STREAM.INFO.%s", name));
    }
    int r =
        nats_request_all(b->nats, requests, n, on_stream_info, m, clock_now_us() + MEASURE_TIMEOUT);

    if (r && !m->depths_n) /* The next server may be better connected. */
        bus_close(b);
}

void queue_meter_report(struct queue_meter *meter, struct bus_link *b)
{
    struct measurement m = {.last_seqs = meter->last_seqs};
    struct arena mem = {0};

    if (b->nats && json_object_size(m.last_seqs))
        measure_queues(&m, b, &mem);
    const struct measured_queues *next =
        connection_query(b->conn, WIRE_REPORT_QUEUE_DEPTHS,
                         &(struct report_queue_depths){.items = m.depths, .items_n = m.depths_n},
                         WIRE_MEASURED_QUEUES, CONN_TIMEOUT_MS);

    meter->last_seqs = json_object();
    for (uint32_t i = 0; next && i < next->queues_n; i++) {
        const char *name = arena_str(&mem, next->queues[i]);
        json_t *known = json_object_get(m.last_seqs, name);

        json_object_set(meter->last_seqs, name, known ? known : json_null());
    }
    json_decref(m.last_seqs);
    arena_deinit(&mem);
}
