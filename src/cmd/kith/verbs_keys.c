/* The commands of the key-value store. */
#include "cmd/kith/cli_request.h"
#include "cmd/kith/object.h"
#include "cmd/kith/terminal.h"
#include "cmd/kith/verbs.h"
#include "core/wire/gen/key.h"
#include "formats/view/term_escape.h"
#include "formats/view/view_yaml.h"
#include "lib/base/base64.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

/* Prints the error and returns NULL on failure. */
static const struct keys_changed *send_key_op(struct kith *k, enum key_op_kind kind,
                                              struct bytes value, int *ret_status)
{
    struct key_op op = {
        .kind = kind, .key = bytes_str(kith_word(k, 0) ? kith_word(k, 0) : ""), .value = value};
    const struct keys_changed *response =
        cli_request(k, WIRE_CHANGE_KEYS, &(struct change_keys){.ops = &op, .ops_n = 1},
                    WIRE_KEYS_CHANGED, ret_status);

    if (!response || response->succeeded)
        return response;
    *ret_status =
        kith_failed_with("rejected", BYTES_FMT,
                         BYTES_ARG(response->errors_n ? response->errors[0].text
                                                      : bytes_str("the request has failed")));
    return NULL;
}

static json_t *key_to_json(struct kith *k, const struct key_info *info)
{
    const uint8_t *data = info->value.len ? info->value.data : (const uint8_t *)"";
    const char *encoded = base64_text(&k->mem, info->value);

    return json_pack("{s:o, s:o?, s:s}", "key", view_json_text(info->key), "value",
                     json_stringn((const char *)data, info->value.len), "value_base64", encoded);
}

static int cmd_kv_get(struct kith *k)
{
    int status;
    const struct keys_changed *found =
        send_key_op(k, KEY_OP_KIND_GET_OR_EMPTY, (struct bytes){0}, &status);

    if (!found)
        return status;
    if (!found->results_n || !found->results[0].index)
        return kith_failed_with("not_found", "there is no key %s", kith_word(k, 0));
    struct bytes value = found->results[0].value;

    if (object_is_requested(k)) {
        object_show(k, key_to_json(k, found->results));
    } else if (terminal_is_tty()) {
        term_escape_lines(&k->out, value);
        buf_byte(&k->out, '\n');
    } else {
        buf_append(&k->out, value.data, value.len);
    }
    return kith_print(k);
}

static int cmd_kv_put(struct kith *k)
{
    struct bytes value = bytes_str(kith_word(k, 1));
    int status;

    if (bytes_equal_str(value, "-")) {
        uint8_t *data = arena_alloc(&k->mem, KEY_OP_VALUE_MAX + 1);

        value = bytes_of(data, fread(data, 1, KEY_OP_VALUE_MAX + 1, stdin));
        if (ferror(stdin))
            return kith_failed("cannot read the standard input: %s", strerror(errno));
    }
    if (value.len > KEY_OP_VALUE_MAX)
        return kith_failed_with("rejected", "a value has at most %u KiB", KEY_OP_VALUE_MAX >> 10);
    (void)send_key_op(k, KEY_OP_KIND_SET, value, &status);
    return status;
}

static int cmd_kv_ls(struct kith *k)
{
    int status;
    const struct keys_changed *found =
        send_key_op(k, KEY_OP_KIND_GET_TREE, (struct bytes){0}, &status);

    if (!found)
        return status;
    json_t *all = json_array();

    for (uint32_t i = 0; i < found->results_n; i++) {
        if (object_is_requested(k)) {
            json_array_append_new(all, key_to_json(k, &found->results[i]));
        } else {
            term_escape_line(&k->out, found->results[i].key);
            buf_byte(&k->out, '\n');
        }
    }
    if (object_is_requested(k))
        object_show(k, json_incref(all));
    json_decref(all);
    return kith_print(k);
}

static int cmd_kv_rm(struct kith *k)
{
    int status;

    (void)send_key_op(k, KEY_OP_KIND_DELETE, (struct bytes){0}, &status);
    return status;
}

static const struct verb verbs[] = {
    {"kv get", "KEY", 1, 1, 0, "print the value of a key",
     "The read is consistent, so it needs a majority of the voters. A pipe or file gets the exact bytes.\n"
     "With -o json, `value` is null unless it is UTF-8, and `value_base64` is always set.\n",
     "kith kv get app/greeting", cmd_kv_get},
    {"kv put", "KEY VALUE|-", 2, 2, 0, "set the value of a key",
     "- reads the value from standard input. It has at most 512 KiB. Both sides of a partition accept\n"
     "writes, and the later one wins. Locks and conditional writes are in the HTTP API.\n",
     "kith kv put app/greeting hello", cmd_kv_put},
    {"kv ls", "[PREFIX]", 0, 1, 0, "list the keys with a prefix",
     "It needs a majority of the voters, and fails if the prefix has more than 1,024 keys or 512 KiB of\n"
     "values. -o json includes the values.\n",
     "kith kv ls app/", cmd_kv_ls},
    {"kv rm", "KEY", 1, 1, 0, "delete a key", "It also succeeds if the key does not exist.\n",
     "kith kv rm app/greeting", cmd_kv_rm},
};

const struct verb_table verbs_of_keys = {verbs, sizeof(verbs) / sizeof(*verbs)};

/* ---- sessions ---- */

int kith_sessions(struct kith *k)
{
    return cli_request_show(k, WIRE_GET_SESSIONS, &(struct get_sessions){0}, WIRE_SESSION_LIST,
                            VIEW_LIST);
}

int kith_end_session(struct kith *k)
{
    struct bytes id = bytes_str(kith_word(k, 0));
    struct end_session request;

    if (ulid_parse(&request.id, id) != 0)
        return kith_usage(k, "%s is not a session ID: `kith kv session ls` lists them",
                          kith_word(k, 0));
    return cli_request_show(k, WIRE_END_SESSION, &request, WIRE_SESSION_RESPONSE, VIEW_ONE);
}
