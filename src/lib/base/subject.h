#ifndef KITH_BASE_SUBJECT_H
#define KITH_BASE_SUBJECT_H
/* Subjects of the message bus, in the syntax of NATS: words separated by dots. */
#include "lib/base/buf.h"

/* A subject of applications, or several: `*` stands for any one word, `>` at the end for all that follow. No blanks, no
 * quotes; what begins with $ or _ is the servers' own. */
bool subject_ok(struct bytes subject);

/* The subject that stands for a pattern of topics (lib/base/pattern.h): deploy/#, which is also deploy itself, is
 * deploy.>. False: there is none, since # stands elsewhere or at the front, or a word has what subjects cannot have. */
bool subject_of_pattern(struct buf *out, struct bytes pattern);

/* Whether a filter matches a subject. Wildcards in the subject count as ordinary words. */
bool subject_matches(struct bytes filter, struct bytes subject);

/* One word, no wildcard, as names of streams are. */
bool subject_is_stream(struct bytes name);

#endif
