/* `kith service register` and `kith service deregister`, for endpoints that Kith did not start. */
#include "cmd/kith/cli_request.h"
#include "formats/spec/units.h"

#include <string.h>

#define TAGS_MAX REGISTER_ENDPOINT_TAGS_MAX_ITEMS

/* Parses ADDR:PORT, [ADDR]:PORT or :PORT. Returns false for other text. */
static bool read_endpoint(const char *text, struct bytes *ret_addr, uint64_t *ret_port)
{
    const char *colon = strrchr(text, ':');

    if (!colon || units_parse_uint(bytes_str(colon + 1), ret_port) || *ret_port == 0 ||
        *ret_port > UINT16_MAX)
        return false;
    size_t len = (size_t)(colon - text);

    if (len >= 2 && text[0] == '[' && text[len - 1] == ']')
        *ret_addr = bytes_of(text + 1, len - 2);
    else if (memchr(text, ':', len))
        return false; /* IPv6 without brackets makes the port ambiguous */
    else
        *ret_addr = bytes_of(text, len);
    return true;
}

int kith_register(struct kith *k)
{
    const struct args *a = &k->args;
    struct bytes tags[TAGS_MAX];
    struct bound_port port = {
        .name = bytes_str(a->text[FLAG_PORT_NAME] ? a->text[FLAG_PORT_NAME] : "port")};
    struct register_endpoint request = {.service = bytes_str(kith_word(k, 0)), .tags = tags};
    uint64_t number;

    if (!read_endpoint(kith_word(k, 1), &request.addr, &number))
        return kith_usage(k, "'%s' is not an endpoint: expected ADDR:PORT, such as 10.0.0.7:5432",
                          kith_word(k, 1));
    port.port = (uint16_t)number;
    request.ports = &port;
    request.ports_n = 1;
    if (a->text[FLAG_ID])
        request.name = bytes_str(a->text[FLAG_ID]);
    for (uint32_t i = 0; i < a->list_n[FLAG_TAG]; i++)
        tags[request.tags_n++] = bytes_str(a->list[FLAG_TAG][i]);
    if (args_has(a, FLAG_TTL)) {
        if (a->number[FLAG_TTL] > UINT32_MAX)
            return kith_usage(k,
                              "--ttl is too long: omit it for a registration that does not expire");
        request.ttl_ms = (uint32_t)a->number[FLAG_TTL];
    }
    int status = cli_parse_ack(k, &request.ack);

    return status
               ? status
               : cli_request_show(k, WIRE_REGISTER_ENDPOINT, &request, WIRE_REGISTERED, VIEW_ONE);
}

int kith_deregister(struct kith *k)
{
    struct deregister_endpoint request = {.name = bytes_str(kith_word(k, 0))};

    int status = cli_parse_ack(k, &request.ack);

    return status
               ? status
               : cli_request_show(k, WIRE_DEREGISTER_ENDPOINT, &request, WIRE_REGISTERED, VIEW_ONE);
}
