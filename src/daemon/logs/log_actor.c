#include "daemon/logs/log_actor.h"

#include "core/wire/ingress_names.h"
#include "daemon/logs/log_inventory.h"
#include "daemon/logs/log_search.h"
#include "workload/runtime/rundir.h"

static bool may_be_wanted(const struct effect_read_log *request, const struct stored_log *log)
{
    if (!request->service.len)
        return ulid_equal(&log->instance, &request->instance);
    return !log->source.service.len || bytes_equal(log->source.service, request->service) ||
           ulid_equal(&log->source.service_id, &request->service_id);
}

static void list_outputs(const char *run, const struct effect_read_log *request, struct report *r)
{
    struct stored_logs all = log_inventory_list(run, &r->mem);
    struct log_info *found = arena_array(&r->mem, all.count, sizeof(*found));

    r->event.log_read.logs = found;
    for (struct stored_log *log = all.items; all.count > 0; log++, all.count--) {
        if (may_be_wanted(request, log) && log_inventory_measure(log))
            found[r->event.log_read.logs_n++] = (struct log_info){
                .instance = log->instance,
                .service = log->source.service,
                .service_id = log->source.service_id,
                .slot = log->source.slot,
                .stack = log->source.stack,
                .first_ms = log->first_ms,
                .last_ms = log->last_ms,
                .bytes = log->bytes,
                .running = log->running || bytes_equal_str(log->source.slot, INGRESS_LOG_SLOT)};
    }
}

struct report *log_actor_read(const char *data, const struct effect_read_log *request)
{
    struct report *r = report_new(EVENT_LOG_READ);
    const char *run = arena_printf(&r->mem, "%s/run", data);

    r->event.log_read.request = request->request;
    if (request->list) {
        list_outputs(run, request, r);
        return r;
    }
    const char *dir = arena_printf(&r->mem, "%s/%s", run, ulid_text(&request->instance).s);

    (void)rundir_read_source(dir, &r->event.log_read.source, &r->mem);
    log_search(dir, request, &r->event.log_read, &r->mem);
    return r;
}

static void serve_reads(zsock_t *pipe, void *data)
{
    bool end = false;

    zsock_signal(pipe, 0);
    while (!end) {
        zmq_poll(&(zmq_pollitem_t){.socket = zsock_resolve(pipe), .events = ZMQ_POLLIN}, 1, -1);
        for (struct job *j; (j = actor_msg_receive(pipe, &end)) != NULL; job_free(j))
            actor_msg_send(pipe, log_actor_read(data, &j->effects.items[0].read_log));
    }
    actor_msg_send_exit(pipe);
}

zactor_t *log_actor_new(const char *data)
{
    return zactor_new(serve_reads, (void *)(uintptr_t)data);
}
