#ifndef KITH_BUS_RULE_FILE_H
#define KITH_BUS_RULE_FILE_H
/*
 * Stream rules, one for each YAML document:
 *
 *     rule: unpaid
 *     from: shop.order.>                  a subject, or a list of up to 8
 *     key: order.id
 *     pattern: {first: kind == "placed", without: kind == "paid", within: 15m}
 *     late: {allow: 30s, to: shop.late, ahead: 1m}
 *     idle: 10s
 *     to: shop.unpaid
 *
 * Further keys: where, time, set or make, window (10s, {size: 10s, every: 2s} or {gap: 30s}), top, join, once, state,
 * bucket, having, route, call (a subject that receives a request; the reply goes to `to`) and do (a command of `kith`).
 * addons/bus/rules/rule.h says what each means.
 */
#include "addons/bus/rules/rule.h"
#include "formats/spec/errors.h"

#define RULE_FILE_MAX 64 /* Rules per file. */

struct rule_spec {
    struct bytes name;
    const struct bytes *from;
    uint32_t from_n;
    struct bytes bucket; /* For `state`: the KV bucket that publishes each key's state. */
    struct rule_text text;
    struct bytes source; /* The rule's YAML document. */
};

/* Parses the rules into `mem`, and validates each with rule_compile(). Returns 0, or SPEC_BAD with the reasons in
 * `errors`. */
int rule_file_read(const struct rule_spec **ret, size_t *ret_n, struct bytes text,
                   struct arena *mem, struct spec_errors *errors);

#endif
