#include "addons/earn/daemon/earn_api.h"

#include "addons/earn/raw_json.h"
#include "core/state/hash.h"
#include "lib/base/base64.h"
#include "lib/os/file.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LINE_MAX_BYTES 4096
#define KEY_NAME_SIZE  160

void api_read_line(struct buf *ret, const char *path)
{
    if (file_read(ret, path, LINE_MAX_BYTES) != 0)
        buf_reset(ret);
    ret->len = strcspn(buf_cstr(ret), " \t\r\n");
}

/* ---- requests ---- */

json_t *api_parse_response(const struct api *a)
{
    return a->fetch.body.len ? json_loadb((const char *)a->fetch.body.data, a->fetch.body.len,
                                          JSON_DECODE_ANY, NULL)
                             : NULL;
}

json_t *api_parse_if_ok(struct api *a, long status)
{
    return status == 200 ? api_parse_response(a) : NULL;
}

const char *api_json_text(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));

    return text ? text : "";
}

int64_t api_json_number(const json_t *object, const char *name)
{
    return json_integer_value(json_object_get(object, name));
}

static void set_request_error(struct api *a)
{
    json_t *response = api_parse_response(a);
    const char *text = api_json_text(json_object_get(response, "error"), "text");

    if (!a->fetch.status)
        text_sanitize_printf(a->why, sizeof(a->why), "cannot query kithd at %s: %s", a->config->url,
                             a->fetch.why);
    else if (a->fetch.status == 403 && !a->config->token &&
             access(a->config->token_file, R_OK) != 0)
        text_sanitize_printf(a->why, sizeof(a->why),
                             "this needs the token in %s, which you cannot read",
                             a->config->token_file);
    else
        text_sanitize(a->why, sizeof(a->why), *text ? bytes_str(text) : a->fetch.body);
    json_decref(response);
}

long api_request(struct api *a, const char *method, struct bytes body, const char *path, ...)
{
    struct buf url = {0}, token = {0}, bearer = {0};
    va_list args;

    buf_str(&url, a->config->url);
    va_start(args, path);
    buf_vprintf(&url, path, args);
    va_end(args);
    if (a->config->token)
        buf_str(&token, a->config->token);
    else /* reread for each request, because the token may have been renewed */
        api_read_line(&token, a->config->token_file);
    buf_printf(&bearer, "Bearer %s", buf_cstr(&token));
    fetch_blocking(&a->fetch,
                   &(struct fetch_request){.method = method,
                                           .url = buf_cstr(&url),
                                           .authorization = token.len ? buf_cstr(&bearer) : NULL,
                                           .body = body,
                                           .timeout_us = API_TIMEOUT_US});
    if (a->fetch.status / 100 != 2)
        set_request_error(a);
    buf_deinit(&url);
    buf_deinit(&token);
    buf_deinit(&bearer);
    return a->fetch.status;
}

/* ---- keys ---- */

static void decode_value(struct buf *ret, const json_t *entry)
{
    buf_reset(ret);
    (void)base64_read(ret, bytes_str(api_json_text(entry, "Value")), BASE64_STANDARD);
}

int key_get(struct api *a, const char *name, struct buf *ret, uint64_t *ret_index)
{
    long status = api_request(a, "GET", (struct bytes){0}, EARN_KEYS "%s", name);
    json_t *entries = api_parse_if_ok(a, status);

    decode_value(ret, json_array_get(entries, 0));
    if (ret_index)
        *ret_index = (uint64_t)api_json_number(json_array_get(entries, 0), "ModifyIndex");
    json_decref(entries);
    return status == 200 ? 0 : status == 404 ? KEY_ABSENT : KEY_FAILED;
}

json_t *key_get_json(struct api *a, const char *name)
{
    return api_parse_if_ok(a, api_request(a, "GET", (struct bytes){0}, EARN_KEYS "%s?raw", name));
}

