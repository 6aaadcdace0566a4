#ifndef KITH_VIEW_ACCESS_FIELDS_H
#define KITH_VIEW_ACCESS_FIELDS_H
/* The output fields of roles, tokens, issuers, secrets and the cluster's keys. */
#include "formats/view/column.h"

extern const struct columns role_columns, access_token_columns, may_told_columns,
    identity_told_columns, issuer_columns, secret_columns, rotation_columns;

#endif
