#ifndef KITH_RUNNER_FLOATING_H
#define KITH_RUNNER_FLOATING_H
/*
 * `kith-run address ADDRESS PORT INTERFACE HOOK`: holds a floating address on this host. It is the program of a service
 * with `partition: quorum` (core/control/network/floating_service.h), so the lease decides which host that is.
 * INTERFACE and HOOK may be empty.
 *
 * The address is added with a short lifetime, which is renewed each second. The kernel therefore removes it when this
 * process is killed, and a successor waits that lifetime out before it adds the address.
 *
 * It exits with status 1 when the ingress on PORT of this host is not healthy, so that another host takes over.
 */

int floating_run(char **argv);

#endif
