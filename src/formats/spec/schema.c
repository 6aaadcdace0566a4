#include "formats/spec/schema.h"

#include "core/wire/wire.h"
#include "formats/spec/units.h"
#include "lib/base/ascii.h"
#include "lib/base/name_index.h"
#include "lib/base/nearest.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* Limit of the keys that are considered for a "did you mean" suggestion. */
#define MAX_KEYS 64

/* Limit of the input that an error message quotes. */
#define QUOTE_BYTES 40
#define QUOTE(b)    (int)((b).len < QUOTE_BYTES ? (b).len : QUOTE_BYTES), (const char *)(b).data

typedef void value_reader(struct schema_context *c, const struct schema_key *key,
                          const struct yaml_node *node, void *ret);

/* ---- error messages ---- */

void schema_refuse(struct schema_context *c, const struct schema_key *key, struct spec_at at,
                   const char *format, ...)
{
    char what[256];
    va_list args;

    va_start(args, format);
    vsnprintf(what, sizeof(what), format, args);
    va_end(args);
    spec_error(c->errors, at, "%s%s: %s; write %s", c->prefix, key->name, what,
               c->hint ? c->hint : key->example);
}

bool schema_expect(struct schema_context *c, const struct schema_key *key,
                   const struct yaml_node *node, enum yaml_kind kind)
{
    if (node->kind == kind)
        return true;
    if (node->kind == YAML_NULL)
        schema_refuse(c, key, node->at, "has no value");
    else
        schema_refuse(c, key, node->at, "must be %s, not %s", yaml_kind_name(kind),
                      yaml_kind_name(node->kind));
    return false;
}

/* Uses the largest unit that represents the value exactly. */
static void print_time(struct buf *out, uint64_t us)
{
    static const struct {
        kith_time us;
        const char *name;
    } units[] = {{24 * 60 * KITH_MIN, "d"}, {60 * KITH_MIN, "h"}, {KITH_MIN, "m"},
                 {KITH_SEC, "s"},           {KITH_MS, "ms"},      {1, "us"}};
    size_t k = 0;

    while (us % (uint64_t)units[k].us)
        k++;
    buf_printf(out, "%llu%s", (unsigned long long)(us / (uint64_t)units[k].us),
               us ? units[k].name : "");
}

static void print_bound(struct buf *out, enum schema_type type, uint64_t bound)
{
    if (type == SCHEMA_DURATION_MS || type == SCHEMA_DURATIONS_MS)
        print_time(out, bound * KITH_MS);
    else if (type == SCHEMA_DURATION_US)
        print_time(out, bound);
    else if (type == SCHEMA_SIZE)
        units_print_size(out, bound);
    else
        buf_printf(out, "%llu", (unsigned long long)bound);
}

static void refuse_bounds(struct schema_context *c, const struct schema_key *key,
                          const struct yaml_node *node)
{
    struct buf bounds = {0};

    if (key->max && (key->type != SCHEMA_SIZE || key->min) && key->type != SCHEMA_MILLIS) {
        buf_str(&bounds, " (");
        print_bound(&bounds, key->type, key->min);
        buf_str(&bounds, " to ");
        print_bound(&bounds, key->type, key->max);
        buf_byte(&bounds, ')');
    }
    schema_refuse(c, key, node->at, "\"%.*s\" is out of range%s", QUOTE(node->text),
                  buf_cstr(&bounds));
    buf_deinit(&bounds);
}

static void refuse_units(struct schema_context *c, const struct schema_key *key,
                         const struct yaml_node *node, int problem)
{
    const char *what = problem == UNITS_NO_UNIT                        ? "needs a unit"
                       : problem == UNITS_UNKNOWN                      ? "has an unknown unit"
                       : node->text.len > 1 && *node->text.data == '-' ? "is negative"
                                                                       : "is not a number";
    const char *units = problem != UNITS_NO_UNIT && problem != UNITS_UNKNOWN ? ""
                        : key->type == SCHEMA_SIZE   ? " (B, kB, MB, GB, TB; KiB, MiB, GiB, TiB)"
                        : key->type == SCHEMA_MILLIS ? " (none, or m for thousandths)"
                                                     : " (us, ms, s, m, h, d)";

    if (problem == UNITS_RANGE)
        refuse_bounds(c, key, node);
    else
        schema_refuse(c, key, node->at, "\"%.*s\" %s%s", QUOTE(node->text), what, units);
}

