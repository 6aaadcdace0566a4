#ifndef KITH_STORE_LOOKUP_FORMAT_H
#define KITH_STORE_LOOKUP_FORMAT_H
/*
 * The binary format of the lookup file, in which a daemon publishes every service to the applications of its host.
 * docs/reference/lookup-file.md describes it for readers in other languages.
 *
 * The file is an array of 64-bit words in the host's byte order. One daemon writes it, and any process with permission
 * may map it read-only. Every word is written and read as one (relaxed) atomic. Three rules ensure that the words that
 * a reader sees belong together:
 *
 * - A row is never changed in place. The new row is written elsewhere, and then the service's slot is pointed to it. A
 *   writer that dies at any word leaves the previous row in effect.
 * - The space of a previous row may be reused immediately: the writer does not wait for readers. So after copying what
 *   it needs, a reader checks the slot and the row's STAMP again, and starts over if either has changed. No two rows
 *   ever share a STAMP, and it is 0 while the space is being written.
 * - A file is complete before it gets its name. Data that outgrows it goes into a new file, which takes over the name.
 *   RETIRED is then set in the old file.
 *
 * So readers need no lock and write nothing, and a stopped reader blocks nothing.
 *
 *     words 0 .. 511              header
 *     SLOTS_AT, SLOTS words       hash index: linear probing from hash & (SLOTS - 1)
 *     after these, SLOTS words    for each slot the STAMP of its row: a watcher sleeps on the lower half
 *     HEAP_AT ..                  rows, each at a multiple of 8 words
 */
#include <endian.h>
#include <stdint.h>

#define LOOKUP_FILE_NAME "services" /* in the lookup directory */

/* "KITHLOOK". Also identifies the byte order. */
#define LOOKUP_MAGIC   UINT64_C(0x4b4f4f4c4854494b)
#define LOOKUP_VERSION UINT64_C(4) /* incremented when the layout below changes */

enum lookup_header {
    /* Written once, before the file is published. */
    LOOKUP_AT_MAGIC = 0,
    LOOKUP_AT_VERSION = 1,
    LOOKUP_AT_FILE_WORDS = 2, /* length of the file; never changes */
    LOOKUP_AT_SLOTS_AT = 3,
    LOOKUP_AT_SLOTS = 4, /* a power of two */
    LOOKUP_AT_HEAP_AT = 5,
    LOOKUP_AT_GENERATION = 6, /* the previous file's generation plus one */
    LOOKUP_AT_BOOT = 7,       /* words 7 and 8: the kernel's boot id */
    LOOKUP_AT_CHECKSUM = 9,   /* lookup_checksum() of words 0 to 8 */
    LOOKUP_FIXED_WORDS = 10,
    /* Updated while the file is in use. Each group has its own cache line. */
    LOOKUP_AT_BEAT_BOOT_US = 16, /* the daemon's last heartbeat, by CLOCK_BOOTTIME */
    LOOKUP_AT_BEAT_WALL_US = 17, /* the same by CLOCK_REALTIME */
    LOOKUP_AT_BEAT_MONO_US = 18, /* the same by CLOCK_MONOTONIC */
    LOOKUP_AT_RETIRED = 24,      /* 1: a newer file replaces this one */
    LOOKUP_AT_INDEX = 32,        /* the highest STAMP assigned */
    LOOKUP_AT_SERVICES = 33,     /* number of service rows that are not GONE */
    /* LOOKUP_NAMES counters of added names, indexed by hash. Watchers of a service that has no row yet wait on
     * these. */
    LOOKUP_AT_NAMES = 64,
    LOOKUP_NAMES = 64,
    LOOKUP_HEADER_WORDS = 512
};

/*
 * A slot is one word, so that many fit into the CPU cache. It is 0 if it was never used. From the lowest bit:
 *
 *     32 bits   the row's offset in the file, in units of LOOKUP_ROW_ALIGN words
 *     8 bits    the row's length in those units, for prefetching; 255 means 255 or more
 *     24 bits   the tag: the upper bits of the name's hash, which never change once set
 */
#define LOOKUP_SLOT_TAG       (UINT64_C(0xffffff) << 40)
#define LOOKUP_SLOT_UNITS_MAX 255

/* Word offsets in a row. Strings start at a word boundary and are zero-padded to the next; their lengths are stored
 * separately. Bit fields are listed from the lowest bit, with their widths in parentheses. */
