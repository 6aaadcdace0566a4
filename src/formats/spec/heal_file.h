#ifndef KITH_SPEC_HEAL_FILE_H
#define KITH_SPEC_HEAL_FILE_H
/*
 * A file of remediation workflows, one YAML document:
 *
 *     flows:
 *       - name: hung                            lower case letters, digits and inner hyphens
 *         when: hung                            what is remediated; default: the name
 *         for: 20s                              for hung and unreachable: how long the condition must last
 *         steps:                                run in order, until the subject is healthy
 *           - {do: restart, within: 1m}         default: 1m
 *           - do: move
 *         budget: 20                            the most steps in the whole cluster; default: 20
 *         per: 1h                               the period of the budget; default: 1h
 *       - {name: bad-host, off: true}           disables a built-in workflow
 *     on: yes                                   default; no: disables remediation
 */
#include "core/wire/gen/heal.h"
#include "formats/spec/errors.h"
#include "lib/base/buf.h"

/* The result is allocated in `mem`. Returns 0, SPEC_BAD with the reasons in `errors`, or a negative value if the
 * parser could not be created. */
int heal_file_read(struct heal_flows *ret, struct bytes text, struct arena *mem,
                   struct spec_errors *errors);

/* Writes the workflows that a daemon listed as a workflow file. */
void heal_file_write(struct buf *out, const struct heal_flow_list *list);

#endif