static bool in_bounds(const struct schema_key *key, uint64_t value)
{
    return value >= key->min && (!key->max || value <= key->max);
}

/* ---- single values ---- */

static void read_text(struct schema_context *c, const struct schema_key *key,
                      const struct yaml_node *node, void *ret)
{
    if (!schema_expect(c, key, node, YAML_TEXT))
        return;
    if (!node->text.len && key->min)
        schema_refuse(c, key, node->at, "is empty");
    else if (key->max && node->text.len > key->max)
        schema_refuse(c, key, node->at, "is longer than %u bytes", (unsigned)key->max);
    else
        *(struct bytes *)ret = node->text;
}

bool schema_is_name(struct bytes text)
{
    if (!text.len || text.len > 63)
        return false;
    for (size_t i = 0; i < text.len; i++) {
        bool inner = i > 0 && i + 1 < text.len;

        if (!ascii_is_lower_alnum(text.data[i]) && !(inner && text.data[i] == '-'))
            return false;
    }
    return true;
}

static void read_name(struct schema_context *c, const struct schema_key *key,
                      const struct yaml_node *node, void *ret)
{
    if (!schema_expect(c, key, node, YAML_TEXT))
        return;
    if (!schema_is_name(node->text))
        schema_refuse(c, key, node->at,
                      "\"%.*s\" is not a valid name: use 1 to 63 lower case letters, digits and "
                      "inner hyphens",
                      QUOTE(node->text));
    else
        *(struct bytes *)ret = node->text;
}

/* The spellings of YAML 1.1, which many tools use. */
static const char *const bool_words[2][9] = {
    {"false", "False", "FALSE", "no", "No", "NO", "off", "Off", "OFF"},
    {"true", "True", "TRUE", "yes", "Yes", "YES", "on", "On", "ON"}};

bool schema_is_false(struct bytes text)
{
    for (size_t i = 0; i < 9; i++) {
        if (bytes_equal_str(text, bool_words[0][i]))
            return true;
    }
    return false;
}

static void read_bool(struct schema_context *c, const struct schema_key *key,
                      const struct yaml_node *node, void *ret)
{
    if (!schema_expect(c, key, node, YAML_TEXT))
        return;
    for (size_t i = 0; i < 18; i++) {
        if (!bytes_equal_str(node->text, bool_words[i / 9][i % 9]))
            continue;
        *(bool *)ret = i / 9;
        return;
    }
    schema_refuse(c, key, node->at, "\"%.*s\" is neither true, yes or on nor false, no or off",
                  QUOTE(node->text));
}

/* Parses the node with `parse`. Reports an error and returns false if the value is invalid or outside the key's
 * bounds. */
static bool parse_number(struct schema_context *c, const struct schema_key *key,
                         const struct yaml_node *node, int (*parse)(struct bytes, uint64_t *),
                         uint64_t *ret)
{
    if (!schema_expect(c, key, node, YAML_TEXT))
        return false;
    int problem = parse(node->text, ret);

    if (problem)
        refuse_units(c, key, node, problem);
    else if (!in_bounds(key, *ret))
        refuse_bounds(c, key, node);
    else
        return true;
    return false;
}

static void read_u32(struct schema_context *c, const struct schema_key *key,
                     const struct yaml_node *node, void *ret)
{
    uint64_t value;

    if (!parse_number(c, key, node, units_parse_uint, &value))
        return;
    if (value > UINT32_MAX)
        refuse_bounds(c, key, node);
    else
        *(uint32_t *)ret = (uint32_t)value;
}

static void read_u64(struct schema_context *c, const struct schema_key *key,
                     const struct yaml_node *node, void *ret)
{
    uint64_t value;

    if (parse_number(c, key, node, units_parse_uint, &value))
        *(uint64_t *)ret = value;
}

static int parse_ms(struct bytes text, uint64_t *ret)
{
    int64_t us;
    int problem = units_parse_duration_us(text, &us);

    if (problem)
        return problem;
    if (us % 1000 || us / 1000 > UINT32_MAX)
        return UNITS_RANGE;
    *ret = (uint64_t)us / 1000;
    return 0;
}

static int parse_us(struct bytes text, uint64_t *ret)
{
    int64_t us = 0;
    int problem = units_parse_duration_us(text, &us);

    *ret = (uint64_t)us;
    return problem;
}

