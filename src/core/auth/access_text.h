#ifndef KITH_TRUST_ACCESS_TEXT_H
#define KITH_TRUST_ACCESS_TEXT_H
/*
 * Permissions and objects as users write them: `key:shop/cart`; `key:shop/` followed by a star, for that prefix;
 * `cluster`; and a star alone for everything.
 */
#include "core/auth/authority.h"

/* *ret borrows from `text`. Returns NULL on success, or a static error message. */
const char *access_read_object(struct access_object *ret, struct bytes text);
/* Parses the name of a permission other than `deny`. Returns false on any other text. */
bool access_read_permission(enum access_permission *ret, struct bytes text);
/* Returns NULL if the name is valid, or a static error message. */
const char *access_check_role_name(struct bytes name);

void access_print_object(struct buf *out, const struct access_object *object);
/* Example output: "write on key:shop/cart". */
void access_print_rule(struct buf *out, const struct access_rule *rule);
/* Appends one sentence that explains the verdict and names the deciding rule. KV keys may hold arbitrary bytes, so
 * pass the result through wire_text_sanitize(). */
void access_explain(struct buf *out, const struct authority_subject *who,
                    const struct access_rule *need, const struct authority_verdict *verdict);

#endif
