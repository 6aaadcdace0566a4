#include "cmd/bus_growing.h"

#include "cmd/kith_ask.h"
#include "wire/gen/key.h"

#include <stdlib.h>

#define KEY       "kith/messages/growing"
#define ANSWER_MS 2000

static bool is_done(struct kith *k, enum key_op_kind kind)
{
    struct key_op op = {.kind = kind, .key = bytes_str(KEY)};
    struct ask a =
        ask_once(k, WIRE_CHANGE_KEYS, &(struct change_keys){.ops = &op, .ops_n = 1}, ANSWER_MS);

    return a.result == KITH_CLIENT_OK && a.kind == WIRE_KEYS_CHANGED &&
           ((const struct keys_changed *)a.answer)->done;
}

void bus_growing_mark(struct kith *k, bool grows)
{
    (void)is_done(k, grows ? KEY_OP_KIND_SET : KEY_OP_KIND_DELETE);
}

bool bus_growing_told(struct kith *k, struct bytes name)
{
    if (getenv("KITH_MESSAGES") /* it has no peer to ask */ || !is_done(k, KEY_OP_KIND_GET))
        return false;
    kith_failed(BYTES_FMT " cannot be used while the message bus grows: try again in a moment. If "
                          "`kith messages grow` was interrupted, run it again",
                BYTES_ARG(name));
    return true;
}
