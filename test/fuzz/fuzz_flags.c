/* Feature flag files: an accepted flag must be encodable, give every user a value, and survive a write and read
 * round trip. */
#include "core/flags/flag_pack.h"
#include "formats/spec/flag_file.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool read_text(struct put_flags *ret, struct bytes text, struct arena *mem)
{
    struct spec_errors errors;

    spec_errors_init(&errors, "fuzz", text, mem);
    return flag_file_read(ret, text, mem, &errors) == 0;
}

static void try_flag(const struct flag_spec *spec, struct arena *mem)
{
    struct flag_info info = {.spec = *spec, .progress = {.phase = FLAG_PHASE_RUNNING}};
    struct flag_words words = flag_pack(spec, &info.progress, bytes_str("h1"), mem);
    struct flag_choice choice;
    struct put_flags again;
    struct wire_error err;
    struct buf text = {0};

    flag_file_write(&text, &(struct flag_list){.flags = &info, .flags_n = 1});
    if (wire_check(&flag_spec_struct, spec, &err) ||
        !flag_choose(words, &(struct flag_context){"u1", "web", 2, 3, 1}, &choice) ||
        !read_text(&again, buf_bytes(&text), mem))
        abort();
    buf_deinit(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena mem = {0};
    struct put_flags file;

    if (read_text(&file, bytes_of(data, size), &mem)) {
        for (uint32_t i = 0; i < file.flags_n; i++)
            try_flag(&file.flags[i], &mem);
    }
    arena_deinit(&mem);
    return 0;
}