json_t *key_get_dir(struct api *a, const char *directory)
{
    long status = api_request(a, "GET", (struct bytes){0}, EARN_KEYS "%s/?recurse", directory);
    json_t *entries = api_parse_if_ok(a, status), *entry;
    json_t *ret = entries || status == 404 ? json_object() : NULL;
    struct buf value = {0};
    size_t i;

    json_array_foreach(entries, i, entry)
    {
        const char *name = strrchr(api_json_text(entry, "Key"), '/');

        decode_value(&value, entry);
        if (name)
            json_object_set_new(ret, name + 1, json_string(buf_cstr(&value)));
    }
    buf_deinit(&value);
    json_decref(entries);
    return ret;
}

int key_put(struct api *a, const char *name, struct bytes value, uint64_t index)
{
    long status = index == KEY_ANY
                      ? api_request(a, "PUT", value, EARN_KEYS "%s", name)
                      : api_request(a, "PUT", value, EARN_KEYS "%s?cas=%" PRIu64, name, index);

    if (status != 200)
        return KEY_FAILED;
    if (bytes_starts(a->fetch.body, bytes_str("true")))
        return 0;
    text_sanitize_printf(a->why, sizeof(a->why), "another host has changed kith/earn/%s meanwhile",
                         name);
    return KEY_CHANGED;
}

int key_put_json(struct api *a, const char *name, const json_t *value, uint64_t index)
{
    char *text = json_dumps(value, JSON_COMPACT);
    int r = key_put(a, name, bytes_str(text), index);

    free(text);
    return r;
}

int key_put_stored(struct api *a, const char *name, const struct stored_field *fields,
                   const void *value, uint64_t index)
{
    struct buf text = {0};

    stored_write(&text, fields, value);
    int r = key_put(a, name, buf_bytes(&text), index);

    buf_deinit(&text);
    return r;
}

void api_publish(struct api *a, const char *what, json_t *value)
{
    char *text = json_dumps(value, JSON_COMPACT);

    api_request(a, "POST", bytes_str(text), "/api/v1/topics/earn/%s", what);
    free(text);
    json_decref(value);
}

bool books_get(struct api *a, const struct terms *settings, struct cashbook *ret)
{
    json_t *all = key_get_dir(a, "books");

    for (size_t i = 0; all && i < settings->accounts_n; i++) {
        const struct account *account = &settings->accounts[i];

        stored_read(&ret[i], sizeof(*ret), cashbook_fields,
                    bytes_str(api_json_text(all, account->name)));
        /* Left over from an account that was removed during a poll. */
        if (ret[i].account != account->id)
            ret[i] = (struct cashbook){.account = account->id};
    }
    json_decref(all);
    return all != NULL;
}

bool book_put(struct api *a, const char *name, const struct cashbook *b)
{
    char key[KEY_NAME_SIZE];

    snprintf(key, sizeof(key), "books/%s", name);
    return key_put_stored(a, key, cashbook_fields, b, KEY_ANY) == 0;
}

/* ---- hosts ---- */

json_t *api_list_hosts(struct api *a)
{
    long status = api_request(a, "GET", (struct bytes){0},
                              "/api/v1/instances?service=" EARN_SERVICE
                              "&state=running&fields=node_name,node_state");
    json_t *all = api_parse_if_ok(a, status), *instance, *ret = all ? json_array() : NULL;
    size_t i;

    json_array_foreach(all, i, instance)
    {
        const char *state = api_json_text(instance, "node_state");

        if (strcmp(state, "alive") == 0 || strcmp(state, "suspect") == 0)
            json_array_append_new(ret, json_string(api_json_text(instance, "node_name")));
    }
    json_decref(all);
    return ret;
}

const char *api_pick_host(const json_t *hosts, const char *key)
{
    const char *best = "";
    const json_t *host;
    uint64_t highest = 0;
    size_t i;

    json_array_foreach(hosts, i, host)
    {
        uint64_t score = hash64_pair(bytes_str(key), bytes_str(json_string_value(host)));

        if (score >= highest) {
            highest = score;
            best = json_string_value(host);
        }
    }
    return best;
}
