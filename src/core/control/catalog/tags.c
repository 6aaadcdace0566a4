#include "core/control/catalog/tags.h"

#include "lib/base/ascii.h"
#include "lib/base/name_syntax.h"

bool tags_are_specified(const struct service_spec *spec)
{
    return spec->require_n || spec->prefer_n || spec->spread_tag.len ||
           spec->container.architectures_n;
}

struct bytes tags_value(const struct member *host, struct bytes name)
{
    for (uint32_t k = 0; host->row && k < host->row->tags_n; k++) {
        if (bytes_equal(host->row->tags[k].key, name))
            return host->row->tags[k].value;
    }
    return host->row && bytes_equal_str(name, HOST_NAME_TAG) ? host->row->name : (struct bytes){0};
}

static bool has_tag(const struct member *host, const struct pair *tag)
{
    return bytes_equal(tags_value(host, tag->key), tag->value);
}

bool tags_allow_image(const struct member *host, const struct service_spec *spec)
{
    const struct container_spec *container = &spec->container;
    const struct member_row *row = host ? host->row : NULL;
    bool runs = !container->architectures_n || !row || !row->architecture.len;

    for (uint32_t k = 0; !runs && k < container->architectures_n; k++) {
        runs = bytes_equal(container->architectures[k], row->architecture);
        for (uint32_t e = 0; !runs && e < row->emulates_n; e++)
            runs = bytes_equal(container->architectures[k], row->emulates[e]);
    }
    return runs;
}

bool tags_allow_service(const struct member *host, const struct service_spec *spec)
{
    uint32_t k = 0;

    while (k < spec->require_n && has_tag(host, &spec->require[k]))
        k++;
    return k == spec->require_n && tags_allow_image(host, spec);
}

uint32_t tags_count_preferred(const struct member *host, const struct service_spec *spec)
{
    uint32_t n = 0;

    for (uint32_t k = 0; k < spec->prefer_n; k++)
        n += has_tag(host, &spec->prefer[k]);
    return n;
}

#define DECIMALS 6
#define COST_MAX INT64_C(1000000000000) /* a cost of one million */

int64_t tags_cost(const struct member *host)
{
    struct bytes text = tags_value(host, bytes_str("cost"));
    int64_t ret = 0;
    int decimals = -1; /* no decimal point seen yet */

    for (size_t k = 0; k < text.len; k++) {
        uint8_t ch = text.data[k];

        if (ch == '.' && decimals < 0 && text.len > 1) {
            decimals = 0;
        } else if (!ascii_is_digit(ch) || ret > COST_MAX) {
            return INT64_MAX;
        } else if (decimals < DECIMALS) {
            ret = 10 * ret + (ch - '0');
            decimals += decimals >= 0;
        }
    }
    for (decimals = decimals < 0 ? 0 : decimals; decimals < DECIMALS && ret <= COST_MAX; decimals++)
        ret *= 10;
    return text.len && ret <= COST_MAX ? ret : INT64_MAX;
}
