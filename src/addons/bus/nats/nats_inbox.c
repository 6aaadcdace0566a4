#include "addons/bus/nats/nats_inbox.h"

#include "addons/bus/wire/nats_frame.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#define FUNCTION_MAX 128u
#define SEAL_SIZE    (2 * crypto_shorthash_BYTES + 1)

void nats_inbox_init(struct nats_inbox *in, struct bytes user)
{
    snprintf(in->name, sizeof(in->name), "_INBOX." BYTES_FMT ".%08x%08x",
             (int)(user.len < 64 ? user.len : 64), (const char *)user.data, randombytes_random(),
             randombytes_random());
    snprintf(in->delivery, sizeof(in->delivery), "%s.chunks", in->name);
    crypto_shorthash_keygen(in->key);
}

static void compute_seal(char ret[SEAL_SIZE], const struct nats_inbox *in, uint64_t token,
                         struct bytes function)
{
    uint8_t text[sizeof(token) + FUNCTION_MAX], hash[crypto_shorthash_BYTES];

    memcpy(text, &token, sizeof(token));
    if (function.len)
        memcpy(text + sizeof(token), function.data, function.len);
    crypto_shorthash(hash, text, sizeof(token) + function.len, in->key);
    sodium_bin2hex(ret, SEAL_SIZE, hash, sizeof(hash));
}

struct bytes nats_inbox_reply(struct nats_inbox *in, uint64_t token, struct bytes function)
{
    char sealed[SEAL_SIZE];

    if (!function.len || function.len > FUNCTION_MAX) /* No service's function name is longer. */
        function = bytes_str("");
    compute_seal(sealed, in, token, function);
    snprintf(in->reply, sizeof(in->reply), "%s.%llu.%s%s" BYTES_FMT, in->name,
             (unsigned long long)token, sealed, function.len ? "." : "", BYTES_ARG(function));
    return bytes_str(in->reply);
}

bool nats_inbox_parse_token(const struct nats_inbox *in, struct bytes subject, uint64_t *ret)
{
    size_t from = strlen(in->name) + 1;
    char sealed[SEAL_SIZE];

    if (subject.len <= from || !bytes_starts(subject, bytes_str(in->name)))
        return false;
    const uint8_t *number = subject.data + from, *end = subject.data + subject.len;
    const uint8_t *dot = memchr(number, '.', (size_t)(end - number));

    if (!dot || !nats_number_read(ret, bytes_of(number, (size_t)(dot - number))))
        return false;
    size_t rest = (size_t)(end - dot - 1);

    if (rest < SEAL_SIZE - 1 || rest == SEAL_SIZE || rest > SEAL_SIZE + FUNCTION_MAX)
        return false;
    compute_seal(sealed, in, *ret,
                 rest > SEAL_SIZE ? bytes_of(dot + 1 + SEAL_SIZE, rest - SEAL_SIZE)
                                  : (struct bytes){0});
    return sodium_memcmp(sealed, dot + 1, SEAL_SIZE - 1) == 0;
}
