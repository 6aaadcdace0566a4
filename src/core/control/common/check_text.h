#ifndef KITH_CONTROL_CHECK_TEXT_H
#define KITH_CONTROL_CHECK_TEXT_H
/*
 * The text of a health check is its result, which Kith writes, followed by ": " and what the program printed or the
 * server responded. That output may contain secrets and needs the permission `read`. Only the result goes into rows.
 */
#include "core/state/turn.h"

/* Returns the first `parts` parts of the text, which are separated by ": ". The result of a program has one part. */
struct bytes check_text_result(struct bytes text, unsigned parts);

/* Whether the client of this request may read the output of this service. */
bool check_text_may_read(const struct incoming *in, struct bytes service);

/* Appends an encoded health_report without the outputs of its checks. Appends nothing if it cannot be decoded. */
void check_text_filter_report(struct buf *out, struct bytes report);

#endif
