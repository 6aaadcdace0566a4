#include "core/audit/audit_head.h"

#include "core/pki/signed_note.h"
#include "lib/base/base64.h"

#define ORIGIN "kith/audit/"

void audit_head_derive_keys(struct sign_pair *ret, struct bytes secret, const struct ulid *node)
{
    struct key32 seed;

    keys_mac(&seed, secret, "kith audit heads", ulid_bytes(node));
    keys_make_sign_pair(ret, &seed);
    keys_wipe(&seed, sizeof(seed));
}

void audit_head_write(struct buf *out, const struct ulid *node, const struct audit_chain *chain,
                      int64_t wall_ms, const struct sign_pair *pair)
{
    struct buf name = {0}, text = {0};

    buf_printf(&name, ORIGIN "%s", ulid_text(node).s);
    buf_printf(&text, "%s\n%llu\n", buf_cstr(&name), (unsigned long long)chain->number);
    base64_print(&text, bytes_of(chain->hash.b, sizeof(chain->hash.b)), BASE64_STANDARD);
    buf_str(&text, "\nprev ");
    base64_print(&text, bytes_of(chain->prev.b, sizeof(chain->prev.b)), BASE64_STANDARD);
    buf_printf(&text, "\ntime %s\nkey ", audit_time_of(wall_ms).s);
    signed_note_print_key(&text, buf_bytes(&name), &pair->public_key);
    buf_byte(&text, '\n');
    signed_note_write(out, buf_bytes(&text), buf_bytes(&name), pair);
    buf_deinit(&text);
    buf_deinit(&name);
}

/* Consumes the next line and returns its text after `label`; empty if the label does not match. */
static struct bytes consume_line(struct bytes *rest, const char *label)
{
    struct bytes line, begin = bytes_str(label);

    if (!audit_line_next(rest, &line) || line.len <= begin.len || !bytes_starts(line, begin))
        return (struct bytes){0};
    return bytes_of(line.data + begin.len, line.len - begin.len - 1);
}

bool audit_head_read(struct audit_head *ret, struct bytes note)
{
    struct bytes rest = note, node = consume_line(&rest, ORIGIN);
    struct bytes name = bytes_of(note.data, sizeof(ORIGIN) - 1 + node.len);

    *ret = (struct audit_head){0};
    if (!node.len || ulid_parse(&ret->node, node) != 0 ||
        !audit_line_read_number(&ret->chain.number, consume_line(&rest, "")) ||
        !base64_read_exact(ret->chain.hash.b, sizeof(ret->chain.hash.b), consume_line(&rest, ""),
                           BASE64_STANDARD) ||
        !base64_read_exact(ret->chain.prev.b, sizeof(ret->chain.prev.b),
                           consume_line(&rest, "prev "), BASE64_STANDARD))
        return false;
    struct bytes time = consume_line(&rest, "time ");

    if (time.len != sizeof(ret->time.s) - 1)
        return false;
    for (size_t i = 0; i < time.len; i++) { /* the time is quoted in messages for users */
        if (time.data[i] <= ' ' || time.data[i] > 'Z')
            return false;
        ret->time.s[i] = (char)time.data[i];
    }
    return signed_note_read_key(&ret->key, consume_line(&rest, "key "), name) &&
           signed_note_verify(note, name, &ret->key);
}
