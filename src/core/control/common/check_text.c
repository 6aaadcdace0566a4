#include "core/control/common/check_text.h"

#include "core/auth/authority.h"
#include "core/wire/gen/health.h"

struct bytes check_text_result(struct bytes text, unsigned parts)
{
    for (size_t at = 0; at + 1 < text.len; at++) {
        if (text.data[at] == ':' && text.data[at + 1] == ' ' && --parts == 0)
            return bytes_of(text.data, at);
    }
    return text;
}

bool check_text_may_read(const struct incoming *in, struct bytes service)
{
    return !in->permissions ||
           authority_allows(in->permissions, ACCESS_PERMISSION_READ,
                            authority_object(OBJECT_KIND_SERVICE, service), /* why= */ NULL);
}

void check_text_filter_report(struct buf *out, struct bytes report)
{
    struct health_report decoded;
    struct arena mem = {0};
    struct wire_error err;

    if (health_report_decode(&decoded, report, &mem, &err) == 0) {
        struct check_record *results = arena_array(&mem, decoded.results_n + 1, sizeof(*results));

        for (uint32_t k = 0; k < decoded.results_n; k++) {
            results[k] = decoded.results[k];
            results[k].output = check_text_result(results[k].output, 1);
        }
        decoded.results = results;
        health_report_encode(out, &decoded);
    }
    arena_deinit(&mem);
}
