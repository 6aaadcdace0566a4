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

/* Under which a name stands at its peer. */
struct ulid registrar_id(struct bytes name);
/* service@addr:port, as far as they are given: of one that was given no name. Its id comes from that, so an IPv6
 * address stands without brackets, as it always has. */
struct bytes registrar_name(const struct registration_row *row, struct arena *mem);
/* Of this name, or without one the one that has this check; NULL: there is none. */
const struct registration *registrar_meant(const struct endpoint_set *ep, const struct context *c,
                                           struct bytes name, struct bytes check);

void registrar_register(struct endpoint_set *ep, struct context *c, struct turn *t,
                        const struct incoming *in);
/* `register_endpoints`: all are looked at before the first is written. */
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
void registrar_move(struct endpoint_set *ep, struct context *c, struct turn *t);

#endif