enum lookup_row {
    LOOKUP_ROW_STAMP = 0,
    LOOKUP_ROW_SIZE = 1,     /* row length in words (32), number of endpoints (32) */
    LOOKUP_ROW_NAMES = 2,    /* namespace length (8), name length (8), flags (16) */
    LOOKUP_ROW_CHECKSUM = 3, /* lookup_checksum() of all other words */
    LOOKUP_ROW_HEAD = 4,     /* followed by the namespace, the name, endpoints and strings */
    LOOKUP_ROW_ALIGN = 8     /* words */
};

#define LOOKUP_ROW_GONE       (UINT64_C(1) << 16) /* flag in NAMES: the row is a tombstone */
#define LOOKUP_ROW_OTHER      (UINT64_C(1) << 17) /* not a service's basic row: see below */
#define LOOKUP_ROW_NO_SERVICE (LOOKUP_ROW_GONE | LOOKUP_ROW_OTHER) /* mask: not a live service */

/* Word offsets in an endpoint. Endpoints are sorted nearest first. An instance is listed once for each of its ports. */
enum lookup_endpoint_words {
    LOOKUP_ENDPOINT_INSTANCE = 0, /* words 0 and 1: the instance's ULID */
    LOOKUP_ENDPOINT_NODE = 2,     /* words 2 and 3: the node's ULID */
    LOOKUP_ENDPOINT_WEIGHT = 4,   /* weight (32), distance in us (32; all ones: unknown) */
    /* Port (16), lengths of the address (8), port name (8) and node name (8), number of tags (8). */
    LOOKUP_ENDPOINT_PORT = 5,
    LOOKUP_ENDPOINT_TEXTS = 6, /* word offsets in the row: address (32), port name (32) */
    /* Word offsets in the row: node name (32), tags (32). Each tag is a length word followed by the string. */
    LOOKUP_ENDPOINT_MORE = 7,
    LOOKUP_ENDPOINT_WORDS = 8
};

/*
 * A service's basic row lists only its healthy endpoints. Further kinds of row serve HTTP, DNS and feature flags. They
 * have the flag OTHER, and their namespace starts with a byte that no real namespace starts with, so service lookups
 * never find them. They have no watchers.
 *
 * - DETAIL, keyed by a service's namespace and name: the service's full state, if the basic row cannot express it. It
 *   holds the healthy endpoints, the failing endpoints, enum lookup_detail_words, and then enum lookup_more_words for
 *   each endpoint.
 * - MEMBER, keyed by the 16 bytes of a ULID: a host of the cluster, as enum lookup_member_words.
 * - NAMED, keyed by a member name: the ULIDs of the members with that name, two words each.
 * - FLAG_SPACE, keyed by a feature flag's name: the encoding in core/flags/flag_words.h.
 *
 * A span is one word: a word offset in the row (32), and a count of bytes or items (32). An item is a string or a pair.
 * A string is a length word followed by the bytes. A pair is a word with the lengths of key (32) and value (32),
 * followed by both.
 */
#define LOOKUP_DETAIL "\1" /* followed by the namespace */
#define LOOKUP_MEMBER "\2"
#define LOOKUP_NAMED  "\3"

enum lookup_detail_words {
    LOOKUP_DETAIL_HEALTHY = 0, /* number of healthy endpoints */
    LOOKUP_DETAIL_TAGS = 1,    /* span of strings; for endpoints without their own tags */
    LOOKUP_DETAIL_META = 2,    /* span of pairs; for endpoints without their own meta */
    LOOKUP_DETAIL_WORDS = 3
};

/* An endpoint's additional words in a DETAIL row. */
enum lookup_more_words {
    /* The enum endpoint_health (8), OWN (1), CHECKS (1), HOST (1). From bit 16, with HOST: the
                          * health without the host's checks (8). From bit 32: the TTL in ms (32). */
    LOOKUP_MORE_HEALTH = 0,
    LOOKUP_MORE_NAME = 1,   /* span of bytes: the registration's name */
    LOOKUP_MORE_OUTPUT = 2, /* span of bytes: the health check output */
    LOOKUP_MORE_META = 3,   /* span of pairs */
    LOOKUP_MORE_WORDS = 4
};

#define LOOKUP_MORE_OWN    (UINT64_C(1) << 8)  /* the endpoint has its own tags and meta */
#define LOOKUP_MORE_CHECKS (UINT64_C(1) << 9)  /* a span of checks follows NAME's string */
#define LOOKUP_MORE_HOST   (UINT64_C(1) << 10) /* the host's checks determine the health */

/* A health check starts with a word that holds its health (8), its enum check_plan_kind (8) and, from bit 32, its TTL
 * in ms (32). Its ID, name, notes and output follow, each as a length word and a string. */
#define LOOKUP_CHECK_TEXTS 4
#define LOOKUP_CHECK_KIND  8 /* bit offset of the check_plan_kind */

