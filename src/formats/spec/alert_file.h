#ifndef KITH_SPEC_ALERT_FILE_H
#define KITH_SPEC_ALERT_FILE_H
/*
 * A file of alert rules, one YAML document:
 *
 *     rules:
 *       - name: many-errors                     lower case letters, digits and inner hyphens
 *         when: errors > 5 % for 5m             formats/spec/alert_when.h
 *         severity: critical                    default: warning
 *         says: "{subject} answers with errors" the message for users
 *         do: "kith logs {subject}"             the suggested action
 *       - {name: disk-full, off: true}          disables a built-in rule
 *     receivers:
 *       - {name: chat, webhook: "https://chat.example/hook"}
 *       - {name: people, mail: ops@example.org, severity: critical}
 *       - {name: other, kept: true}             keeps its current address, which printed files omit
 *     defaults: off                             default: on; the built-in rules
 */
#include "core/wire/gen/alert.h"
#include "formats/spec/errors.h"
#include "lib/base/buf.h"

/* The result, and all that it points to, lives in `mem`. 0, or SPEC_BAD with the reasons in `errors`, or negative when
 * the parser could not be made. */
int alert_file_read(struct alert_rules *ret, struct bytes text, struct arena *mem,
                    struct spec_errors *errors);

/* The other way round: what was put, as a peer tells it. */
void alert_file_write(struct buf *out, const struct alert_rule_list *list);

#endif
