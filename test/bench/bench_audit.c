/*
 * bench-audit DIR LINES [CHANGED]
 *
 * Writes an audit log as a host does, and prints the heads that other hosts would hold. Line number CHANGED gets
 * different content, as if someone with the host's key had rewritten and re-signed the log.
 */
#include "core/audit/audit_head.h"
#include "daemon/store/audit_files.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define HEAD_EVERY 1000u   /* lines: a busy minute */
#define HELD_EVERY 100000u /* others have let the heads between these go */

static const struct ulid node = {{1, 2, 3, 4, 5, 6, 7, 8}};

static void write_change(struct buf *lines, struct audit_chain *chain, int64_t at_ms,
                         const char *who)
{
    struct bytes object = bytes_str("service:shop-checkout");

    audit_line_write(
        lines, chain,
        &(struct audit_entry){.wall_ms = at_ms,
                              .node = node,
                              .trace = node,
                              .verb = bytes_str("scale"),
                              .host = bytes_str("web-1"),
                              .who = bytes_str(who),
                              .accessor = bytes_str("6c1f0a52-3b7e-4d19-9c44-0e5b8a7d2f31"),
                              .from = bytes_str("192.0.2.7"),
                              .objects = &object,
                              .objects_n = 1,
                              .permission = bytes_str("run"),
                              .rule = bytes_str("shop: run on service:shop-*"),
                              .result = bytes_str("allowed"),
                              .detail = bytes_str("to 3"),
                              .command = node});
}

static void sign(struct buf *ret, const struct audit_chain *chain, int64_t at_ms,
                 const struct sign_pair *pair)
{
    buf_reset(ret);
    audit_head_write(ret, &node, chain, at_ms, pair);
}

int main(int argc, char **argv)
{
    uint64_t count = argc > 2 ? strtoull(argv[2], NULL, 10) : 0;
    uint64_t changed = argc > 3 ? strtoull(argv[3], NULL, 10) : 0;
    struct buf lines = {0}, note = {0};
    struct audit_chain chain = {0};
    struct sign_pair pair;
    int problem = 0;

    if (!count) {
        fputs("usage: bench-audit DIRECTORY LINES [CHANGED]\n", stderr);
        return 2;
    }
    keys_init();
    audit_head_derive_keys(&pair, bytes_str("bench"), &node);
    for (uint64_t n = 1; n <= count && !problem; n++) {
        int64_t at_ms = INT64_C(1800000000000) + 60 * (int64_t)n;

        if (n % HEAD_EVERY == 1 && n > 1) {
            sign(&note, &chain, at_ms, &pair);
            audit_line_write(&lines, &chain,
                             &(struct audit_entry){.wall_ms = at_ms,
                                                   .node = node,
                                                   .verb = bytes_str(AUDIT_VERB_HEAD),
                                                   .note = buf_bytes(&note)});
        } else {
            write_change(&lines, &chain, at_ms, n == changed ? "bob" : "ada");
        }
        if (n % HELD_EVERY && n < count)
            continue;
        sign(&note, &chain, at_ms, &pair);
        fputs(buf_cstr(&note), stdout);
        problem = audit_files_add(argv[1],
                                  &(struct effect_audit){.lines = buf_bytes(&lines),
                                                         .head = buf_bytes(&note),
                                                         .size_bytes = UINT64_C(1) << 30},
                                  at_ms, &(struct audit_files_added){0});
        buf_reset(&lines);
    }
    if (problem)
        fprintf(stderr, "bench-audit: %s: %s\n", argv[1], strerror(-problem));
    buf_deinit(&lines);
    buf_deinit(&note);
    return problem != 0;
}
