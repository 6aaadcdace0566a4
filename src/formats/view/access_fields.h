#ifndef KITH_VIEW_ACCESS_FIELDS_H
#define KITH_VIEW_ACCESS_FIELDS_H
/* The table columns and JSON fields (column.h) of roles, access tokens, login issuers, secrets and rotations of the
 * cluster's keys. */
#include "formats/view/column.h"

/* permission_response is the result of a permission check, and identity_response is the caller's identity. */
extern const struct columns role_columns, access_token_columns, permission_response_columns,
    identity_response_columns, issuer_columns, secret_columns, rotation_columns, user_key_columns;

#endif
