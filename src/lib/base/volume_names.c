#include "lib/base/volume_names.h"

#include "lib/base/ascii.h"

bool volume_name_is_valid(struct bytes name)
{
    for (size_t i = 0; i < name.len; i++) {
        uint8_t c = name.data[i];
        bool alphanumeric = ascii_is_digit(c) || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');

        if (!alphanumeric && (i == 0 || (c != '_' && c != '.' && c != '-')))
            return false;
    }
    return name.len > 0 && name.len <= VOLUME_NAME_LONGEST;
}

bool volume_is_directory(struct bytes name)
{
    return volume_directory_service(name).len < name.len;
}

struct bytes volume_directory_service(struct bytes name)
{
    size_t len = 0;

    while (len < name.len && name.data[len] != '/')
        len++;
    return bytes_of(name.data, len);
}

struct bytes volume_directory_slot(struct bytes name)
{
    size_t skip = volume_directory_service(name).len + 1;

    return skip <= name.len ? bytes_of(name.data + skip, name.len - skip) : (struct bytes){0};
}

bool volume_directory_is_current(struct bytes name)
{
    return bytes_equal_str(volume_directory_slot(name), VOLUME_DIRECTORY_SLOT);
}

bool volume_ref_is_valid(struct bytes name)
{
    return volume_name_is_valid(volume_directory_service(name)) &&
           (!volume_is_directory(name) || volume_name_is_valid(volume_directory_slot(name)));
}

bool blob_digest_is_valid(struct bytes digest)
{
    for (size_t i = 0; i < digest.len; i++) {
        if (!ascii_is_digit(digest.data[i]) && (digest.data[i] < 'a' || digest.data[i] > 'f'))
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
