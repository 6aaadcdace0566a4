#include "addons/bus/jobs/daemon/stack_queues.h"

#include "addons/bus/jobs/queue_stream.h"
#include "addons/bus/queues/bus_streams.h"
#include "core/wire/handlers.h"

#include <inttypes.h>
#include <string.h>

static int delete_queue(struct bus_link *b, const char *name)
{
    kith_progress("deleting the queue %s", name);
    int status = bus_stored_erase(b, BUS_DEAD, arena_printf(b->conn->mem, "dead.%s.>", name),
                                  UINT64_MAX, /* ret_count= */ NULL);

    if (status == KITH_DONE)
        status = bus_stored_erase(b, BUS_LATER, arena_printf(b->conn->mem, "later.%s", name),
                                  UINT64_MAX, /* ret_count= */ NULL);
    return status ? status : bus_stream_remove(b, name, /* queue= */ true);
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
    if (!deletes && jobs)
        kith_progress("keeping the queue %s with %" PRIu64 " job%s", name, jobs,
                      jobs == 1 ? "" : "s");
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
