#include "api/oidc/issuer.h"

#include "core/wire/gen/access.h"

#include <stdlib.h>
#include <string.h>

/* A remote issuer must not be able to direct requests at this machine's plain HTTP ports. */
static bool check_endpoints(const json_t *metadata, const char *issuer, struct buf *why)
{
    static const char *const names[] = {"authorization_endpoint", "token_endpoint", "jwks_uri"};

    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        const char *url = oidc_get_string(metadata, names[i]);

        if (!*url || bytes_starts(bytes_str(url), bytes_str("https://")) ||
            (oidc_is_loopback(issuer) && oidc_is_loopback(url)))
            continue;
        buf_printf(why, "the %s of the issuer at %s does not begin with https://", names[i],
                   issuer);
        return false;
    }
    return true;
}

json_t *oidc_discover(const char *issuer, struct buf *why)
{
    size_t len = strlen(issuer);
    struct buf url = {0};

    buf_append(&url, issuer, len - (len && issuer[len - 1] == '/'));
    buf_str(&url, "/.well-known/openid-configuration");
    json_t *metadata = oidc_fetch(&(struct oidc_request){.url = buf_cstr(&url)}, why);

    buf_deinit(&url);
    if (!metadata)
        return NULL;
    if (strcmp(oidc_get_string(metadata, "issuer"), issuer) != 0)
        buf_printf(why,
                   "the issuer at %s identifies itself as '%s': its url must match that exactly",
                   issuer, oidc_get_string(metadata, "issuer"));
    else if (check_endpoints(metadata, issuer, why))
        return metadata;
    json_decref(metadata);
    return NULL;
}

/* ---- keys ---- */

static json_t *extract_public_keys(const json_t *set)
{
    static const char *const names[] = {"kty", "kid", "use", "alg", "crv", "n", "e", "x", "y"};
    json_t *keys = json_array(), *key;
    size_t i;

    json_array_foreach(json_object_get(set, "keys"), i, key)
    {
        json_t *part = json_object();

        for (size_t k = 0; k < sizeof(names) / sizeof(names[0]); k++)
            (void)json_object_set(part, names[k], json_object_get(key, names[k]));
        if (*oidc_get_string(part, "n") || *oidc_get_string(part, "x"))
            json_array_append(keys, part);
        json_decref(part);
    }
    return keys;
}

bool oidc_public_keys(struct buf *out, const json_t *set, struct buf *why)
{
    json_t *kept = json_pack("{s:o}", "keys", extract_public_keys(set));
    char *text =
        json_array_size(json_object_get(kept, "keys")) ? json_dumps(kept, JSON_COMPACT) : NULL;
    bool usable = text && strlen(text) <= LOGIN_ROW_KEYS_MAX;

    if (usable)
        buf_str(out, text);
    else if (text)
        buf_printf(why, "the issuer's keys are larger than %d KiB", LOGIN_ROW_KEYS_MAX / 1024);
    else
        buf_str(why, "the issuer's keys are not a JWK set with a public key");
    free(text);
    json_decref(kept);
    return usable;
}

bool oidc_fetch_keys(struct buf *out, const json_t *metadata, long *ret_max_age_s, struct buf *why)
{
    json_t *set = oidc_fetch(&(struct oidc_request){.url = oidc_get_string(metadata, "jwks_uri"),
                                                    .ret_max_age_s = ret_max_age_s},
                             why);
    bool usable = set && oidc_public_keys(out, set, why);

    json_decref(set);
    return usable;
}

/* ---- authorization codes ---- */

static bool supports_auth_method(const json_t *metadata, const char *method)
{
    const json_t *one;
    size_t i;

    json_array_foreach(json_object_get(metadata, "token_endpoint_auth_methods_supported"), i, one)
    {
        if (json_is_string(one) && strcmp(json_string_value(one), method) == 0)
            return true;
    }
    return false;
}

static void wipe_and_free(struct buf *secret)
{
    if (secret->len)
        explicit_bzero(secret->data, secret->len);
    buf_deinit(secret);
}

bool oidc_redeem(struct buf *out, const json_t *metadata, const struct oidc_grant *grant,
                 struct buf *why)
{
    struct oidc_request request = {.url = oidc_get_string(metadata, "token_endpoint")};
    struct buf form = {0}, user = {0}, password = {0};

    oidc_add_field(&form, "grant_type", "authorization_code");
    oidc_add_field(&form, "code", grant->code);
    oidc_add_field(&form, "redirect_uri", grant->redirect_uri);
    oidc_add_field(&form, "code_verifier", grant->verifier);
    if (grant->secret && (supports_auth_method(metadata, "client_secret_basic") ||
                          !supports_auth_method(metadata, "client_secret_post"))) {
        oidc_encode(&user, grant->client); /* RFC 6749, 2.3.1 */
        oidc_encode(&password, grant->secret);
        request.user = buf_cstr(&user);
        request.password = buf_cstr(&password);
    } else {
        oidc_add_field(&form, "client_id", grant->client);
        if (grant->secret)
            oidc_add_field(&form, "client_secret", grant->secret);
    }
    request.body = buf_cstr(&form);
    json_t *response = oidc_fetch(&request, why);
    bool found = *oidc_get_string(response, "id_token") != '\0';

    buf_str(out, oidc_get_string(response, "id_token"));
    if (response && !found)
        buf_str(
            why,
            "the issuer returned no ID token: check that the client is an OpenID Connect client");
    json_decref(response);
    wipe_and_free(&form);
    wipe_and_free(&password);
    buf_deinit(&user);
    return found;
}
