#ifndef KITH_TRUST_ACCESS_TEXT_H
#define KITH_TRUST_ACCESS_TEXT_H
/*
 * Permissions and objects as users write them: `key:shop/cart`; `key:shop/` followed by a star, for that prefix;
 * `cluster`; and a star alone for everything.
 */
#include "core/auth/authority.h"

/* *ret points into the text. NULL, or what to write instead (static). */
const char *access_read_object(struct access_object *ret, struct bytes text);
/* One of the five; false: none. */
bool access_read_right(enum access_right *ret, struct bytes text);
/* NULL, or why a role cannot be called so (static). */
const char *access_check_role_name(struct bytes name);

void access_print_object(struct buf *out, const struct access_object *object);
/* "write on key:shop/cart" */
void access_print_rule(struct buf *out, const struct access_rule *rule);
/* One sentence: who may or may not do what, and by which rule. Names of keys may be no text: wire_text_make() it. */
void access_explain(struct buf *out, const struct authority_subject *who,
                    const struct access_rule *need, const struct authority_verdict *verdict);

#endif
