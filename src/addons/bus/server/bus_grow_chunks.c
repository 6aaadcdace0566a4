/* Transfers a stream's snapshot between a server and a file. Each chunk is acknowledged, and the last is empty. */
#include "addons/bus/server/bus_grow.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#define STATUS_ERROR_MIN 300

/* A server also ends the transfer with an empty chunk when it gives up. Only that chunk's status tells. */
static int finish_file(FILE *file, const struct nats_frame *last)
{
    if (nats_frame_status(last) >= STATUS_ERROR_MIN || ftello(file) == 0)
        return kith_failed("the server has aborted the snapshot with status %u",
                           (unsigned)nats_frame_status(last));
    return fflush(file) == 0 && fsync(fileno(file)) == 0
               ? KITH_DONE
               : kith_failed("cannot write the snapshot: %s", strerror(errno));
}

int grow_receive_chunks(struct bus_link *b, FILE *file)
{
    struct nats_frame f;

    for (;;) {
        int r = nats_next(b->nats, &f, clock_now_us() + GROW_WAIT_US);

        if (r)
            return bus_report_error(b, r);
        if (!f.payload.len)
            return finish_file(file, &f);
        if (fwrite(f.payload.data, 1, f.payload.len, file) != f.payload.len)
            return kith_failed("cannot write the snapshot: %s", strerror(errno));
        r = nats_reply_empty(b->nats, &f, clock_now_us() + GROW_WAIT_US);
        if (r)
            return bus_report_error(b, r);
    }
}

/* Another server may restore the stream, and its subscription can arrive later than its response. "No responders"
 * looks like an acknowledgement but for its status, and means that nobody has got the chunk. */
static int send_chunk(struct bus_link *b, struct nats_message chunk)
{
    struct nats_frame f;

    for (;;) {
        int r = nats_request(b->nats, chunk, &f, clock_now_us() + GROW_WAIT_US);

        if (r)
            return bus_report_error(b, r);
        if (nats_frame_status(&f) < STATUS_ERROR_MIN)
            break;
        if (nats_frame_status(&f) != BUS_UNAVAILABLE || clock_now_us() >= b->deadline_us)
            return kith_failed("no server accepts the snapshot: status %u",
                               (unsigned)nats_frame_status(&f));
        connection_pause();
    }
    if (bytes_starts(f.payload, bytes_str("-ERR")) ||
        (f.payload.len && memmem(f.payload.data, f.payload.len, "\"error\"", 7)))
        return kith_failed("it is refused: " BYTES_FMT, BYTES_ARG(f.payload));
    return KITH_DONE;
}

int grow_send_chunks(struct bus_link *b, const char *subject, FILE *file)
{
    static uint8_t chunk[GROW_CHUNK];

    for (;;) {
        size_t len = fread(chunk, 1, sizeof(chunk), file);
        int status = ferror(file)
                         ? kith_failed("cannot read the snapshot: %s", strerror(errno))
                         : send_chunk(b, (struct nats_message){.subject = bytes_str(subject),
                                                               .payload = bytes_of(chunk, len)});

        if (status != KITH_DONE || !len)
            return status;
    }
}