enum lookup_member_words {
    LOOKUP_MEMBER_STATE = 0, /* enum member_state (32), RESTARTING (1) */
    LOOKUP_MEMBER_INCARNATION = 1,
    LOOKUP_MEMBER_NAME = 2, /* span of bytes */
    LOOKUP_MEMBER_HOST = 3, /* span of bytes: the address of the member's services */
    LOOKUP_MEMBER_TAGS = 4, /* span of pairs */
    LOOKUP_MEMBER_WORDS = 5
};

#define LOOKUP_MEMBER_RESTARTING (UINT64_C(1) << 32) /* dead, and expected back */

#define LOOKUP_NAME_MAX 64  /* bytes of a name of a namespace, service, port or node */
#define LOOKUP_ADDR_MAX 128 /* bytes of an address, and of a tag */
#define LOOKUP_TAGS_MAX 64
/* Words per row (128 MiB); bounds reads of a damaged file. */
#define LOOKUP_ROW_MAX   ((uint32_t)1 << 24)
#define LOOKUP_SLOTS_MAX ((uint64_t)1 << 26)

static inline uint64_t lookup_get(const uint64_t *at)
{
    return __atomic_load_n(at, __ATOMIC_RELAXED);
}

static inline uint64_t lookup_get_acquire(const uint64_t *at)
{
    return __atomic_load_n(at, __ATOMIC_ACQUIRE);
}

static inline uint64_t lookup_words_of(uint64_t bytes)
{
    return (bytes + 7) / 8;
}

static inline uint64_t lookup_mix(uint64_t h)
{
    h ^= h >> 33;
    h *= UINT64_C(0xff51afd7ed558ccd);
    h ^= h >> 33;
    h *= UINT64_C(0xc4ceb9fe1a85ec53);
    return h ^ h >> 33;
}

static inline uint64_t lookup_span(uint64_t at, uint64_t count)
{
    return at | count << 32;
}

/* Builds the slot for a row of `words` words at word offset `at`. Only the tag bits of `hash` are used. */
static inline uint64_t lookup_slot(uint64_t hash, uint64_t at, uint64_t words)
{
    uint64_t units = (words + LOOKUP_ROW_ALIGN - 1) / LOOKUP_ROW_ALIGN;

    if (units > LOOKUP_SLOT_UNITS_MAX)
        units = LOOKUP_SLOT_UNITS_MAX;
    return (hash & LOOKUP_SLOT_TAG) | units << 32 | at / LOOKUP_ROW_ALIGN;
}

/* Returns the word offset of the slot's row. */
static inline uint64_t lookup_slot_row(uint64_t slot)
{
    return (slot & UINT32_MAX) * LOOKUP_ROW_ALIGN;
}

static inline uint64_t lookup_slot_units(uint64_t slot)
{
    return slot >> 32 & LOOKUP_SLOT_UNITS_MAX;
}

/* Adds one word to a running checksum, which starts at 0. */
static inline uint64_t lookup_checksum(uint64_t checksum, uint64_t word)
{
    return (checksum ^ word) * UINT64_C(0x9e3779b97f4a7c15) + (checksum >> 29);
}

/* Returns the last `len` < 8 bytes of a string as a zero-padded word. */
static inline uint64_t lookup_last_word(const char *text, uint64_t len)
{
    uint64_t word = 0;

    for (uint64_t i = 0; i < len; i++)
        word |= (uint64_t)(uint8_t)text[i] << 8 * (__BYTE_ORDER == __BIG_ENDIAN ? 7 - i : i);
    return word;
}

/* Adds a string to the running hash `h`, eight bytes at a time. The tail is zero-padded. */
static inline uint64_t lookup_hash_text(uint64_t h, const char *text, uint64_t len)
{
    while (len >= 8) {
        uint64_t word;

        __builtin_memcpy(&word, text, 8);
        h = (h ^ word) * UINT64_C(0x9e3779b97f4a7c15);
        h ^= h >> 32;
        text += 8;
        len -= 8;
    }
    h = (h ^ lookup_last_word(text, len)) * UINT64_C(0x9e3779b97f4a7c15);
    return h ^ h >> 32;
}

/* Hashes a namespace and a name. The lengths are included, so that ("ab", "c") differs from ("a", "bc"). */
static inline uint64_t lookup_hash(const char *space, uint64_t space_len, const char *name,
                                   uint64_t name_len)
{
    uint64_t h = lookup_hash_text(space_len << 8 | name_len, space, space_len);

    return lookup_mix(lookup_hash_text(h, name, name_len));
}

#endif
