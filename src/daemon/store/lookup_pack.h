#ifndef KITH_STORE_LOOKUP_PACK_H
#define KITH_STORE_LOOKUP_PACK_H
/*
 * Packs a service or a member into the words of a row (lookup_format.h). Equal inputs give equal words, except for
 * STAMP and CHECKSUM, which lookup_pack_stamp() fills in. Strings that are too long are truncated, and endpoints beyond
 * LOOKUP_ENDPOINTS_MAX are omitted; the wire format has lower limits for all of them.
 */
#include "core/wire/effect.h"
#include "daemon/store/lookup_map.h"

#define LOOKUP_ENDPOINTS_MAX 262144u /* so that the longest row stays under LOOKUP_ROW_MAX */

struct lookup_pack { /* a reusable buffer for one row; valid when zeroed */
    uint64_t *words;
    size_t count, cap;
};

void lookup_pack_deinit(struct lookup_pack *p);

/* Packs the basic row, which applications read: the service's healthy endpoints. */
void lookup_pack_service(struct lookup_pack *p, const struct lookup_service *service);
/* True if the basic row describes the service completely, so that no DETAIL row is needed. */
bool lookup_pack_is_basic(const struct lookup_service *service);
/* Packs the DETAIL row. For a deleted service it has no endpoints and the flag GONE. */
void lookup_pack_detail(struct lookup_pack *p, const struct lookup_service *service);

/* Packs the MEMBER row. It has the flag GONE if the member's state is unknown. */
void lookup_pack_member(struct lookup_pack *p, const struct lookup_member *member);
/* Packs the NAMED row. It has the flag GONE if `ids_n` is 0. */
void lookup_pack_named(struct lookup_pack *p, struct bytes name, const struct ulid *ids,
                       uint32_t ids_n);

/* Packs the row of a feature flag, which is passed as a service in the namespace FLAG_SPACE. */
void lookup_pack_flag(struct lookup_pack *p, const struct lookup_service *flag);

/* Returns the packed row's key. The strings point into the pack. */
struct lookup_name lookup_pack_name(const struct lookup_pack *p);
void lookup_pack_stamp(struct lookup_pack *p, uint64_t stamp);

/* True if both rows have the same content, ignoring STAMP and CHECKSUM. */
bool lookup_pack_equal(const struct lookup_pack *p, const uint64_t *row);

#endif
