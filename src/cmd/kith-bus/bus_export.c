/* `kith bridge export` with streams or queues. It also warns about each name that would export nothing, which needs
 * a connection to the message bus. */
#include "cmd/kith-bus/bus_verbs.h"
#include "core/control/catalog/patterns.h"
#include "core/wire/gen/bridge.h"

/* True if the name of a stream (or of a queue, if `queue` is set) matches the pattern. */
static bool has_match(const json_t *streams, struct bytes pattern, bool queue)
{
    const json_t *info;
    size_t i;

    json_array_foreach(streams, i, info)
    {
        const char *name =
            json_string_value(json_object_get(json_object_get(info, "config"), "name"));

        if (name && bus_is_queue(info) == queue && patterns_match(&pattern, 1, bytes_str(name)))
            return true;
    }
    return false;
}

static void warn_of_unknown_names(struct kith *k, const json_t *streams, bool queue)
{
    const char *kind = queue ? "queue" : "stream", *other = queue ? "stream" : "queue";
    const struct bytes *names;
    uint32_t n = 0;

    args_split_list(&k->args, queue ? FLAG_QUEUES : FLAG_STREAMS, EXPORT_BRIDGE_STREAMS_MAX,
                    EXPORT_BRIDGE_STREAMS_MAX_ITEMS, &names, &n, &k->mem);
    for (uint32_t i = 0; i < n; i++) {
        if (has_match(streams, names[i], queue))
            continue;
        if (has_match(streams, names[i], !queue))
            kith_progress("warning: " BYTES_FMT " is a %s, not a %s: export it with --%ss",
                          BYTES_ARG(names[i]), other, kind, other);
        else
            kith_progress("warning: there is no %s " BYTES_FMT
                          " yet: it is exported once it is created",
                          kind, BYTES_ARG(names[i]));
    }
}

int bus_cmd_export(struct kith *k)
{
    struct bus_link b = {0};
    int status = kith_bridge_export_here(k);

    if (status)
        return status;
    json_t *streams = bus_open_quietly(&b, &k->conn) ? bus_list_streams(&b) : NULL;

    if (streams) {
        warn_of_unknown_names(k, streams, /* queue= */ false);
        warn_of_unknown_names(k, streams, /* queue= */ true);
    } else {
        kith_progress("warning: cannot check that the message bus has these streams and queues: "
                      "`kith bus show` shows whether it is running");
    }
    json_decref(streams);
    bus_close(&b);
    return KITH_DONE;
}
