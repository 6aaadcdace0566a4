#ifndef KITH_SPEC_CDI_FILE_H
#define KITH_SPEC_CDI_FILE_H
/*
 * Parses a file of the Container Device Interface (CDI specification 0.3 to 1.x), in JSON or YAML, within the bounds of
 * formats/spec/yaml.h. An "edit" is a change to a container that a device needs. Annotations are ignored. An edit that
 * Kith cannot make, such as intelRdt or netDevices, does not make the file invalid: it only rules out the devices that
 * have it.
 */
#include "core/wire/gen/run.h"
#include "formats/spec/errors.h"

struct cdi_device {
    struct bytes name;
    struct cdi_edits edits;
    struct bytes unsupported; /* the key of an edit that is not in `edits`; empty: none */
};

struct cdi_file {
    struct bytes kind; /* VENDOR/CLASS */
    /* Edits for any container that uses one of the devices; has no name. */
    struct cdi_device common;
    const struct cdi_device *devices;
    uint32_t devices_n;
};

/* Returns 0, or SPEC_BAD with the reasons in `errors`. The result is allocated in `mem`. */
int cdi_file_read(struct cdi_file *ret, struct bytes text, struct arena *mem,
                  struct spec_errors *errors);

/* Finds a device by its full name, VENDOR/CLASS=NAME. Returns NULL if the file does not have it. */
const struct cdi_device *cdi_file_find(const struct cdi_file *file, struct bytes name);

/* Appends `more` to *all, in mem. The result may exceed the bounds of the struct. */
void cdi_edits_append(struct cdi_edits *all, const struct cdi_edits *more, struct arena *mem);

#endif
