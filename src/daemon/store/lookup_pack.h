#ifndef KITH_STORE_LOOKUP_PACK_H
#define KITH_STORE_LOOKUP_PACK_H
/*
 * Packs a service or a member into the words of a row (lookup_format.h). Equal inputs give equal words, except for
 * STAMP and CHECK, which lookup_pack_stamp() fills in. Strings that are too long are truncated, and endpoints beyond
 * LOOKUP_ENDPOINTS_MAX are omitted; the wire format has lower limits for all of them.
 */
#include "core/wire/effect.h"
#include "daemon/store/lookup_map.h"

#define LOOKUP_ENDPOINTS_MAX 262144u /* so that the longest row stays under LOOKUP_ROW_MAX */

struct lookup_pack { /* a zeroed one is valid; its memory is used again */
    uint64_t *words;
    size_t count, cap;
};

void lookup_pack_deinit(struct lookup_pack *p);

/* The row that applications read: its healthy endpoints. */
void lookup_pack_service(struct lookup_pack *p, const struct lookup_service *service);
/* That row says all there is of the service, so that it needs no other. */
bool lookup_pack_is_all(const struct lookup_service *service);
/* The row of kind WHOLE. A service that is gone: of no endpoints, and flagged so. */
void lookup_pack_whole(struct lookup_pack *p, const struct lookup_service *service);

/* The row of kind MEMBER; of one that is not known (any more) it is flagged GONE. */
void lookup_pack_member(struct lookup_pack *p, const struct lookup_member *member);
/* The row of kind NAMED: GONE when there are none. */
void lookup_pack_named(struct lookup_pack *p, struct bytes name, const struct ulid *ids,
                       uint32_t ids_n);

/* The row of a feature flag, which is told as a service of the namespace FLAG_SPACE. */
void lookup_pack_flag(struct lookup_pack *p, const struct lookup_service *flag);

/* What it is found by; the texts stay in the pack. */
struct lookup_name lookup_pack_name(const struct lookup_pack *p);
void lookup_pack_stamp(struct lookup_pack *p, uint64_t stamp);

/* They tell the same, whenever each was written. */
bool lookup_pack_equal(const struct lookup_pack *p, const uint64_t *row);

#endif
