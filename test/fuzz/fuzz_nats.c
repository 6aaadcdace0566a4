/* The frames that a NATS server sends to `kith-bus`, and every field that is parsed from them. */
#include "addons/bus/wire/nats_frame.h"

#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void is_within(struct bytes part, struct bytes whole)
{
    assert(!part.len ||
           (part.data >= whole.data && part.data + part.len <= whole.data + whole.len));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes rest = bytes_of(data, size);
    struct nats_delivery delivery;
    struct nats_frame f;
    size_t used;

    while (nats_frame_read(&f, &used, rest) == 0) {
        struct bytes frame = bytes_of(rest.data, used);

        assert(used && used <= rest.len);
        is_within(f.payload, frame);
        is_within(f.headers, frame);
        is_within(f.reply, frame);
        is_within(nats_frame_header(nats_frame_lines(f.headers), "Dead-Subject"), f.headers);
        assert(nats_frame_status(&f) < 1000);
        (void)nats_delivery_read(&delivery, f.reply);
        rest = bytes_of(rest.data + used, rest.len - used);
    }
    return 0;
}
