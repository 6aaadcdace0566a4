/* Consul's agent/monitor: streams the events of `kith events`, one per line, until the client disconnects. */
#include "api/consul/consul.h"
#include "api/http/http_stream.h"
#include "lib/base/json_writer.h"

#include <jansson.h>
#include <string.h>

static struct bytes event_field(const json_t *event, const char *name)
{
    json_t *value = json_object_get(event, name);

    return bytes_of(json_string_value(value), json_string_length(value));
}

static void write_line(struct buf *out, const json_t *event)
{
    buf_printf(out, BYTES_FMT " [INFO]  " BYTES_FMT ": " BYTES_FMT,
               BYTES_ARG(event_field(event, "at")), BYTES_ARG(event_field(event, "what")),
               BYTES_ARG(event_field(event, "subject")));
    if (event_field(event, "text").len)
        buf_printf(out, " " BYTES_FMT, BYTES_ARG(event_field(event, "text")));
}

/* Uses the format of Consul's JSON logs. */
static void write_object(struct buf *out, const json_t *event)
{
    struct buf text = {0}, object = {0};

    buf_printf(&text, BYTES_FMT " " BYTES_FMT, BYTES_ARG(event_field(event, "subject")),
               BYTES_ARG(event_field(event, "text")));
    json_open(&object, '{');
    json_put_string(&object, "@level", "info");
    json_put_text(&object, "@message", buf_bytes(&text));
    json_put_text(&object, "@module", event_field(event, "what"));
    json_put_text(&object, "@timestamp", event_field(event, "at"));
    json_close(&object, '}');
    buf_append(out, object.data, object.len);
    buf_deinit(&object);
    buf_deinit(&text);
}

static void format_event(struct exchange *x, const struct http_stream_message *m, struct buf *out)
{
    if (strcmp(m->name, "happened") != 0)
        return;
    json_t *event = json_loadb((const char *)m->json.data, m->json.len, 0, NULL);

    if (target_flag(&x->target, "logjson"))
        write_object(out, event);
    else
        write_line(out, event);
    buf_byte(out, '\n');
    json_decref(event);
}

void consul_agent_monitor(struct exchange *x)
{
    static const char *const levels[] = {"", "trace", "debug", "info"};
    struct bytes level = target_get(&x->target, "loglevel");

    for (size_t i = 0; i < sizeof(levels) / sizeof(levels[0]); i++) {
        if (!bytes_equal_str(level, levels[i]))
            continue;
        x->stream = http_stream_new_events(x->hub);
        x->format = format_event;
        x->state = EXCHANGE_STREAMING;
        return;
    }
    response_error(x, 400, "bad_request",
                   "loglevel: expected info, debug or trace; all events have the level info");
}
