#include "formats/spec/flag_text.h"

#include "formats/spec/units.h"
#include "formats/spec/yaml_json.h"
#include "lib/base/ascii.h"
#include "lib/base/mem.h"
#include "lib/calendar/civil.h"

#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define DATE_LEN   10u /* 2026-12-24 */
#define MINUTE_LEN 16u /* 2026-12-24T18:00 */

struct flag_rollout flag_text_default_rollout(const struct flag_value *value)
{
    static const uint32_t steps[] = {50000, 250000, 500000, 1000000};

    return (struct flag_rollout){.values = value,
                                 .values_n = 1,
                                 .steps = steps,
                                 .steps_n = sizeof(steps) / sizeof(steps[0]),
                                 .min_step_ms = FLAG_DEFAULT_STEP_MS,
                                 .min_reports = FLAG_DEFAULT_REPORTS};
}

const struct yaml_node *flag_text_parse_arg(const char *word, struct arena *mem)
{
    struct yaml_node *node = NULL;
    struct spec_errors errors;

    spec_errors_init(&errors, "value", bytes_str(word), mem);
    if ((*word != '{' && *word != '[') || yaml_parse(&node, errors.text, mem, &errors) || !node) {
        node = arena_alloc(mem, sizeof(*node));
        node->kind = YAML_TEXT;
        node->plain = true;
    }
    node->text = bytes_str(word); /* for a flag whose values are strings */
    return node;
}

const char *flag_text_syntax_error(const char *word, struct arena *mem)
{
    struct yaml_node *node;
    struct spec_errors errors;

    spec_errors_init(&errors, "value", bytes_str(word), mem);
    return yaml_parse(&node, errors.text, mem, &errors) && errors.count ? errors.list[0].message
                                                                        : NULL;
}

const char *flag_text_parse_kind(struct bytes text, enum flag_kind *ret)
{
    for (enum flag_kind kind = FLAG_KIND_BOOL; kind <= FLAG_KIND_OBJECT; kind++) {
        if (bytes_equal_str(text, flag_kind_name(kind))) {
            *ret = kind;
            return NULL;
        }
    }
    return "the type must be bool, int, float, string or object";
}

/* ---- values ---- */

static bool read_bool(const char *text, uint64_t *ret)
{
    static const char *const words[] = {"false", "true", "off", "on", "no", "yes"};

    for (unsigned i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        if (strcasecmp(text, words[i]) == 0) {
            *ret = i % 2;
            return true;
        }
    }
    return false;
}

/* Used to reject the other input that strtod() accepts: whitespace, hexadecimal, inf and nan. */
static bool has_only(const char *text, const char *allowed)
{
    return *text && text[strspn(text, allowed)] == '\0';
}

static bool read_int(const char *text, uint64_t *ret)
{
    char *end;

    errno = 0;
    *ret = (uint64_t)strtoll(text, &end, 10);
    return has_only(text, "+-0123456789") && !*end && !errno;
}

static bool read_float(const char *text, double *ret)
{
    char *end;

    *ret = strtod(text, &end);
    return has_only(text, "+-.eE0123456789") && !*end && isfinite(*ret);
}

/* Formats with the lowest precision that round-trips, and so that the text never parses as an int. */
static const char *format_float(double real, struct arena *mem)
{
    const char *text = "";

    for (int digits = 15; digits <= 17 && (!*text || strtod(text, NULL) != real); digits++)
        text = arena_printf(mem, "%.*g", digits, real);
    return strpbrk(text, ".e") ? text : arena_printf(mem, "%s.0", text);
}

enum flag_kind flag_text_infer_kind(const struct yaml_node *node)
{
    if (node->kind == YAML_MAP || node->kind == YAML_LIST)
        return FLAG_KIND_OBJECT;
    char *text = bytes_to_str(node->text);
    bool padded = text[0] == '0' && ascii_is_digit(text[1]); /* such as a postal code */
    uint64_t bits;
    double real;
    enum flag_kind kind = !node->plain || padded           ? FLAG_KIND_STRING
                          : read_bool(text, &bits)         ? FLAG_KIND_BOOL
                          : read_int(text, &bits)          ? FLAG_KIND_INT
                          : has_only(text, "+-0123456789") ? FLAG_KIND_STRING
                          : read_float(text, &real)        ? FLAG_KIND_FLOAT
                                                           : FLAG_KIND_STRING;

