#ifndef KITH_HTTP_RIGHTS_H
#define KITH_HTTP_RIGHTS_H
/*
 * HTTP's door: who asks, and may he?
 *
 * A token comes as X-Consul-Token, as a bearer token, or as the parameter `token`; a browser that has signed in brings
 * a cookie instead (session.h), which counts for pages of this server only. This peer's own token (api_token.h) may do
 * everything. The holder of another one may do what its roles say (auth/authority.h): what is read here is decided and
 * filtered here, and the peer is asked in his name. Whoever brings none may read what is no secret, from this host; or,
 * where there is a role anonymous, do what that says. A token that nobody knows counts as none for such reads, unless
 * it looks like one of Kith's: clients of Consul bring what they were once given.
 *
 * Changes from other hosts are taken by TLS only, since the token would go over the network in the clear. No page of
 * another site changes anything, whatever it has got, nor opens a WebSocket, which its browser would let it read. By a
 * name that is not this server's (allowed_hosts.h) nothing is answered without a token, also with --insecure: a page
 * may have sent that.
 *
 * Roles are looked at again whenever a handler is called and before each message of a stream, so whoever waits is
 * refused as soon as his token is.
 */
#include "http/exchange.h"

/* The peer is told of so many refusals a second, and of more only how many they were. */
#define RIGHTS_TOLD_PER_SECOND 20u
#define RIGHTS_TOLD_BURST      100u

/* Takes as long whatever it is. */
bool rights_is_own_token(const struct exchange *x, struct bytes is);
/* Who it is, by what he brings. 0, or 1: the answer is that it came to somebody else. */
int rights_identify(struct exchange *x);
/* Whether he may ask by this route at all. 0, or 1: the answer is that he may not. */
int rights_admit(struct exchange *x);

/* Around whatever reads for him: until rights_leave() the directory shows what he may see. Else why his token is not
 * good any more; then nothing is to be read. */
enum bearer_problem rights_enter(struct exchange *x);
void rights_leave(struct exchange *x);
/* The answer is that his token is not good. */
void rights_refuse_token(struct exchange *x, enum bearer_problem problem);
/* What the route needs, between these two. False: the answer is that he may not. */
bool rights_pass_route(struct exchange *x);

/* His question as the peer is to get it: in his name, in *out. False: as it is. */
bool rights_wrap(const struct exchange *x, struct buf *out);

/* ---- for handlers ---- */

/* False: the answer is that he may not. */
bool rights_need(struct exchange *x, enum access_right right, struct access_object object);
/* For an item of a list. False: it is to be left out, and the answer will say that something was. */
bool rights_show(struct exchange *x, enum access_right right, enum object_kind kind,
                 struct bytes name);
/* What he has brought, but for a cookie. */
struct bytes rights_token(const struct exchange *x);
/* Whether a secret may be taken from him where he is. False: the answer is that it may not. */
bool rights_may_sign_in(struct exchange *x);
/* The answer is that he gets no token. */
void rights_refuse_login(struct exchange *x, const char *why);
/* Of an open route: he is the holder of this token from now on, if it is good. */
enum bearer_problem rights_sign_in(struct exchange *x, struct bytes token);

#endif
