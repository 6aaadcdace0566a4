#ifndef KITH_REMOTE_REMOTE_FIREWALL_H
#define KITH_REMOTE_REMOTE_FIREWALL_H
/* What `kith setup USER@HOST` does about ufw, firewalld and `kith cluster firewall`. Private to src/client/remote. */
#include "client/remote/provision.h"

/* Has each host inspect itself, after it has opened its firewall if the user asked for that. Prints its warnings. */
bool remote_firewall_inspect(struct provision *p);

/* Call after the paths are tested. Prints the commands for missing rules. They are only a warning for a host that the
 * others reach, because its administrator may have written narrower rules. */
bool remote_firewall_review(struct provision *p);

/* If `kith cluster firewall` is on, opens it for a while to the hosts that are to join or may move. */
bool remote_firewall_admit(struct provision *p);

#endif
