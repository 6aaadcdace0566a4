/* A profile that another host sent: whatever it holds, it can be summed and shown. */
#include "addons/profiler/profile_page.h"
#include "addons/profiler/profile_sum.h"
#include "addons/profiler/profile_text.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    json_t *profile = json_loadb((const char *)data, size, 0, NULL);

    if (!profile)
        return 0;
    json_t *profiles = json_pack("[O, o]", profile, profile), *report = profile_sum_merge(profiles);
    struct buf text = {0};

    profile_text_render(&text, report, /* wide= */ true);
    profile_text_folded(&text, report);
    profile_page_render(&text, report);
    buf_deinit(&text);
    json_decref(report);
    json_decref(profiles);
    return 0;
}
