#include "api/consul/consul_json.h"

#include "api/http/target.h"
#include "core/wire/text.h"

#include <ctype.h>

int consul_refuse(struct consul_reader *r, const char *why)
{
    if (!r->why)
        r->why = why;
    return 1;
}

json_t *consul_parse(struct bytes body, const char **why)
{
    json_error_t error;
    json_t *json = NULL;

    if (body.len <= CONSUL_BODY_MAX)
        json = json_loadb((const char *)body.data, body.len, JSON_REJECT_DUPLICATES, &error);
    if (!json)
        *why =
            body.len > CONSUL_BODY_MAX ? "the body is too long" : "the body is not a JSON object";
    return json;
}

/* "ServiceID", "serviceid" and "service_id" are equivalent. */
static bool is_same_name(const char *key, const char *name)
{
    for (; *key; key++) {
        if (*key == '_')
            continue;
        if (tolower((unsigned char)*key) != tolower((unsigned char)*name))
            return false;
        name++;
    }
    return *name == '\0';
}

json_t *consul_get_field(json_t *object, const char *name)
{
    const char *key;
    json_t *value;

    json_object_foreach(object, key, value)
    {
        if (is_same_name(key, name))
            return json_is_null(value) ? NULL : value;
    }
    return NULL;
}

int consul_read_text(struct consul_reader *r, json_t *value, size_t max, struct bytes *ret)
{
    if (!json_is_string(value))
        return consul_refuse(
            r, "Name, ID, Address, Tags, Meta and the fields of a check must be strings");
    struct bytes text = bytes_of(json_string_value(value), json_string_length(value));

    if (text.len > max || !wire_text_ok(text))
        return consul_refuse(r, "a string is too long, or has invalid characters");
    *ret = arena_bytes(r->mem, text);
    return 0;
}

int consul_read_member(struct consul_reader *r, json_t *object, const char *name, size_t max,
                       struct bytes *ret)
{
    json_t *value = consul_get_field(object, name);

    return value ? consul_read_text(r, value, max, ret) : 0;
}

/* Go's durations are in nanoseconds, but Consul interprets very small numbers as seconds. */
static kith_time number_to_us(json_int_t number)
{
    return number < 1000 ? number * KITH_SEC : number / 1000;
}

int consul_read_duration(struct consul_reader *r, json_t *object, const char *name,
                         uint32_t *ret_ms)
{
    json_t *value = consul_get_field(object, name);
    kith_time us = 0;

    if (!value || (json_is_string(value) && json_string_length(value) == 0))
        return 0;
    if (json_is_integer(value) && json_integer_value(value) >= 0)
        us = number_to_us(json_integer_value(value));
    else if (!json_is_string(value) ||
             read_duration(bytes_of(json_string_value(value), json_string_length(value)), &us))
        return consul_refuse(
            r, "TTL, LockDelay and DeregisterCriticalServiceAfter must be durations such as 10s "
               "or 5m");
    if (us / KITH_MS > UINT32_MAX)
        return consul_refuse(
            r, "TTL, LockDelay and DeregisterCriticalServiceAfter are limited to 49 days");
    *ret_ms = (uint32_t)(us / KITH_MS);
    return 0;
}

int consul_read_unsigned(struct consul_reader *r, json_t *object, const char *name, uint64_t *ret)
{
    json_t *value = consul_get_field(object, name);

    if (!value)
        return 0;
    if (!json_is_integer(value) || json_integer_value(value) < 0)
        return consul_refuse(r, "Index and Flags must be numbers");
    *ret = (uint64_t)json_integer_value(value);
    return 0;
}
