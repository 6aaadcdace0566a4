#include "addons/bus/jobs/result_id.h"

#include <sodium.h>
#include <string.h>

#define FIELD_BYTES 6 /* of the time, and of the random part */
#define CHECKSUM_AT 12
/* A job reaches its queue later than its id says, if the bus was slow or a delayed job had to be retried. */
#define QUEUEING_MS_MAX (10 * 60 * 1000)

static struct ulid with_checksum(struct ulid id, struct bytes owner)
{
    crypto_generichash_state state;
    uint8_t hash[crypto_generichash_BYTES_MIN];

    crypto_generichash_init(&state, NULL, 0, sizeof(hash));
    crypto_generichash_update(&state, id.b, CHECKSUM_AT);
    crypto_generichash_update(&state, owner.data, owner.len);
    crypto_generichash_final(&state, hash, sizeof(hash));
    memcpy(id.b + CHECKSUM_AT, hash, sizeof(id.b) - CHECKSUM_AT);
    return id;
}

struct ulid result_id_make(struct bytes owner, int64_t due_ms, uint64_t random)
{
    struct ulid id = {0};

    for (unsigned i = 0; i < FIELD_BYTES; i++) {
        id.b[i] = (uint8_t)((uint64_t)due_ms >> 8 * (FIELD_BYTES - 1 - i));
        id.b[FIELD_BYTES + i] = (uint8_t)(random >> 8 * i);
    }
    return with_checksum(id, owner);
}

enum result_absence result_id_explain_absence(const struct ulid *id, struct bytes owner,
                                              struct result_horizon horizon)
{
    struct ulid expected = with_checksum(*id, owner);
    bool may_be_queued =
        horizon.oldest_job_ms && horizon.oldest_job_ms <= ulid_ms(id) + QUEUEING_MS_MAX;

    if (!ulid_equal(id, &expected))
        return RESULT_UNKNOWN;
    return ulid_ms(id) >= horizon.kept_since_ms || may_be_queued ? RESULT_PENDING : RESULT_EXPIRED;
}