    mem_free(text);
    return kind;
}

static const char *read_scalar(const char *text, enum flag_kind kind, struct flag_value *ret,
                               struct arena *mem)
{
    double real;

    if (kind == FLAG_KIND_BOOL) {
        if (!read_bool(text, &ret->bits))
            return "the flag is of type bool: write true or false";
        text = ret->bits ? "true" : "false";
    } else if (kind == FLAG_KIND_INT) {
        if (!read_int(text, &ret->bits))
            return "the flag is of type int: write an integer of at most 64 bits";
        text = arena_printf(mem, "%lld", (long long)ret->bits);
    } else if (kind == FLAG_KIND_FLOAT) {
        if (!read_float(text, &real))
            return "the flag is of type float: write a number such as 0.25";
        memcpy(&ret->bits, &real, sizeof(real));
        text = format_float(real, mem);
    }
    ret->text = bytes_str(text);
    return NULL;
}

static const char *read_object(const struct yaml_node *node, struct flag_value *ret,
                               struct arena *mem)
{
    struct buf json = {0};

    if (node->kind != YAML_MAP && node->kind != YAML_LIST)
        return "the flag is of type object: write a map or a list, such as {\"limit\": 5}";
    yaml_json_write(&json, node);
    ret->text = arena_bytes(mem, buf_bytes(&json));
    buf_deinit(&json);
    return NULL;
}

const char *flag_text_parse_value(const struct yaml_node *node, enum flag_kind kind,
                                  struct flag_value *ret, struct arena *mem)
{
    *ret = (struct flag_value){0};
    if (kind == FLAG_KIND_STRING && node->kind != YAML_TEXT && !node->text.len)
        return "the flag is of type string: write a string, or \"\" for an empty one";
    const char *error = kind == FLAG_KIND_OBJECT
                            ? read_object(node, ret, mem)
                            : read_scalar(arena_str(mem, node->text), kind, ret, mem);

    return !error && ret->text.len > FLAG_VALUE_TEXT_MAX ? "a value can have at most 4096 bytes"
                                                         : error;
}

/* ---- conditions ---- */

const char *flag_text_parse_percent(struct bytes text, uint32_t *ret_ppm)
{
    if (units_parse_percent(text, ret_ppm) || *ret_ppm == 0)
        return "a share must be above 0% and at most 100%, such as 5% or 0.1%";
    return NULL;
}

/* Needed because civil_read_time() accepts February 30 as a day in March. */
static bool is_date(const char *text)
{
    struct civil date = {strtol(text, NULL, 10), (uint32_t)strtoul(text + 5, NULL, 10),
                         (uint32_t)strtoul(text + 8, NULL, 10)};

    return civil_from_days(civil_to_days(date)).day == date.day;
}

const char *flag_text_parse_time(struct bytes text, int64_t *ret_ms)
{
    struct buf full = {0};
    size_t prefix_len = text.len >= MINUTE_LEN ? MINUTE_LEN : text.len;

    buf_append(&full, text.data, prefix_len);
    if (text.len == DATE_LEN)
        buf_str(&full, "T00:00");
    if (text.len == prefix_len || text.data[prefix_len] != ':')
        buf_str(&full, ":00");
    if (text.len > prefix_len)
        buf_append(&full, text.data + prefix_len, text.len - prefix_len);
    bool good =
        civil_read_time(buf_bytes(&full), ret_ms) && *ret_ms > 0 && is_date(buf_cstr(&full));

    buf_deinit(&full);
    return good ? NULL
                : "a time must be a valid date, such as 2026-12-24, 2026-12-24T18:00 (both UTC) or "
                  "2026-12-24T18:00+01:00";
}
