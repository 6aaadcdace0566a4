/* A node of Streamr says only how it is connected. What it earns stands in its operator's contract, whose
 * getSponsorshipsAndEarnings() returns (address[], uint256[], uint256) in the encoding of Solidity's ABI: words of 32
 * bytes, of which the first two say where each list begins, with its length. */
#include "addons/earn/adapter.h"
#include "addons/earn/raw_json.h"

#define SELECTOR    "0x2ebd89d1" /* the Keccak-256 of "getSponsorshipsAndEarnings()" begins so */
#define WORD_BYTES  32
#define WORD_DIGITS 64u
#define LOW_DIGITS  28u /* more than any amount has */
#define ID_DIGITS   13u /* of an address: enough to tell it from the others */

static bool take_info(struct poll *p, struct bytes json)
{
    p->reading.peers = poll_count(p, poll_member(p, json, "controlLayer"), "neighborCount");
    return true;
}

static void call(struct buf *path, struct buf *body, const struct poll *p)
{
    (void)path;
    buf_printf(body,
               "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"eth_call\",\"params\":"
               "[{\"to\":\"%s\",\"data\":\"" SELECTOR "\"},\"latest\"]}",
               p->account->contract);
}

/* The last `digits` of a word; negative: there is no such word. */
static money word_end(struct bytes words, money number, size_t digits)
{
    money ret = 0;

    if (number < 0 || number >= (money)(words.len / WORD_DIGITS))
        return -1;
    const uint8_t *end = words.data + ((size_t)number + 1) * WORD_DIGITS;

    for (const uint8_t *at = end - digits; at < end; at++) {
        int letter = *at | 0x20;

        if (!(*at >= '0' && *at <= '9') && !(letter >= 'a' && letter <= 'f'))
            return -1;
        ret = ret * 16 + (*at <= '9' ? *at - '0' : letter - 'a' + 10);
    }
    return ret;
}

/* Negative also where it is too large. */
static money word(struct bytes words, money number)
{
    money ret = word_end(words, number, LOW_DIGITS);

    for (size_t i = 0; ret >= 0 && i < WORD_DIGITS - LOW_DIGITS; i++) {
        if (words.data[(size_t)number * WORD_DIGITS + i] != '0')
            return -1;
    }
    return ret;
}

static bool take_stakes(struct poll *p, struct bytes words)
{
    struct reading *r = &p->reading;
    money ids = word(words, 0), sums = word(words, 1);

    if (ids % WORD_BYTES || sums % WORD_BYTES)
        return false;
    ids /= WORD_BYTES;
    sums /= WORD_BYTES;
    money n = word(words, ids);

    if (n > STAKES_MAX)
        text_keep_printf(p->trouble, sizeof(p->trouble),
                         "the operator has more than %d sponsorships, which exceeds the limit",
                         STAKES_MAX);
    if (n < 0 || n > STAKES_MAX || word(words, sums) != n)
        return false;
    for (int i = 1; i <= n; i++) {
        struct stake s = {(int64_t)word_end(words, ids + i, ID_DIGITS), word(words, sums + i)};

        if (s.id < 0 || s.owed < 0 || !poll_add_money(&r->owed, s.owed))
            return false;
        r->stakes[r->stakes_n++] = s;
    }
    return true;
}

static bool take_earnings(struct poll *p, struct bytes json)
{
    struct bytes result = raw_text(poll_member(p, json, "result"), &p->mem);

    text_keep(p->reading.node, sizeof(p->reading.node), bytes_str(p->account->contract));
    if (!raw_is_null(poll_member(p, json, "error")) || bytes_equal_str(result, "0x")) {
        text_keep_printf(p->trouble, sizeof(p->trouble),
                         "the chain's RPC did not answer the call: is %s an operator's contract?",
                         p->account->contract);
        return false;
    }
    return bytes_starts(result, bytes_str("0x")) &&
           take_stakes(p, bytes_of(result.data + 2, result.len - 2));
}

static const struct adapter_step steps[] = {
    {"/info", .take = take_info, .optional = true},
    {"", call, take_earnings, .of_chain = true},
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
