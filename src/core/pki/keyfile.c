#include "core/pki/keyfile.h"

#include "core/pki/armor.h"
#include "core/pki/keys.h"

#include <string.h>

/* Writes the encoded secret as armored text, and then wipes and frees it. */
static void write_text(struct buf *out, const char *label, struct buf *encoded)
{
    armor_write(out, label, buf_bytes(encoded));
    keys_wipe(encoded->data, encoded->len);
    buf_deinit(encoded);
}

void keyfile_write_identity(struct buf *out, const struct identity *identity)
{
    struct buf encoded = {0};

    identity_encode(&encoded, identity);
    write_text(out, KEYFILE_IDENTITY_LABEL, &encoded);
}

void keyfile_write_cluster(struct buf *out, const struct cluster_keys *keys)
{
    struct buf encoded = {0};

    cluster_keys_encode(&encoded, keys);
    write_text(out, KEYFILE_CLUSTER_LABEL, &encoded);
}

/* Returns the decoded content, allocated in `mem`. On failure it is empty, which is not a valid encoding. */
static struct bytes read_text(const char *label, struct bytes text, struct arena *mem)
{
    struct buf encoded = {0};
    struct bytes content = {0};

    if (armor_read(&encoded, label, text) == 0) {
        content = arena_bytes(mem, buf_bytes(&encoded));
        keys_wipe(encoded.data, encoded.len);
    }
    buf_deinit(&encoded);
    return content;
}

/* Wipes the secret from the encoded content, so that the only copy is in the decoded struct, which the caller wipes. */
static void wipe_encoded_secret(struct bytes content, const struct key32 *secret)
{
    for (size_t i = 0; i + sizeof(secret->b) <= content.len; i++) {
        if (memcmp(content.data + i, secret->b, sizeof(secret->b)) == 0)
            keys_wipe((uint8_t *)(uintptr_t)content.data + i, sizeof(secret->b));
    }
}

int keyfile_read_identity(struct identity *ret, struct bytes text, struct arena *mem)
{
    struct bytes content = read_text(KEYFILE_IDENTITY_LABEL, text, mem);
    struct wire_error err;

    if (identity_decode(ret, content, mem, &err))
        return KEYFILE_BAD;
    wipe_encoded_secret(content, &ret->seed);
    return 0;
}

int keyfile_read_cluster(struct cluster_keys *ret, struct bytes text, struct arena *mem)
{
    struct bytes content = read_text(KEYFILE_CLUSTER_LABEL, text, mem);
    struct wire_error err;

    if (cluster_keys_decode(ret, content, mem, &err))
        return KEYFILE_BAD;
    wipe_encoded_secret(content, &ret->issuer_seed);
    wipe_encoded_secret(content, &ret->ring_secret);
    if (ret->rotations_n) {
        wipe_encoded_secret(content, &ret->latest_issuer_seed);
        wipe_encoded_secret(content, &ret->latest_ring_secret);
    }
    return 0;
}
