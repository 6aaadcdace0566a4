#include "wire/image_reference.h"

#include "base/volume_names.h"

#define ALGORITHM "sha256:"

struct bytes image_reference_digest(struct bytes reference)
{
    size_t len = sizeof(ALGORITHM) - 1 + BLOB_DIGEST_LEN;

    if (reference.len <= len || reference.data[reference.len - len - 1] != '@')
        return (struct bytes){0};
    struct bytes digest = bytes_of(reference.data + reference.len - len, len);
    struct bytes sum = bytes_of(reference.data + reference.len - BLOB_DIGEST_LEN, BLOB_DIGEST_LEN);

    return bytes_starts(digest, bytes_str(ALGORITHM)) && blob_digest_ok(sum) ? digest
                                                                             : (struct bytes){0};
}

struct bytes image_reference_name(struct bytes reference)
{
    size_t len = image_reference_digest(reference).len;

    return len ? bytes_of(reference.data, reference.len - len - 1) : reference;
}

struct bytes image_reference_of(const struct container_spec *spec, struct arena *mem)
{
    struct bytes name = image_reference_name(spec->image);

    if (!spec->digest.len)
        return arena_bytes(mem, spec->image);
    return bytes_str(
        arena_printf(mem, BYTES_FMT "@" BYTES_FMT, BYTES_ARG(name), BYTES_ARG(spec->digest)));
}

bool image_reference_is_layout(struct bytes reference)
{
    return bytes_starts(reference, bytes_str(IMAGE_REFERENCE_LAYOUT));
}
