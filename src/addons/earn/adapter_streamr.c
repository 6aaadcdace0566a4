/* A Streamr node reports only its connectivity. Its earnings are in its operator's contract, whose
 * getSponsorshipsAndEarnings() returns (address[], uint256[], uint256) in Solidity's ABI encoding: words of 32
 * bytes, the first two of which are the offsets of the length-prefixed lists. */
#include "addons/earn/adapter.h"
#include "addons/earn/raw_json.h"

/* First 4 bytes of the Keccak-256 of "getSponsorshipsAndEarnings()". */
#define SELECTOR    "0x2ebd89d1"
#define WORD_BYTES  32
#define WORD_DIGITS 64u
#define LOW_DIGITS  28u /* Hex digits; enough for any amount. */
#define ID_DIGITS   13u /* Hex digits of an address, enough to identify it. */

static bool parse_info(struct poll *p, struct bytes json)
{
    p->reading.peers =
        poll_read_count(p, poll_json_member(p, json, "controlLayer"), "neighborCount");
    return true;
}

static void build_eth_call(struct buf *path, struct buf *body, const struct poll *p)
{
    (void)path;
    buf_printf(body,
               "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"eth_call\",\"params\":"
               "[{\"to\":\"%s\",\"data\":\"" SELECTOR "\"},\"latest\"]}",
               p->account->contract);
}

/* Parses the last `digits` hex digits of a word. Negative if the word is missing or invalid. */
static money read_word_tail(struct bytes words, money index, size_t digits)
{
    money ret = 0;

    if (index < 0 || index >= (money)(words.len / WORD_DIGITS))
        return -1;
    const uint8_t *end = words.data + ((size_t)index + 1) * WORD_DIGITS;

    for (const uint8_t *at = end - digits; at < end; at++) {
        int letter = *at | 0x20;

        if (!(*at >= '0' && *at <= '9') && !(letter >= 'a' && letter <= 'f'))
            return -1;
        ret = ret * 16 + (*at <= '9' ? *at - '0' : letter - 'a' + 10);
    }
    return ret;
}

/* Parses a whole word. Also negative if the value is too large. */
static money read_word(struct bytes words, money index)
{
    money ret = read_word_tail(words, index, LOW_DIGITS);

    for (size_t i = 0; ret >= 0 && i < WORD_DIGITS - LOW_DIGITS; i++) {
        if (words.data[(size_t)index * WORD_DIGITS + i] != '0')
            return -1;
    }
    return ret;
}

static bool parse_stakes(struct poll *p, struct bytes words)
{
    struct reading *r = &p->reading;
    money ids = read_word(words, 0), sums = read_word(words, 1);

    if (ids % WORD_BYTES || sums % WORD_BYTES)
        return false;
    ids /= WORD_BYTES;
    sums /= WORD_BYTES;
    money n = read_word(words, ids);

    if (n > STAKES_MAX)
        text_sanitize_printf(p->error, sizeof(p->error),
                             "the operator has more than %d sponsorships, which exceeds the limit",
                             STAKES_MAX);
    if (n < 0 || n > STAKES_MAX || read_word(words, sums) != n)
        return false;
    for (int i = 1; i <= n; i++) {
        struct stake s = {(int64_t)read_word_tail(words, ids + i, ID_DIGITS),
                          read_word(words, sums + i)};

        if (s.id < 0 || s.owed < 0 || !poll_add_money(&r->owed, s.owed))
            return false;
        r->stakes[r->stakes_n++] = s;
    }
    return true;
}

static bool parse_earnings(struct poll *p, struct bytes json)
{
    struct bytes result = raw_text(poll_json_member(p, json, "result"), &p->mem);

    text_sanitize(p->reading.node, sizeof(p->reading.node), bytes_str(p->account->contract));
    if (!raw_is_null(poll_json_member(p, json, "error")) || bytes_equal_str(result, "0x")) {
        text_sanitize_printf(
            p->error, sizeof(p->error),
            "the chain's RPC did not answer the call: is %s an operator's contract?",
            p->account->contract);
        return false;
    }
    return bytes_starts(result, bytes_str("0x")) &&
           parse_stakes(p, bytes_of(result.data + 2, result.len - 2));
}

static const struct adapter_step steps[] = {
    {"/info", .parse = parse_info, .optional = true},
    {"", build_eth_call, parse_earnings, .to_chain = true},
    {0},
};

const struct adapter adapter_streamr = {.name = "streamr",
                                        .currency = {"DATA", 18},
                                        .counter = COUNTS_STAKES,
                                        .quality = "exact",
                                        .secret = SECRET_OPTIONAL,
                                        .scheme = "bearer ",
                                        .every_s = 60,
                                        .steps = steps};
