#include "addons/bus/rpc/daemon/bus_reply.h"

#include "addons/bus/nats/bus_link.h"
#include "core/control/services/bus.h" /* BUS_ALIVE */

kith_time bus_call_timeout(const struct nats_frame *request)
{
    uint64_t ms;
    struct bytes header = nats_frame_header(nats_frame_lines(request->headers), BUS_TIMEOUT);

    if (!header.len || !nats_number_read(&ms, header))
        ms = BUS_DEFAULT_TIMEOUT_MS;
    return (kith_time)(ms < BUS_TIMEOUT_MAX_MS ? ms : BUS_TIMEOUT_MAX_MS) * KITH_MS;
}

bool bus_reply_result(struct nats *n, const char *reply, const struct function_spec *f,
                      bool has_range, struct bytes result)
{
    struct buf headers = {0};

    if (f->output_type.len)
        buf_printf(&headers, BUS_CONTENT_TYPE ": " BYTES_FMT "\r\n", BYTES_ARG(f->output_type));
    if (has_range)
        buf_printf(&headers, BUS_VERSION ": " BYTES_FMT "\r\n", BYTES_ARG(f->version));
    /* Any header distinguishes a result from a stream's acknowledgement: see caller_is_stream_ack(). */
    if (bytes_starts(result, bytes_str("{\"stream\"")))
        buf_str(&headers, "Kith-Result: true\r\n");
    struct nats_message m = {
        .subject = bytes_str(reply), .headers = buf_bytes(&headers), .payload = result};
    bool fits = nats_message_fits(n, &m);

    if (fits)
        nats_publish(n, m);
    buf_deinit(&headers);
    return fits;
}

void bus_reply_error(struct nats *n, const char *reply, unsigned code, const char *word,
                     const char *why)
{
    enum { WHY_MAX = 4096 }; /* It may quote the arguments, and the message has to fit. */
    struct buf headers = {0};

    if (word)
        buf_printf(&headers, BUS_ERROR_WORD ": %s\r\n", word);
    buf_printf(&headers, BUS_ERROR_CODE ": %u\r\n" BUS_ERROR_TEXT ": ", code);
    for (size_t i = 0; why[i] && i < WHY_MAX; i++)
        buf_byte(&headers, why[i] == '\r' || why[i] == '\n' ? ' ' : (uint8_t)why[i]);
    buf_str(&headers, "\r\n");
    nats_publish(
        n, (struct nats_message){.subject = bytes_str(reply), .headers = buf_bytes(&headers)});
    buf_deinit(&headers);
}

void bus_reply_not_run(struct nats *n, const char *reply)
{
    nats_publish(n, (struct nats_message){.subject = bytes_str(reply),
                                          .headers = bytes_str(BUS_NOT_RUN ": true\r\n")});
}

void bus_reply_heartbeat(struct nats *n, const char *reply, bool queued)
{
    struct buf to = {0};

    buf_printf(&to, BUS_ALIVE "%s", reply);
    nats_publish(n, (struct nats_message){.subject = buf_bytes(&to),
                                          .payload = bytes_str(queued ? BUS_WAITS : "")});
    buf_deinit(&to);
}

unsigned bus_subscribe_function(struct nats *n, const struct known_function *f)
{
    struct buf subject = {0};
    unsigned count = 0;

    for (enum call_scope scope = f->needs_range ? CALL_MAJOR_VERSION : CALL_ANY_VERSION;
         scope <= CALL_EXACT_VERSION; scope++) {
        nats_subscribe(n, call_route_format_subject(&subject, f, scope), BUS_GROUP);
        count++;
    }
    buf_deinit(&subject);
    return count;
}
