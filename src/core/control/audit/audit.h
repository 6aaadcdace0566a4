#ifndef KITH_CONTROL_AUDIT_H
#define KITH_CONTROL_AUDIT_H
/*
 * This host's audit log (core/audit/audit_line.h), which the row `settings` of table audit turns on.
 *
 * A line is a local row in the same batch as its change, so both are on disk or neither is, without an extra sync. Soon
 * afterwards it moves from the registry to the files (daemon/store/audit_files.h). In each minute with new lines, the
 * head is signed (core/audit/audit_head.h). It becomes a line itself, and this host's row of table audit_head, of which
 * other hosts keep some versions (witness.h).
 *
 * See core/control/access/recording.h for the content of a line, audit_refusals.h for the rate limit on refusals, and
 * outflow.h for what crosses bridges.
 */
#include "core/audit/audit_head.h"
#include "core/control/audit/audit_refusals.h"
#include "core/control/audit/outflow.h"
#include "core/control/audit/witness.h"
#include "core/state/members.h"

#define AUDIT_SETTINGS "settings"

#define AUDIT_SIZE     (UINT64_C(1) << 30) /* that each host keeps, unless the settings say otherwise */
#define AUDIT_SIZE_MIN (UINT64_C(64) << 10)
#define AUDIT_AGE      (KITH_HOUR * 24 * 90)
#define AUDIT_AGE_MIN  KITH_MIN

#define AUDIT_SIGNING     KITH_MIN   /* between two heads, at least */
#define AUDIT_FILING      KITH_SEC   /* between two writes to the files, at least, */
#define AUDIT_BATCH_BYTES (1u << 20) /* unless so many bytes wait */
/* With so many waiting, since the files take none, changes are refused: none is done without its line. */
#define AUDIT_BACKLOG (32u << 20)

struct audit {
    struct audit_settings settings; /* without its texts */
    const struct members *members;
    struct ulid self;
    struct sign_pair pair;
    struct audit_chain chain;
    uint64_t resumed;   /* its last line when this daemon started */
    struct buf unfiled; /* the lines that are rows yet */
    uint32_t filings;   /* under way */
    bool failing;       /* the last one failed, */
    struct buf why;     /* for this reason */
    kith_time filed_us; /* when the last one began */
    uint64_t kept_from; /* as the last line `rotate` says */
    uint64_t signed_to; /* the line that has the last head */
    kith_time sign_us;  /* none is signed before then */
    int64_t signed_ms;  /* the time of the latest head, which the next one is not before */
    struct audit_refusals refusals;
    struct outflow outflow;
    struct witness witness;
    struct breaks breaks;
};

struct audit *audit_new(const struct members *members);
void audit_free(struct audit *a);

void audit_start(struct audit *a, struct turn *t, const struct event_start *start);
/* A row of table audit or audit_head has changed. */
void audit_row(struct audit *a, struct turn *t, const struct row *row);

/* The settings as the registry has them, with the defaults; their texts are in it. */
struct audit_settings audit_settings_now(const struct state *state);

/* As in "size 1GiB, age 90d, without --all". A size or an age of 0 is left out. */
void audit_print_settings(struct buf *out, uint64_t size_bytes, uint64_t age_ms, bool all);

/* Adds a line, whether the log is on or not. Time and host are filled in. */
void audit_write(struct audit *a, struct turn *t, struct audit_entry entry);
/* What is added up so far of what crosses bridges. */
void audit_write_outflow(struct audit *a, struct turn *t);
/* No change may be done now. */
bool audit_is_full(const struct audit *a);
/* Appends a head of the log as it is now. It is for nobody's eyes before state_unstored(). */
void audit_sign(struct audit *a, const struct turn *t, struct buf *out);

/* Has the files brought up to date and then read: `question` is a get_audit. */
void audit_read(struct audit *a, struct turn *t, uint64_t request, struct bytes question);
void audit_filed(struct audit *a, struct turn *t, const struct event_audited *e);

/* Does what is due. True: it has written a row that others are to hear of. */
bool audit_settle(struct audit *a, struct turn *t);
kith_time audit_deadline(const struct audit *a);
/* The daemon ends: what is only counted so far is written. */
void audit_stop(struct audit *a, struct turn *t);

#endif
