#ifndef KITH_CONTROL_REGISTRAR_H
#define KITH_CONTROL_REGISTRAR_H
/*
 * Handles the requests of clients that register endpoints with this host (registration.h): `register_endpoint`,
 * `register_endpoints`, `report_endpoint`, `check_endpoint` and `deregister_endpoint`. It decides what is refused,
 * which id a name has, and what is written. The response waits until the row is on disk, and for other hosts if the
 * client requests that (confirm.h).
 */
#include "core/state/turn.h"

struct context;
struct endpoint_set;
struct registration;

/* Returns the id of the registration with this name. Ids are unique only within a host. */
struct ulid registrar_id_of_name(struct bytes name);
/* Returns the default name, service@addr[:port]. The id derives from it, so the format must not change: IPv6
 * addresses have no brackets. */
struct bytes registrar_default_name(const struct registration_row *row, struct arena *mem);
/* Finds a local registration by name or, if `name` is empty, by the ID of one of its checks. Returns NULL if there
 * is none. */
const struct registration *registrar_resolve(const struct endpoint_set *ep, const struct context *c,
                                             struct bytes name, struct bytes check);

void registrar_register(struct endpoint_set *ep, struct context *c, struct turn *t,
                        const struct incoming *in);
/* Handles `register_endpoints`. Validates all entries before writing the first. */
void registrar_register_all(struct endpoint_set *ep, struct context *c, struct turn *t,
                            const struct incoming *in);
void registrar_report(struct endpoint_set *ep, struct context *c, struct turn *t,
                      const struct incoming *in);
void registrar_check(struct endpoint_set *ep, struct context *c, struct turn *t,
                     const struct incoming *in);
void registrar_deregister(struct endpoint_set *ep, struct context *c, struct turn *t,
                          const struct incoming *in);

/*
 * Updates registrations when their host starts with a different address. A registration without an explicit address
 * follows the host. One that explicitly names the previous address follows too once the host no longer has that
 * address, since it would otherwise be unreachable. While the host still has it, the registration is unchanged.
 * Call it at the start, once the stored members and this host's registrations are loaded.
 */
void registrar_update_addresses(struct endpoint_set *ep, struct context *c, struct turn *t);

#endif
