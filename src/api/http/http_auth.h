#ifndef KITH_HTTP_HTTP_AUTH_H
#define KITH_HTTP_HTTP_AUTH_H
/*
 * Authentication and authorization of HTTP requests.
 *
 * A token arrives as X-Consul-Token, as a bearer token, or as the parameter `token`. A signed-in browser sends a cookie
 * instead (session.h), which is valid only for this server's pages. The host token (api_token.h) has all permissions.
 * Other tokens have those of their roles (core/auth/authority.h): local reads are authorized and filtered here, and
 * requests to the peer carry the client's identity. A client without a token may read what is not secret, from this
 * host only; if the role anonymous exists, it has that role's permissions. For such reads an unknown token is treated
 * as none unless it looks like one of Kith's, because Consul clients send whatever they were configured with.
 *
 * Changes from other hosts require TLS, since the token would cross the network unencrypted. Cross-site pages can never
 * make changes, or open a WebSocket, which their browser would let them read. A request for a name that is not this
 * server's (allowed_hosts.h) needs a token even with --insecure, because a web page may have sent it.
 *
 * Roles are checked again at each call of a handler and before each message of a stream, so revoking a token also
 * affects waiting clients.
 */
#include "api/http/exchange.h"

/* The peer is told of so many refusals a second, and of more only how many they were. */
#define HTTP_AUTH_TOLD_PER_SECOND 20u
#define HTTP_AUTH_TOLD_BURST      100u

/* Takes as long whatever it is. */
bool http_auth_is_own_token(const struct exchange *x, struct bytes is);
/* Who it is, by what he brings. 0, or 1: the answer is that it came to somebody else. */
int http_auth_identify(struct exchange *x);
/* Whether he may ask by this route at all. 0, or 1: the answer is that he may not. */
int http_auth_admit(struct exchange *x);

/* Around whatever reads for him: until http_auth_leave() the directory shows what he may see. Else why his token is not
 * good any more; then nothing is to be read. */
enum bearer_problem http_auth_enter(struct exchange *x);
void http_auth_leave(struct exchange *x);
/* The answer is that his token is not good. */
void http_auth_refuse_token(struct exchange *x, enum bearer_problem problem);
/* What the route needs, between these two. False: the answer is that he may not. */
bool http_auth_pass_route(struct exchange *x);

/* His question as the peer is to get it: in his name, in *out. False: as it is. */
bool http_auth_wrap(const struct exchange *x, struct buf *out);

/* ---- for handlers ---- */

/* False: the answer is that he may not. */
bool http_auth_need(struct exchange *x, enum access_right right, struct access_object object);
/* For an item of a list. False: it is to be left out, and the answer will say that something was. */
bool http_auth_show(struct exchange *x, enum access_right right, enum object_kind kind,
                    struct bytes name);
/* What he has brought, but for a cookie. */
struct bytes http_auth_token(const struct exchange *x);
/* Whether a secret may be taken from him where he is. False: the answer is that it may not. */
bool http_auth_may_sign_in(struct exchange *x);
/* The answer is that he gets no token. */
void http_auth_refuse_login(struct exchange *x, const char *why);
/* Of an open route: he is the holder of this token from now on, if it is good. */
enum bearer_problem http_auth_sign_in(struct exchange *x, struct bytes token);

#endif
