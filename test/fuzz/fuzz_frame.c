/* Frames from a socket: decodes the envelope and the payload, and formats the trace line. */
#include "core/wire/frame.h"

#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct ulid any = {{0}};
    struct wire_error err = {0};
    struct arena mem = {0};
    struct buf out = {0};
    struct frame frame;
    struct bytes in = bytes_of(data, size);

    if (frame_unpack(&frame, in, &any, &err) == 0) {
        const struct wire_kind_info *info = frame_kind(frame.envelope.kind);

        if (info)
            wire_decode(arena_alloc(&mem, info->type->size), info->type, frame.payload, &mem, &err);
    } else {
        assert(err.field != NULL && err.why != NULL);
    }
    frame_print(&out, in);
    buf_deinit(&out);
    arena_deinit(&mem);
    return 0;
}
