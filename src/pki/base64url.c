#include "pki/base64url.h"

#include <sodium.h>

#define VARIANT sodium_base64_VARIANT_URLSAFE_NO_PADDING

void base64url_print(struct buf *out, struct bytes bytes)
{
    size_t room = sodium_base64_ENCODED_LEN(bytes.len, VARIANT); /* with a NUL */

    buf_reserve(out, room);
    sodium_bin2base64((char *)out->data + out->len, room, bytes.data, bytes.len, VARIANT);
    out->len += room - 1;
}

bool base64url_read(struct buf *out, struct bytes text)
{
    size_t len;

    if (!text.len)
        return true;
    buf_reserve(out, text.len);
    if (sodium_base642bin(out->data + out->len, text.len, (const char *)text.data, text.len,
                          /* ignore= */ NULL, &len, /* end= */ NULL, VARIANT) != 0)
        return false;
    out->len += len;
    return true;
}
