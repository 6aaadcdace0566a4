#ifndef KITH_SPEC_BATCH_FILE_H
#define KITH_SPEC_BATCH_FILE_H
/*
 * Batch files: commands that depend on each other, in one YAML document.
 *
 *     batch: release-7               a label for users; optional
 *     on_failure: undo               all or nothing, the default; or stop, continue
 *     deadline: 10m                  default 1h; a command may have its own
 *     cause: ID                      the command that led to this batch
 *     commands:
 *       - {name: db, apply: db.yaml}             a service file next to this one; a service, or a list of services
 *       - {scale: api, count: 5, after: [db]}    after: names of this batch, in any order, or ids of other commands
 *       - {rename: api, to: shop, expect: ID}    expect: the version that its service has to have, or none
 *       - {rm: old, cascade: true}               also force, purge
 *
 * The other commands are start, stop, restart, rollback, drain, undrain and undo. The commands are returned in
 * dependency order, and otherwise in the order of the file.
 */
#include "core/wire/gen/batch.h"
#include "formats/spec/service_file.h"

struct batch_file {
    struct submit_batch batch;
    struct batch_step *steps; /* the same array as batch.steps, but writable */
    /* For each step: the service file from which the caller must read its specs, or empty. */
    const struct bytes *paths;
    struct service_file *services; /* for each step: those that are written in the batch itself */
};

/* A spec_reader for struct batch_file. The result is allocated in `mem`. */
int batch_file_read(void *ret, struct bytes text, struct arena *mem, struct spec_errors *errors);

/* Parses the service version that a step expects: a ULID, or `none`. Returns false for other text. */
bool batch_file_parse_expect(struct batch_step *step, struct bytes text);

/* Returns the present name of the service that has `name` after these steps, or nothing if they free that name. */
struct bytes batch_file_name_before(const struct submit_batch *batch, struct bytes name);

#endif