static void read_duration_ms(struct schema_context *c, const struct schema_key *key,
                             const struct yaml_node *node, void *ret)
{
    uint64_t value;

    if (parse_number(c, key, node, parse_ms, &value))
        *(uint32_t *)ret = (uint32_t)value;
}

static void read_duration_us(struct schema_context *c, const struct schema_key *key,
                             const struct yaml_node *node, void *ret)
{
    uint64_t value;

    if (parse_number(c, key, node, parse_us, &value))
        *(kith_time *)ret = (kith_time)value;
}

static void read_size(struct schema_context *c, const struct schema_key *key,
                      const struct yaml_node *node, void *ret)
{
    uint64_t value;

    if (parse_number(c, key, node, units_parse_size, &value))
        *(uint64_t *)ret = value;
}

static void read_millis(struct schema_context *c, const struct schema_key *key,
                        const struct yaml_node *node, void *ret)
{
    uint64_t value;

    if (parse_number(c, key, node, units_parse_millis, &value))
        *(uint64_t *)ret = value;
}

static void read_choice(struct schema_context *c, const struct schema_key *key,
                        const struct yaml_node *node, void *ret)
{
    const struct schema_choice *choice = key->choices;

    if (!schema_expect(c, key, node, YAML_TEXT))
        return;
    while (choice->name && !bytes_equal_str(node->text, choice->name))
        choice++;
    if (!choice->name)
        schema_refuse(c, key, node->at, "\"%.*s\" is not a valid value", QUOTE(node->text));
    else if (choice->unsupported)
        schema_refuse(c, key, node->at, "%s is not available yet", choice->name);
    else
        memcpy(ret, &choice->value, sizeof(choice->value));
}

/* ---- lists, pairs and maps ---- */

static void read_map(struct schema_context *c, const struct schema_key *key,
                     const struct yaml_node *node, void *ret)
{
    if (schema_expect(c, key, node, YAML_MAP))
        schema_read(c, key->sub, node, ret);
}

static bool check_item_count(struct schema_context *c, const struct schema_key *key,
                             const struct yaml_node *node)
{
    if (node->count <= key->max_items)
        return true;
    schema_refuse(c, key, node->at, "has more than %u items", key->max_items);
    return false;
}

/* Reads each item with `read` into a new array, and stores the array and its count in the struct at `ret`. */
static void read_list(struct schema_context *c, const struct schema_key *key,
                      const struct yaml_node *node, value_reader *read, size_t item_size, void *ret)
{
    if (!schema_expect(c, key, node, YAML_LIST) || !check_item_count(c, key, node))
        return;
    uint8_t *items = arena_array(c->mem, node->count, item_size);
    uint8_t *field = items;

    for (const struct yaml_node *item = node->items; item; item = item->next) {
        read(c, key, item, field);
        field += item_size;
    }
    const void *list = items;

    memcpy((uint8_t *)ret + key->offset, &list, sizeof(list));
    memcpy((uint8_t *)ret + key->offset_n, &node->count, sizeof(node->count));
}

static void refuse_duplicates(struct schema_context *c, const struct schema_key *key,
                              const struct yaml_node *list)
{
    struct name_index seen = {0};

    for (const struct yaml_node *item = list->items; item; item = item->next) {
        if (item->kind == YAML_TEXT && name_index_add(&seen, item->text, item, c->mem))
            spec_error(c->errors, item->at, "%s%s: %.*s is listed twice: remove one", c->prefix,
                       key->name, QUOTE(item->text));
    }
}

static void read_pairs(struct schema_context *c, const struct schema_key *key,
                       const struct yaml_node *node, void *ret)
{
    if (!schema_expect(c, key, node, YAML_MAP) || !check_item_count(c, key, node))
        return;
    struct pair *pairs = arena_array(c->mem, node->count, sizeof(*pairs));
    struct pair *pair = pairs;

    for (const struct yaml_node *item = node->items; item; item = item->next, pair++) {
        if (!item->key.len || item->key.len > PAIR_KEY_MAX)
            schema_refuse(c, key, item->key_at, "a key must have 1 to %d bytes", PAIR_KEY_MAX);
        else if (item->kind == YAML_TEXT && item->text.len > PAIR_VALUE_MAX)
            schema_refuse(c, key, item->at, "a value can have at most %d bytes", PAIR_VALUE_MAX);
        else if (item->kind == YAML_NULL)
            schema_refuse(c, key, item->at, "%.*s has no value (an empty one is \"\")",
                          QUOTE(item->key));
        else if (schema_expect(c, key, item, YAML_TEXT))
            *pair = (struct pair){.key = item->key, .value = item->text};
    }
    const void *list = pairs;

    memcpy((uint8_t *)ret + key->offset, &list, sizeof(list));
    memcpy((uint8_t *)ret + key->offset_n, &node->count, sizeof(node->count));
}

