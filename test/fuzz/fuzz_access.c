/* Inputs of access control: role and issuer files, Consul policies, tokens, ID tokens and keys. Accepted input must
 * fit into a record, and a role must survive a write and read round trip. */
#include "api/consul/policy.h"
#include "api/http/jwt.h"
#include "api/oidc/issuer.h"
#include "core/auth/bearer.h"
#include "formats/spec/issuer_file.h"
#include "formats/spec/role_file.h"

#include <assert.h>

/* {"alg":"ES256"}, {} and 64 bytes: so the input is read as keys, too. */
#define SIGNED                                                                                     \
    "eyJhbGciOiJFUzI1NiJ9.e30.AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQ"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_roles(struct bytes text, struct arena *mem)
{
    struct put_roles put = {0}, again = {0};
    struct spec_errors errors;
    struct wire_error why;
    struct buf out = {0};

    spec_errors_init(&errors, "fuzz", text, mem);
    if (role_file_read(&put, text, mem, &errors) != 0 || !put.roles_n)
        return;
    assert(wire_check(&put_roles_struct, &put, &why) == 0);
    role_file_write(&out, &put.roles[0]);
    spec_errors_init(&errors, "fuzz", buf_bytes(&out), mem);
    if (role_file_read(&again, buf_bytes(&out), mem, &errors) == 0)
        assert(again.roles_n == 1 && again.roles[0].rules_n == put.roles[0].rules_n);
    buf_deinit(&out);
}

static void read_key_set(struct bytes text)
{
    json_t *set = json_loadb((const char *)text.data, text.len, 0, /* error= */ NULL);
    struct buf keys = {0}, why = {0};
    bool usable = oidc_public_keys(&keys, set, &why);

    assert(usable == (keys.len > 0) && usable == (why.len == 0) && keys.len <= LOGIN_ROW_KEYS_MAX);
    json_decref(set);
    buf_deinit(&keys);
    buf_deinit(&why);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes text = bytes_of(data, size);
    struct arena mem = {0};
    struct spec_errors errors;
    struct role_row role = {0};
    struct login_row issuer;
    struct wire_error err;
    struct key32 hash;
    const char *why;

    read_roles(text, &mem);
    read_key_set(text);
    spec_errors_init(&errors, "fuzz", text, &mem);
    (void)issuer_file_read(&issuer, text, &mem, &errors);
    if (!policy_read(&role, text, &mem))
        assert(wire_check(&role_row_struct, &role, &err) == 0);
    (void)bearer_hash_text(&hash, text, &(struct ulid){{1}});
    issuer =
        (struct login_row){.issuer = bytes_str("a"), .client_id = bytes_str("b"), .keys = text};
    assert(!jwt_check(text, &issuer, 0, &why) && why);
    assert(!jwt_check(bytes_str(SIGNED), &issuer, 0, &why) && why);
    arena_deinit(&mem);
    return 0;
}
