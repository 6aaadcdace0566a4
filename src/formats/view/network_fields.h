#ifndef KITH_VIEW_NETWORK_FIELDS_H
#define KITH_VIEW_NETWORK_FIELDS_H
/* The output fields of published ports, the firewall, the ingress and its certificates. */
#include "formats/view/column.h"

extern const struct columns port_columns, firewall_columns, ingress_columns, ingress_dns_columns,
    certificate_columns, certificate_imported_columns, https_columns;

#endif
