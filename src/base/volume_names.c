#include "base/volume_names.h"

static bool is_digit(uint8_t c)
{
    return c >= '0' && c <= '9';
}

bool volume_name_ok(struct bytes name)
{
    for (size_t i = 0; i < name.len; i++) {
        uint8_t c = name.data[i];
        bool alphanumeric = is_digit(c) || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');

        if (!alphanumeric && (i == 0 || (c != '_' && c != '.' && c != '-')))
            return false;
    }
    return name.len > 0 && name.len <= VOLUME_NAME_LONGEST;
}

bool blob_digest_ok(struct bytes digest)
{
    for (size_t i = 0; i < digest.len; i++) {
        if (!is_digit(digest.data[i]) && (digest.data[i] < 'a' || digest.data[i] > 'f'))
            return false;
    }
    return digest.len == BLOB_DIGEST_LEN;
}

struct ulid blob_lineage(struct bytes digest)
{
    struct ulid ret;

    for (size_t i = 0; i < sizeof(ret.b); i++)
        ret.b[i] = digest.data[i];
    return ret;
}
