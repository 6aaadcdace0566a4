#ifndef KITH_COMPOSE_TAR_SCAN_H
#define KITH_COMPOSE_TAR_SCAN_H
/* Follows the headers of a project's tar archive, so that a large member can be refused before it arrives. It validates
 * nothing, and does not know sparse members or the sizes in pax records, so the caller must count the bytes too. */
#include "lib/base/buf.h"

#define TAR_BLOCK_BYTES 512u

struct tar_scan {        /* zero-initialize before use */
    uint64_t skip_bytes; /* the rest of the current member, at most 2^56 */
    bool is_lost;        /* at the end, or at a member whose length is unknown */
    char header[TAR_BLOCK_BYTES];
    size_t header_len;
};

void tar_scan_feed(struct tar_scan *s, struct bytes part);

#endif
