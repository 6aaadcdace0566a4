#include "core/control/audit/audit_refusals.h"

#include "core/state/hash.h"

void audit_refusals_omit(struct audit_refusals *r, kith_time now_us, uint64_t count)
{
    if (!r->omitted_count)
        r->report_us = now_us + AUDIT_REFUSALS_INTERVAL;
    r->omitted_count += count;
}

bool audit_refusals_admit(struct audit_refusals *r, kith_time now_us, bool known)
{
    static const struct token_rate rate = {AUDIT_REFUSALS_PER_SECOND, AUDIT_REFUSALS_BURST};
    bool admitted = token_bucket_take(&r->bucket, rate, now_us, 1, known ? 0 : 500);

    audit_refusals_omit(r, now_us, !admitted);
    return admitted;
}

static bool admit_unknown(struct audit_refusals *r, kith_time now_us)
{
    if (now_us < r->next_unknown_us || r->omitted_unknown) {
        r->omitted_unknown = true;
        return false;
    }
    r->next_unknown_us = now_us + AUDIT_REFUSALS_INTERVAL;
    return true;
}

static bool admit_invalid(struct audit_refusals *r, kith_time now_us, uint64_t hash)
{
    uint32_t free_at = AUDIT_REFUSALS_TOKENS;

    for (uint32_t i = 0; i < AUDIT_REFUSALS_TOKENS; i++) {
        if (now_us >= r->invalid_tokens[i].until_us)
            free_at = i;
        else if (r->invalid_tokens[i].hash == hash)
            return false;
    }
    if (free_at == AUDIT_REFUSALS_TOKENS)
        return false;
    r->invalid_tokens[free_at].hash = hash;
    r->invalid_tokens[free_at].until_us = now_us + AUDIT_REFUSALS_INTERVAL;
    return true;
}

bool audit_refusals_admit_token(struct audit_refusals *r, kith_time now_us, struct bytes accessor)
{
    bool admitted =
        accessor.len ? admit_invalid(r, now_us, hash64(accessor)) : admit_unknown(r, now_us);

    audit_refusals_omit(r, now_us, !admitted);
    return admitted;
}

kith_time audit_refusals_deadline(const struct audit_refusals *r)
{
    return r->omitted_count ? r->report_us : KITH_NEVER;
}

uint64_t audit_refusals_take_omitted(struct audit_refusals *r, kith_time now_us)
{
    uint64_t count = r->omitted_count;

    if (r->omitted_unknown)
        r->next_unknown_us = now_us + AUDIT_REFUSALS_INTERVAL;
    r->omitted_count = 0;
    r->omitted_unknown = false;
    return count;
}
