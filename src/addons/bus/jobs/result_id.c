#include "addons/bus/jobs/result_id.h"

#include <sodium.h>
#include <string.h>

#define FIELD_BYTES 6 /* of the time, and of the random part */
#define ORIGIN_AT   12
#define CHECKSUM_AT 14
#define DELAYED_BIT 0x8000u
/* A job reaches its queue later than its id says, if the bus was slow or a delayed job had to be retried. */
#define QUEUEING_MS_MAX (10 * 60 * 1000)

static struct ulid with_checksum(struct ulid id, struct bytes owner, size_t at)
{
    crypto_generichash_state state;
    uint8_t hash[crypto_generichash_BYTES_MIN];

    crypto_generichash_init(&state, NULL, 0, sizeof(hash));
    crypto_generichash_update(&state, id.b, at);
    crypto_generichash_update(&state, owner.data, owner.len);
    crypto_generichash_final(&state, hash, sizeof(hash));
    memcpy(id.b + at, hash, sizeof(id.b) - at);
    return id;
}

static bool has_checksum(const struct ulid *id, struct bytes owner, size_t at)
{
    struct ulid expected = with_checksum(*id, owner, at);

    return ulid_equal(id, &expected);
}

uint16_t result_id_hash_queue(const char *name)
{
    uint8_t hash[crypto_generichash_BYTES_MIN];

    crypto_generichash(hash, sizeof(hash), (const uint8_t *)name, strlen(name), NULL, 0);
    return (uint16_t)(1 + (unsigned)(hash[0] << 8 | hash[1]) % (DELAYED_BIT - 1));
}

struct ulid result_id_make(struct bytes owner, int64_t due_ms, uint64_t random,
                           struct job_origin origin)
{
    unsigned bits = origin.queue | (origin.is_delayed ? DELAYED_BIT : 0);
    struct ulid id = {0};

    for (unsigned i = 0; i < FIELD_BYTES; i++) {
        id.b[i] = (uint8_t)((uint64_t)due_ms >> 8 * (FIELD_BYTES - 1 - i));
        id.b[FIELD_BYTES + i] = (uint8_t)(random >> 8 * i);
    }
    id.b[ORIGIN_AT] = (uint8_t)(bits >> 8);
    id.b[ORIGIN_AT + 1] = (uint8_t)bits;
    return with_checksum(id, owner, origin.queue ? CHECKSUM_AT : ORIGIN_AT);
}

struct job_origin result_id_origin(const struct ulid *id, struct bytes owner)
{
    unsigned bits = (unsigned)(id->b[ORIGIN_AT] << 8 | id->b[ORIGIN_AT + 1]);

    if (has_checksum(id, owner, ORIGIN_AT) || !has_checksum(id, owner, CHECKSUM_AT))
        return (struct job_origin){0};
    return (struct job_origin){.queue = (uint16_t)(bits & ~DELAYED_BIT),
                               .is_delayed = (bits & DELAYED_BIT) != 0};
}

enum result_absence result_id_explain_absence(const struct ulid *id, struct bytes owner,
                                              struct result_horizon horizon)
{
    bool may_be_queued =
        horizon.oldest_job_ms && horizon.oldest_job_ms <= ulid_ms(id) + QUEUEING_MS_MAX;

    if (!has_checksum(id, owner, CHECKSUM_AT) && !has_checksum(id, owner, ORIGIN_AT))
        return RESULT_UNKNOWN;
    return ulid_ms(id) >= horizon.kept_since_ms || may_be_queued ? RESULT_PENDING : RESULT_EXPIRED;
}
