#include "control/federation/agreement.h"

void agreement_note(struct agreement *a, uint64_t digest, kith_time now_us)
{
    if (digest == a->digest)
        return;
    a->recent[a->next].digest = a->digest;
    a->recent[a->next].gone_us = now_us;
    a->next = (a->next + 1) % AGREEMENT_RECENT;
    a->digest = digest;
}

bool agreement_has(const struct agreement *a, uint64_t digest, kith_time now_us)
{
    if (digest == a->digest)
        return true;
    for (unsigned i = 0; i < AGREEMENT_RECENT; i++) {
        if (a->recent[i].gone_us && a->recent[i].digest == digest &&
            now_us < a->recent[i].gone_us + AGREEMENT_LAG)
            return true;
    }
    return false;
}

bool agreement_changes(struct agreement *a, bool agree, bool told, kith_time since_us,
                       kith_time now_us, kith_time *ret_at_us)
{
    *ret_at_us = KITH_NEVER;
    if (agree)
        a->broken_us = 0;
    else if (!a->broken_us)
        a->broken_us = since_us;
    if (agree == told)
        return false;
    if (agree || now_us >= a->broken_us + AGREEMENT_LAG)
        return true;
    *ret_at_us = a->broken_us + AGREEMENT_LAG;
    return false;
}
