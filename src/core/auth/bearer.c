#include "core/auth/bearer.h"

#include "lib/base/base64.h"

#include <sodium.h>
#include <string.h>

/* Contains only byte arrays, so it has no padding. */
struct token_content {
    struct bearer_origin origin;
    struct bearer_secret secret;
};

const char *bearer_problem_text(enum bearer_problem problem)
{
    switch (problem) {
    case BEARER_GOOD:
        break;
    case BEARER_UNKNOWN:
        return "this host does not know the token: it never existed, expired long ago, or was "
               "created on a host that has been unreachable since";
    case BEARER_DAMAGED:
        return "the token is damaged: was all of it copied?";
    case BEARER_FOREIGN:
        return "the token belongs to another cluster";
    case BEARER_EXPIRED:
        return "the token has expired: log in again, or ask for a new one";
    case BEARER_REVOKED:
        return "the token was revoked";
    }
    return "the token is valid";
}

void bearer_print(struct buf *out, const struct bearer_origin *origin,
                  const struct bearer_secret *secret)
{
    struct token_content content = {*origin, *secret};

    buf_str(out, BEARER_PREFIX);
    base64_print(out, bytes_of(&content, sizeof(content)), BASE64_URL);
    keys_wipe(&content, sizeof(content));
}

bool bearer_read(struct bearer_origin *ret_origin, struct bearer_secret *ret, struct bytes text)
{
    struct bytes prefix = bytes_str(BEARER_PREFIX);
    struct token_content content;

    if (!bytes_starts(text, prefix) ||
        !base64_read_exact(&content, sizeof(content),
                           bytes_of(text.data + prefix.len, text.len - prefix.len), BASE64_URL))
        return false;
    *ret_origin = content.origin;
    *ret = content.secret;
    keys_wipe(&content, sizeof(content));
    return true;
}

static struct key32 hash_of(struct bytes secret)
{
    struct key32 hash;

    crypto_generichash(hash.b, sizeof(hash.b), secret.data, secret.len, /* key= */ NULL, 0);
    return hash;
}

struct key32 bearer_hash(const struct bearer_secret *secret)
{
    return hash_of(bytes_of(secret->b, sizeof(secret->b)));
}

enum bearer_problem bearer_hash_text(struct key32 *ret, struct bytes text,
                                     const struct ulid *cluster)
{
    struct bearer_origin origin;
    struct bearer_secret secret;

    if (!bytes_starts(text, bytes_str(BEARER_PREFIX))) {
        *ret = hash_of(text);
        return BEARER_GOOD;
    }
    if (!bearer_read(&origin, &secret, text))
        return BEARER_DAMAGED;
    *ret = bearer_hash(&secret);
    keys_wipe(&secret, sizeof(secret));
    return ulid_equal(&origin.cluster, cluster) ? BEARER_GOOD : BEARER_FOREIGN;
}

struct bearer_secret bearer_derive_secret(const struct key32 *key, const struct ulid *instance,
                                          int64_t started_ms)
{
    uint8_t start[sizeof(instance->b) + sizeof(started_ms)];
    struct bearer_secret secret;
    struct key32 mac;

    memcpy(start, instance->b, sizeof(instance->b));
    for (size_t i = 0; i < sizeof(started_ms); i++)
        start[sizeof(instance->b) + i] = (uint8_t)((uint64_t)started_ms >> 8 * i);
    keys_mac(&mac, bytes_of(key->b, sizeof(key->b)), "kith instance token",
             bytes_of(start, sizeof(start)));
    memcpy(secret.b, mac.b, sizeof(secret.b));
    keys_wipe(&mac, sizeof(mac));
    return secret;
}

struct bearer_uuid bearer_uuid(struct bytes input)
{
    static const char digits[] = "0123456789abcdef";
    struct key32 hash = hash_of(input);
    struct bearer_uuid uuid = {0};
    size_t at = 0;

    for (size_t i = 0; i < 16; i++) {
        if (i == 4 || i == 6 || i == 8 || i == 10)
            uuid.s[at++] = '-';
        uuid.s[at++] = digits[hash.b[i] >> 4];
        uuid.s[at++] = digits[hash.b[i] & 15];
    }
    return uuid;
}
