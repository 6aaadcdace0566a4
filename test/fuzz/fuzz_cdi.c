/* CDI files: what is accepted can be encoded for kith-run, and each of its devices is found by its name. */
#include "formats/spec/cdi_file.h"

#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena mem = {0};
    struct buf out = {0};
    struct spec_errors errors;
    struct cdi_file file;

    spec_errors_init(&errors, "cdi", bytes_of(data, size), &mem);
    bool valid = cdi_file_read(&file, errors.text, &mem, &errors) == 0;

    assert(valid == !errors.count);
    for (uint32_t i = 0; valid && i < file.devices_n; i++) {
        const char *name = arena_printf(&mem, BYTES_FMT "=" BYTES_FMT, BYTES_ARG(file.kind),
                                        BYTES_ARG(file.devices[i].name));
        const struct cdi_device *device = cdi_file_find(&file, bytes_str(name));

        assert(device == &file.devices[i]);
        cdi_edits_encode(&out, &device->edits);
    }
    buf_deinit(&out);
    arena_deinit(&mem);
    return 0;
}