/* ---- reading a map by its schema ---- */

void schema_read_value(struct schema_context *c, const struct schema_key *key,
                       const struct yaml_node *node, void *ret)
{
    static value_reader *const readers[] = {
        [SCHEMA_TEXT] = read_text,
        [SCHEMA_NAME] = read_name,
        [SCHEMA_BOOL] = read_bool,
        [SCHEMA_U32] = read_u32,
        [SCHEMA_U64] = read_u64,
        [SCHEMA_DURATION_MS] = read_duration_ms,
        [SCHEMA_DURATION_US] = read_duration_us,
        [SCHEMA_SIZE] = read_size,
        [SCHEMA_MILLIS] = read_millis,
        [SCHEMA_CHOICE] = read_choice,
        [SCHEMA_MAP] = read_map,
    };
    uint8_t *field = (uint8_t *)ret + key->offset;

    switch (key->type) {
    case SCHEMA_TEXTS:
        read_list(c, key, node, read_text, sizeof(struct bytes), ret);
        break;
    case SCHEMA_NAMES:
        read_list(c, key, node, read_name, sizeof(struct bytes), ret);
        if (node->kind == YAML_LIST)
            refuse_duplicates(c, key, node);
        break;
    case SCHEMA_DURATIONS_MS:
        read_list(c, key, node, read_duration_ms, sizeof(uint32_t), ret);
        break;
    case SCHEMA_PAIRS:
        read_pairs(c, key, node, ret);
        break;
    case SCHEMA_CUSTOM:
        key->read(c, key, node, field);
        break;
    case SCHEMA_UNSUPPORTED:
        spec_error(c->errors, node->key_at, "%s%s: not available yet; %s", c->prefix, key->name,
                   key->example);
        break;
    default:
        readers[key->type](c, key, node, field);
    }
}

static const struct schema_key *find_key(const struct schema *schema, struct bytes name)
{
    for (size_t i = 0; i < schema->count; i++) {
        if (bytes_equal_str(name, schema->keys[i].name))
            return &schema->keys[i];
    }
    return NULL;
}

static void refuse_unknown(struct schema_context *c, const struct schema *schema,
                           const struct yaml_node *node)
{
    const char *names[MAX_KEYS];
    size_t count = 0;
    struct buf list = {0};

    for (size_t i = 0; i < schema->count && count < MAX_KEYS; i++) {
        if (schema->keys[i].type == SCHEMA_UNSUPPORTED)
            continue;
        buf_printf(&list, "%s%s", count ? ", " : "", schema->keys[i].name);
        names[count++] = schema->keys[i].name;
    }
    const char *suggestion = nearest_word(node->key, names, count);

    if (suggestion)
        spec_error(c->errors, node->key_at, "unknown key %s%.*s; did you mean %s?", schema->prefix,
                   QUOTE(node->key), suggestion);
    else
        spec_error(c->errors, node->key_at, "unknown key %s%.*s; %s has: %s", schema->prefix,
                   QUOTE(node->key), schema->noun, buf_cstr(&list));
    buf_deinit(&list);
}

static void refuse_missing(struct schema_context *c, const struct schema *schema,
                           const struct yaml_node *map)
{
    for (size_t i = 0; i < schema->count; i++) {
        const struct schema_key *key = &schema->keys[i];

        if (key->required && !yaml_get(map, key->name))
            spec_error(c->errors, map->at, "%s%s is missing; write %s", schema->prefix, key->name,
                       key->example);
    }
}

void schema_read(struct schema_context *c, const struct schema *schema, const struct yaml_node *map,
                 void *ret)
{
    const char *outer = c->prefix;

    c->prefix = schema->prefix;
    for (const struct yaml_node *item = map->items; item; item = item->next) {
        const struct schema_key *key = find_key(schema, item->key);

        if (key)
            schema_read_value(c, key, item, ret);
        else
            refuse_unknown(c, schema, item);
    }
    refuse_missing(c, schema, map);
    c->prefix = outer;
}
