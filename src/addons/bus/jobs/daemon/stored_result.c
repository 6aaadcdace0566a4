#include "addons/bus/jobs/daemon/stored_result.h"

#include "addons/bus/jobs/queue_stream.h"

#include <string.h>

int stored_result_read(struct stored_result *ret, struct bus_link *b, struct bytes owner,
                       struct bytes subject, struct arena *mem)
{
    const char *stream = queue_stream_results_name(owner, mem);
    struct bus_refusal refusal;

    *ret = (struct stored_result){0};
    bus_reset_deadline(b);
    json_t *found =
        bus_api_try(b, arena_printf(mem, "STREAM.MSG.GET.%s", stream),
                    json_pack("{s:s}", "last_by_subj", arena_str(mem, subject)), &refusal);

    if (!found && refusal.code != 404)
        return refusal.code ? kith_failed("%s: %s", stream, refusal.text) : KITH_FAILED;
    if (!found && strstr(refusal.text, "stream not found")) /* All its results have expired. */
        return bus_api_do(b, "STREAM.CREATE", stream,
                          queue_stream_results_config(owner, bus_replicas(b)));
    if (!found)
        return KITH_DONE;
    bus_stored_read(&ret->message, found, mem);
    json_decref(found);
    struct nats_message m = {
        .subject = subject, .headers = ret->message.headers, .payload = ret->message.payload};

    if (!result_record_decode(&ret->record, &m, mem))
        ret->record = (struct result_record){0};
    return KITH_DONE;
}
