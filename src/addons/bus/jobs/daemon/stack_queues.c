#include "addons/bus/jobs/daemon/stack_queues.h"

#include "addons/bus/jobs/queue_stream.h"
#include "addons/bus/queues/bus_streams.h"
#include "core/wire/handlers.h"

#include <inttypes.h>
#include <string.h>

static int delete_queue(struct bus_link *b, const char *name)
{
    kith_progress("deleting the queue %s", name);
    return bus_stream_remove(b, name, /* queue= */ true);
}

static void print_count(struct buf *out, uint64_t count, const char *noun)
{
    if (count)
        buf_printf(out, "%s%" PRIu64 " %s%s", out->len ? ", " : "", count, noun,
                   count == 1 ? "" : "s");
}

static void report_kept(struct bus_link *b, const char *name, uint64_t jobs)
{
    struct buf kept = {0};
    uint64_t delayed = 0;

    (void)bus_stream_add_count(b, BUS_LATER, arena_printf(b->conn->mem, "later.%s", name),
                               &delayed);
    print_count(&kept, jobs, "job");
    print_count(&kept, delayed, "delayed job");
    print_count(&kept, bus_dead_count(b, name), "dead letter");
    if (kept.len)
        kith_progress("keeping the queue %s with %s", name, buf_cstr(&kept));
    buf_deinit(&kept);
}

static int take_down_stream(struct bus_link *b, const json_t *info, struct bytes stack,
                            bool deletes, bool *ret_found)
{
    const char *name = json_string_value(json_object_get(json_object_get(info, "config"), "name"));
    uint64_t jobs = queue_stream_read_state(info).jobs;

    if (!name || !queue_stream_is_own(info))
        return KITH_DONE;
    bus_reset_deadline(b);
    if (deletes && strcmp(name, queue_stream_results_name(stack, b->conn->mem)) == 0)
        return bus_api_do(b, "STREAM.DELETE", name, NULL);
    if (!bytes_starts(bytes_str(name), stack) || name[stack.len] != HANDLER_SEPARATOR)
        return KITH_DONE;
    *ret_found = true;
    if (!deletes)
        report_kept(b, name, jobs);
    return deletes ? delete_queue(b, name) : KITH_DONE;
}

int stack_queues_take_down(struct connection *conn, struct bytes stack, bool deletes,
                           bool *ret_found)
{
    struct bus_link b;
    const json_t *info;
    size_t i;
    json_t *streams = bus_open_quietly(&b, conn) ? bus_list_streams(&b) : NULL;
    int status = KITH_DONE;

    *ret_found = false;
    if (!streams && deletes)
        kith_progress("kith: warning: any queues and results of " BYTES_FMT " are kept: %s",
                      BYTES_ARG(stack),
                      b.holder.has_token ? "your token may not list the queues"
                                         : "the message bus does not respond");
    json_array_foreach(streams, i, info)
    {
        if (status == KITH_DONE)
            status = take_down_stream(&b, info, stack, deletes, ret_found);
    }
    json_decref(streams);
    bus_close(&b);
    return status;
}
